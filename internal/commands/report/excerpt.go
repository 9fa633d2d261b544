package report

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"sort"
	"strings"
	"time"
)

// window says which messages of a log are wanted.
type window struct {
	at, from, to time.Time
	most         int // bytes
}

func (w window) has(t time.Time) bool { return !t.Before(w.from) && !t.After(w.to) }

// message is a line of a log, with the lines that continue it.
type message struct {
	time         time.Time
	file, number int // its place in the log
	text         string
}

// reducer returns what the archive may have of the first of these messages.
type reducer func(from []string) string

// excerpt holds the messages of a window. If they are too many, it holds those nearest to the window's time.
type excerpt struct {
	window
	messages []message
	size     int
	cut      bool // messages of the window are left out

	wanted func(text string) bool // nil for all
	reduce reducer                // nil keeps all
	file   int                    // the place of the file that is being read; an older one has a lower number
	number int
}

const (
	// longestMessage is how many bytes of a message are kept.
	longestMessage = 16 << 10

	// searchStep is how much of a log is searched for a time at once.
	searchStep = 64 << 10
)

// add keeps a message if it is wanted.
func (e *excerpt) add(t time.Time, text string) {
	if text == "" || !e.has(t) || e.wanted != nil && !e.wanted(text) {
		return
	}
	e.number++
	e.messages, e.size = append(e.messages, message{t, e.file, e.number, text}), e.size+len(text)
	if e.size > 2*e.most {
		e.trim(e.most)
	}
}

func byPlace(a, b message) int { return cmp.Or(a.file-b.file, a.number-b.number) }

// trim keeps as many bytes of the messages nearest to the time, in the order of the log.
func (e *excerpt) trim(most int) {
	slices.SortFunc(e.messages, func(a, b message) int {
		if nearer := cmp.Compare(a.time.Sub(e.at).Abs(), b.time.Sub(e.at).Abs()); nearer != 0 {
			return nearer
		} else if a.time.After(e.at) && b.time.After(e.at) {
			return byPlace(a, b)
		}
		return cmp.Or(a.time.Compare(b.time), byPlace(b, a))
	})
	kept := len(e.messages)
	for ; e.size > most; kept-- {
		e.size, e.cut = e.size-len(e.messages[kept-1].text), true
	}
	e.messages = slices.Delete(e.messages, kept, len(e.messages))
	slices.SortFunc(e.messages, byPlace)
}

// readFile reads the window from a file. Of a plain one it reads only what is near enough to the time to be kept.
func (e *excerpt) readFile(ctx context.Context, f *os.File, size int64, c clock) error {
	if strings.HasSuffix(f.Name(), ".gz") {
		unpacked, err := gzip.NewReader(f)
		if err != nil {
			return err
		}
		return e.readStream(ctx, unpacked, c)
	}
	piece, reach := make([]byte, searchStep), int64(e.most+searchStep)
	middle := searchStep * int64(sort.Search(int(size/searchStep), func(step int) bool {
		var t time.Time
		for ahead := int64(0); ahead < reach && t.IsZero() && ctx.Err() == nil; ahead += searchStep {
			n, _ := f.ReadAt(piece, int64(step)*searchStep+ahead) // the reading below reports an error
			t = c.firstIn(piece[:n])
		}
		return t.After(e.at)
	}))
	begin := max(0, middle-reach)
	return e.read(ctx, bufio.NewReaderSize(io.NewSectionReader(f, begin, size-begin), searchStep), c, begin > 0)
}

// readStream reads the window from a stream. It does not parse what is too far before the time to be kept.
func (e *excerpt) readStream(ctx context.Context, from io.Reader, c clock) error {
	r := bufio.NewReaderSize(from, 2*(e.most+searchStep))
	for skipped := false; ; skipped = true {
		ahead, err := r.Peek(r.Size())
		t := c.firstIn(ahead[max(0, len(ahead)-searchStep):])
		if err != nil || ctx.Err() != nil || t.IsZero() || !t.Before(e.at) {
			return e.read(ctx, r, c, skipped)
		}
		_, _ = r.Discard(e.most) // these bytes are in the buffer
	}
}

// read reads messages until no further one can be kept. If it begins midway, it leaves out the message that it begins
// in, since the words that announce a secret may be missing there.
func (e *excerpt) read(ctx context.Context, r *bufio.Reader, c clock, midway bool) error {
	if midway {
		_, _ = readLine(ctx, r) // the next call returns the error again
	}
	ahead, _ := r.Peek(searchStep)
	first := c.firstIn(ahead)
	text, at := "", cmp.Or(first, slices.MinFunc([]time.Time{c.written, e.at}, time.Time.Compare))
	e.cut = e.cut || midway && e.has(at)
	for timed, late := !first.IsZero(), 0; late <= e.most+searchStep; {
		line, err := readLine(ctx, r)
		t := c.timeOf(line)
		if err != nil || !t.IsZero() || !continues(text, line, timed, midway) {
			e.add(at, text)
			text, at, midway, timed = "", cmp.Or(t, at), false, timed || !t.IsZero()
		}
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if !midway {
			text = extended(text, line)
		}
		if late += len(line); !at.After(e.at) { // only bytes in a row count, since one time may be wrong
			late = 0
		}
	}
	e.cut = e.cut || e.has(at)
	return nil
}

// continues reports whether a line without a time belongs to the message before it. In a log with times it may be in a
// quoted field of a CSV record, unless the whole message is known and has closed its quotes.
func continues(text, line string, timed, midway bool) bool {
	return continuation.MatchString(line) ||
		timed && (midway || strings.HasSuffix(text, cutMark) || strings.Count(text, `"`)%2 == 1)
}

// cutMark ends a message that was too long.
const cutMark = "[cut]\n"

// extended returns a message with one more line, unless it is long enough.
func extended(text, line string) string {
	switch {
	case strings.HasSuffix(text, cutMark):
		return text
	case len(text) > longestMessage:
		return text + cutMark
	}
	return text + line
}

// readLine returns the next whole line. It shortens a long one at a blank, so that no half of a secret is left.
func readLine(ctx context.Context, r *bufio.Reader) (string, error) {
	var line []byte
	for {
		piece, err := r.ReadSlice('\n')
		if len(line) == 0 {
			piece = bytes.TrimLeft(piece, "\x00") // from a power loss, or from logrotate's copytruncate
		}
		if len(line) <= longestMessage {
			line = append(line, piece...)
		}
		if err = cmp.Or(ctx.Err(), err); errors.Is(err, bufio.ErrBufferFull) {
			continue
		} else if err != nil {
			return "", err
		}
		if len(line) > longestMessage {
			return string(line[:bytes.LastIndexByte(line[:longestMessage], ' ')+1]) + cutMark, nil
		}
		return string(line), nil
	}
}
