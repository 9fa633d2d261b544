// Package pacemakerlog reads Pacemaker's log for the tests that measure where the time of a
// failover goes. The product reads no log: its lines are written for people, and change.
package pacemakerlog

import (
	"maps"
	"strconv"
	"strings"

	"pgsqlms/internal/text/pattern"
)

// Kind is what a line of Pacemaker's log tells of.
type Kind string

// The kinds of lines that tell where the time of a transition goes.
const (
	Lost        Kind = "lost"         // corosync took Node out of the membership
	FenceAsked  Kind = "fence-asked"  // the coordinator asked for Node to be fenced
	Fenced      Kind = "fenced"       // the fencing of Node was confirmed
	FenceFailed Kind = "fence-failed" // it was not; Text says why
	Begun       Kind = "begun"        // Operation of Resource began on Node
	Ended       Kind = "ended"        // it ended, with Code
)

// Event is a line of Pacemaker's log, read.
type Event struct {
	Kind      Kind
	Node      string
	Resource  string // the primitive's name, without :N
	Operation string // as in promote
	Code      int    // of Ended: the action's exit code; -1 where the line has none
	Broken    bool   // of Ended: it ran out of time, or could not be run, and what code there is is not the agent's
	Text      string // of FenceFailed, the outcome; of Ended, the exit reason, where the line has it

	// InCIB: the line is of a change of the CIB, which every node logs, of any node's
	// operations but notify. Otherwise it is the word of the node that runs the operation.
	InCIB bool
}

// Reader reads Pacemaker's log, in the wording of 2.0 to 3.0, line by line: the end of
// an operation, in the CIB, does not say which operation it is. The zero value knows no
// node by its id, so that of the CIB's changes it reads none.
type Reader struct {
	NodeOfID func(id string) string

	operations map[string]string // by the place of its entry in the CIB
}

var (
	lostLogLine       = pattern.New(`Node (\S+) state is now lost\b`)
	fenceAskedLogLine = pattern.New(`Requesting fencing \(\w+\) (?:of|targeting) node (\S+)`)
	fencedLogLine     = pattern.New(`Operation '(?:off|reboot)' targeting (\S+) (?:on|by) .*?: (OK\b|[A-Z][^|]*)`)
	begunLogLine      = pattern.New(`Requesting local execution of (\w+) operation for (\S+) on (\S+) `)
	endedLogLine      = pattern.New(`Result of (\w+) operation for (\S+) on (\S+): (ok\b|[0-9]+\b)?`)
	endedCode         = pattern.New(`\brc=([0-9]+)`)
	notifiedLogLine   = pattern.New(
		`(?:info: |finished - rsc:)(\S+) (?:action:)?notify (?:\(call \d+, PID \d+\) exited|call_id:)`)
)

// Read takes a whole line. What it does not recognise says nothing.
func (r *Reader) Read(line string) (Event, bool) {
	for _, f := range []struct {
		mark string // that every such line has: a log may have millions
		find func(string) (Event, bool)
	}{
		{"-- /cib/status/node_state[", r.removed}, {"/lrm_rsc_op[", r.changed}, {"<lrm_rsc_op ", r.added},
		{" state is now lost", lost}, {"Requesting ", asked},
		{" targeting ", fenced}, {"Result of ", ended}, {"notify ", notified},
	} {
		if !strings.Contains(line, f.mark) {
			continue
		}
		if e, found := f.find(line); found {
			return e, true
		}
	}
	return Event{}, false
}

func lost(line string) (Event, bool) {
	m := lostLogLine.FindStringSubmatch(line)
	if m == nil {
		return Event{}, false
	}
	return Event{Kind: Lost, Node: m[1]}, true
}

func asked(line string) (Event, bool) {
	if m := fenceAskedLogLine.FindStringSubmatch(line); m != nil {
		return Event{Kind: FenceAsked, Node: m[1]}, true
	}
	if m := begunLogLine.FindStringSubmatch(line); m != nil {
		return Event{Kind: Begun, Operation: m[1], Resource: primitiveName(m[2]), Node: m[3]}, true
	}
	return Event{}, false
}

func fenced(line string) (Event, bool) {
	m := fencedLogLine.FindStringSubmatch(line)
	switch {
	case m == nil:
		return Event{}, false
	case strings.HasPrefix(m[2], "OK"):
		return Event{Kind: Fenced, Node: m[1]}, true
	}
	return Event{Kind: FenceFailed, Node: m[1], Text: strings.TrimSpace(m[2])}, true
}

func ended(line string) (Event, bool) {
	m := endedLogLine.FindStringSubmatch(line)
	if m == nil {
		return Event{}, false
	}
	code := strings.Replace(m[4], "ok", "0", 1)
	if found := endedCode.FindStringSubmatch(line); found != nil {
		code = found[1]
	}
	e := Event{Kind: Ended, Operation: m[1], Resource: primitiveName(m[2]), Node: m[3], Code: codeOf(code)}
	before, _, _ := strings.Cut(line, "Result of ")
	// one that was cancelled is no error
	e.Broken = e.Code < 0 && strings.HasSuffix(strings.TrimSpace(before), "error:")
	return e, true
}

// notified is the executor's own word, which releases have that do not log the result of
// a notification.
func notified(line string) (Event, bool) {
	m := notifiedLogLine.FindStringSubmatch(line)
	if m == nil {
		return Event{}, false
	}
	return Event{Kind: Ended, Operation: "notify", Resource: primitiveName(m[1]), Code: -1}, true
}

var removedLogLine = pattern.New(`-- /cib/status/node_state\[@id='([^']+)'\]`)

// removed is a part of a node's history that was deleted, as when the node comes back:
// what comes into its place is not logged in a way that is read here.
func (r *Reader) removed(line string) (Event, bool) {
	m := removedLogLine.FindStringSubmatch(line)
	if m != nil && !strings.Contains(line, "/transient_attributes") {
		maps.DeleteFunc(r.operations, func(place, _ string) bool { return strings.HasPrefix(place, m[1]+"/") })
	}
	return Event{}, false
}

// changed is an entry of the CIB's history of operations that has changed: Pacemaker
// notes an operation when it begins, as pending, and when it has ended.
func (r *Reader) changed(line string) (Event, bool) {
	place, text := entryLine(line)
	return r.entry(place, between(place, "/lrm_rsc_op[@id='", "'"), text, func(name string) string {
		return between(text, " @"+name+"=", ", @")
	})
}

func (r *Reader) added(line string) (Event, bool) {
	place, text := entryLine(line)
	return r.entry(place, between(text, `<lrm_rsc_op id="`, `"`), text, func(name string) string {
		return between(text, " "+name+`="`, `"`)
	})
}

// entryLine parts a line into the place in the CIB and what is there.
func entryLine(line string) (place, text string) {
	_, after, _ := strings.Cut(line, "/cib/status")
	place, text, _ = strings.Cut(after, "]: ")
	return place, text
}

// entry is an entry of the history: where it stands, its id, and how to read a field of
// what is logged of it.
func (r *Reader) entry(place, id, text string, field func(name string) string) (Event, bool) {
	node, resource := between(place, "/node_state[@id='", "'"), between(place, "/lrm_resource[@id='", "'")
	if node == "" || resource == "" || id == "" || text == "" || r.NodeOfID == nil {
		return Event{}, false
	}
	key := node + "/" + resource + "/" + id
	if operation := field("operation"); operation != "" {
		if r.operations == nil {
			r.operations = map[string]string{}
		}
		r.operations[key] = operation
	}
	e := Event{
		Node: r.NodeOfID(node), Resource: primitiveName(resource), Operation: r.operations[key],
		Code: codeOf(field("rc-code")), Text: field("exit-reason"), InCIB: true,
	}
	magic := field("transition-magic")
	switch {
	case e.Node == "" || magic == "":
		return Event{}, false
	case strings.HasPrefix(magic, "-1:"): // pending
		e.Kind, e.Code = Begun, 0
	default:
		e.Kind = Ended
		e.Broken = !strings.HasPrefix(magic, "0:") && !strings.HasPrefix(magic, "1:")
		if _, rest, found := strings.Cut(magic, ":"); found && e.Code < 0 {
			code, _, _ := strings.Cut(rest, ";")
			e.Code = codeOf(code)
		}
	}
	if isProbe(magic) {
		e.Operation = "monitor" // its entry takes the place of another operation's
	}
	return e, e.Operation != ""
}

// isProbe reads a transition's magic, status:code;action:transition:expected:id. Only a
// probe is expected to find nothing running (7).
func isProbe(magic string) bool {
	_, key, _ := strings.Cut(magic, ";")
	fields := strings.SplitN(key, ":", 4)
	return len(fields) == 4 && fields[2] == "7"
}

// between is what stands behind begin and before end, or the end of the text.
func between(text, begin, end string) string {
	_, after, found := strings.Cut(text, begin)
	if !found {
		return ""
	}
	value, _, _ := strings.Cut(after, end)
	return value
}

func codeOf(s string) int {
	n, err := strconv.Atoi(s)
	if err != nil {
		return -1
	}
	return n
}

// primitiveName takes the instance number off a resource's name.
func primitiveName(name string) string {
	name, _, _ = strings.Cut(name, ":")
	return name
}
