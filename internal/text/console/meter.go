package console

import (
	"fmt"
	"io"
	"strings"
	"time"
)

// Meter shows the progress of a copy: as a bar on a terminal, and otherwise as an occasional line.
type Meter struct {
	Out      io.Writer
	Terminal bool
	Columns  int
	Now      func() time.Time

	what  string
	began time.Time
	shown time.Time
	open  bool // a bar is on the current line
	Done  uint64
}

// How often the progress is shown.
const (
	barEvery  = 200 * time.Millisecond
	lineEvery = 10 * time.Second
)

// Start begins a new measurement.
func (m *Meter) Start(what string) {
	m.End()
	m.what, m.began, m.shown, m.Done = what, m.Now(), m.Now(), 0
}

// Update records that done of total bytes are copied. total is 0 while it is unknown.
func (m *Meter) Update(done, total uint64) {
	m.Done = done
	every := lineEvery
	if m.Terminal {
		every = barEvery
	}
	now := m.Now()
	if m.Out == nil || now.Sub(m.shown) < every {
		return
	}
	m.shown = now
	text := progressText(m.what, done, total, now.Sub(m.began), m.Terminal)
	if m.Terminal {
		m.open = true
		fmt.Fprintf(m.Out, "\r%s\x1b[K", Clip(text, m.Columns-1))
		return
	}
	fmt.Fprintf(m.Out, "           %s\n", text)
}

// End erases the bar, if one is shown.
func (m *Meter) End() {
	if m.open {
		fmt.Fprint(m.Out, "\r\x1b[K")
		m.open = false
	}
}

// progressText returns a line such as "copied 1.2 GB of 4.8 GB (25 %), 120 MB/s, 31 s left".
func progressText(what string, done, total uint64, took time.Duration, bar bool) string {
	var b strings.Builder
	if bar && total > 0 {
		const width = 30
		full := int(min(done, total) * width / total)
		fmt.Fprintf(&b, "[%s%s] ", strings.Repeat("#", full), strings.Repeat(".", width-full))
	}
	fmt.Fprintf(&b, "%s %s", what, Bytes(done))
	if total > 0 {
		fmt.Fprintf(&b, " of %s (%d %%)", Bytes(total), min(done, total)*100/total)
	}
	rate := float64(done) / max(took.Seconds(), 0.001)
	if done == 0 || took <= 0 {
		return b.String()
	}
	fmt.Fprintf(&b, ", %s/s", Bytes(uint64(rate)))
	if total > done {
		fmt.Fprintf(&b, ", %s left", Duration(time.Duration(float64(total-done)/rate*float64(time.Second))))
	}
	return b.String()
}

// RateLimit returns the words that follow a copy in a plan if it is limited to so many bytes per second; empty for 0.
func RateLimit(bytes uint64) string {
	if bytes == 0 {
		return ""
	}
	return " at no more than " + Bytes(bytes) + "/s"
}
