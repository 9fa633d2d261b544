package report

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"slices"
	"strings"

	"pgsqlms/internal/text/console"
)

// pack returns the archive, whose files are in the directory dir. Even unpacked, it keeps the size limit.
func (c *collector) pack(dir string) ([]byte, error) {
	const (
		perFile = 3 << 10 // tar's headers and padding, and the file's lines in the index
		framing = 1000    // gzip adds less than this part to what it cannot compress
	)
	room := c.most - c.most/framing - (len(c.parts)+2)*perFile - len(c.view.text(indexStyle))
	if room < 0 {
		return nil, errors.New("its index alone is larger than --max-size")
	}
	share(c.parts, room)
	for _, p := range c.parts {
		c.view.Files = append(c.view.Files, p.Item)
	}
	index := part{Name: "index.txt", text: c.view.text(indexStyle)}
	var archive bytes.Buffer
	packed := gzip.NewWriter(&archive)
	files := tar.NewWriter(packed)
	for _, p := range append([]part{index}, c.parts...) {
		header := &tar.Header{Name: dir + "/" + p.Name, Mode: 0o600, Size: int64(len(p.text)), ModTime: c.view.Taken}
		if err := files.WriteHeader(header); err != nil {
			return nil, err
		}
		if _, err := files.Write([]byte(p.text)); err != nil {
			return nil, err
		}
	}
	err := cmp.Or(files.Close(), packed.Close())
	return archive.Bytes(), err
}

var indexStyle = console.NewStyle(false, 0, nil)

// share cuts the parts to room bytes in all. Each may take an equal share, and what the smaller ones leave of theirs.
func share(parts []part, room int) {
	var bySize []*part
	for n := range parts {
		bySize = append(bySize, &parts[n])
	}
	slices.SortStableFunc(bySize, func(a, b *part) int { return a.size() - b.size() })
	for n, p := range bySize {
		p.cutTo(room / (len(bySize) - n))
		room -= p.Bytes
	}
}

func (p *part) size() int {
	if p.log != nil {
		return p.log.size
	}
	return len(p.text)
}

// cutTo makes the part's final text. It keeps the first lines, or a log's messages that are nearest to the time.
func (p *part) cutTo(most int) {
	if p.log != nil {
		p.log.trim(most)
		var b strings.Builder
		for _, m := range p.log.messages {
			b.WriteString(m.text)
		}
		p.text, p.Cut = b.String(), p.Cut || p.log.cut
	} else if len(p.text) > most {
		p.text, p.Cut = p.text[:strings.LastIndexByte(p.text[:most], '\n')+1], true
	}
	p.Bytes = len(p.text)
}
