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

// excerpt holds the messages of a window. If they are too many, it holds those nearest to the window's time.
type excerpt struct {
	window
	messages []message
	size     int
	cut      bool // messages of the window are left out
	untimed  bool // some have no time, and may be older than the window

	wanted func(text string) bool // nil for all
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
		return e.read(ctx, unpacked, c, false)
	}
	piece, reach := make([]byte, searchStep), int64(e.most+searchStep)
	timeAt := func(offset int64) (t time.Time) {
		for end := min(size, offset+reach); offset < end && t.IsZero() && ctx.Err() == nil; offset += searchStep {
			n, _ := f.ReadAt(piece, offset) // the reading below reports an error
			t = c.firstIn(piece[:n])
		}
		return t
	}
	middle := searchStep * int64(sort.Search(int(size/searchStep), func(step int) bool {
		return timeAt(int64(step) * searchStep).After(e.at)
	}))
	begin, end := max(0, middle-reach), min(size, middle+reach)
	e.cut = e.cut || begin > 0 && e.has(timeAt(begin)) || e.has(timeAt(end))
	return e.read(ctx, io.NewSectionReader(f, begin, end-begin), c, begin > 0)
}

// read reads the window from a stream. If that begins midway, it leaves out the message that it begins in, since the
// words that announce a secret may be missing there.
func (e *excerpt) read(ctx context.Context, from io.Reader, c clock, midway bool) error {
	r, skipped := e.approach(ctx, from, c)
	if midway = midway || skipped; midway {
		_, _ = readLine(ctx, r) // the next call returns the error again
	}
	ahead, _ := r.Peek(2 * searchStep)
	timed := !c.firstIn(ahead).IsZero()
	text, at := "", slices.MinFunc([]time.Time{c.written, e.at}, time.Time.Compare) // until a line has a time
	for p := (progress{}); !p.done(e.window); {
		line, err := readLine(ctx, r)
		if t := c.timeOf(line); err != nil || !t.IsZero() || !timed && !continuation.MatchString(line) {
			e.add(at, text)
			e.untimed = e.untimed || !timed && text != ""
			text, at, midway, timed = "", cmp.Or(t, at), false, timed || !t.IsZero()
		}
		p.count(e.window, at, len(line))
		if err != nil {
			return unlessEOF(err)
		}
		if !midway {
			text = extended(text, line)
		}
	}
	e.cut = e.cut || e.has(at)
	return nil
}

// progress counts the bytes in a row that are after the window's time, and after its end.
type progress struct{ afterTime, afterEnd int }

func (p *progress) count(w window, t time.Time, bytes int) {
	if p.afterTime += bytes; !t.After(w.at) {
		p.afterTime = 0
	}
	if p.afterEnd += bytes; !t.After(w.to) {
		p.afterEnd = 0
	}
}

// done reports whether nothing further can be kept. One message is no proof, since its time may be wrong.
func (p *progress) done(w window) bool {
	return p.afterTime > w.most+searchStep || p.afterEnd > searchStep
}

func unlessEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// approach skips most of what is before the window, or too far before its time to be kept, without parsing each line.
func (e *excerpt) approach(ctx context.Context, from io.Reader, c clock) (r *bufio.Reader, skipped bool) {
	// skip discards a part of the buffer for as long as the buffer ends before a time.
	skip := func(part int, before time.Time) (some bool) {
		for ; ctx.Err() == nil; some = true {
			ahead, _ := r.Peek(r.Size())
			if t := c.firstIn(ahead[min(len(ahead), r.Size()-searchStep):]); t.IsZero() || !t.Before(before) {
				break
			}
			_, _ = r.Discard(part) // these bytes are in the buffer
		}
		return some
	}
	r = bufio.NewReaderSize(from, 2*searchStep)
	skipped = skip(searchStep, e.from)
	if ahead, err := r.Peek(r.Size()); err == nil && c.firstIn(ahead).Before(e.at) {
		if r = bufio.NewReaderSize(r, 2*(e.most+searchStep)); skip(e.most, e.at) {
			skipped, e.cut = true, true
		}
	}
	return r, skipped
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
