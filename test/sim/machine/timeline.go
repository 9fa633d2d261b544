package machine

import (
	"fmt"
	"sync"
	"time"
)

// Timeline is what has happened, for people.
type Timeline struct {
	// Verbose has Debugf recorded, too, and Calls every call of a process.
	Verbose, Calls bool
	Entries        []Entry

	world   *World
	writing sync.Mutex
}

// Entry is one line of the timeline.
type Entry struct {
	At   time.Duration
	Node string // empty for what concerns no single one
	Text string
}

func (e Entry) String() string { return fmt.Sprintf("%9.3f %-2s %s", e.At.Seconds(), e.Node, e.Text) }

// Notef records what belongs in the short timeline of a failure: a few lines for each failover.
func (t *Timeline) Notef(format string, args ...any) { t.add("", format, args) }

// Debugf records a detail, if the timeline is verbose.
func (t *Timeline) Debugf(format string, args ...any) {
	if t.Verbose {
		t.add("", format, args)
	}
}

// Notef is Timeline.Notef for this node.
func (n *Node) Notef(format string, args ...any) { n.World.add(n.Name, format, args) }

// Debugf is Timeline.Debugf for this node.
func (n *Node) Debugf(format string, args ...any) {
	if n.World.Verbose {
		n.World.add(n.Name, format, args)
	}
}

func (t *Timeline) add(node, format string, args []any) {
	t.writing.Lock()
	defer t.writing.Unlock()
	t.Entries = append(t.Entries, Entry{t.world.Elapsed(), node, fmt.Sprintf(format, args...)})
}
