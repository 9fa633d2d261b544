package nodestatus

import (
	"cmp"
	"context"
	"time"

	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/metadata"
)

// rewriteInterval is how long a status stays while only its numbers change. Positions and byte counts differ between
// any two monitors.
const rewriteInterval = time.Minute

// Notice describes what is wrong with this node's instance. Subject stays the same while only numbers in Text change.
// It defaults to Text.
type Notice struct {
	Subject, Text string

	// As in nodereport.Status.
	Code    nodereport.Code
	Message string
	Nodes   []string
}

// OfElection returns the notice of an election that has no winner.
func OfElection(subject, text string, awaits []election.Wait) Notice {
	n := Notice{Subject: subject, Text: text, Nodes: election.AwaitedNodes(awaits)}
	if len(n.Nodes) > 0 {
		n.Code = nodereport.AwaitsVotes
	}
	return n
}

// SubjectReplay is the subject of the notice that PostgreSQL replays its local WAL.
const SubjectReplay = "replay"

// Show writes the status attribute, which crm_mon -A displays. An empty notice shows the warning, if one is set, or
// else clears the attribute.
//
// Every change makes Pacemaker compute a transition, so a change of numbers alone is written only after
// rewriteInterval. An unchanged text is written again then, too, which causes no transition: the attribute is lost when
// Pacemaker restarts, and the state file is not.
func (r *Reporter) Show(ctx context.Context, n Notice) {
	if n.Text == "" {
		n = Notice{Text: cmp.Or(r.storageWarning, r.warning)}
	}
	n.Subject = cmp.Or(n.Subject, n.Text)
	shown, shownAt := r.Attributes.Last(attribute.Status)
	text, same := n.Text, shown == n.Text
	cleared := same && text == "" && !r.mayShowUnknownText()
	sameSubject := shown != attribute.Unknown && r.State.Get().StatusSubject == n.Subject
	recent := text != "" && sameSubject && system.Within(r.Host, shownAt, rewriteInterval)
	if cleared || recent {
		return
	}
	ctx, cancel := r.Req.FinalContext(ctx)
	defer cancel()
	self, err := r.Req.NodeName(ctx)
	if err == nil {
		err = nodereport.Status{Text: text, Code: n.Code, Message: n.Message, Nodes: n.Nodes}.Publish(ctx, r.CRM, self,
			r.Req.Instance)
	}
	r.noteWrite(n, err)
	if err != nil {
		r.Log.Warnf("the node's status cannot be shown (%s): %v", text, err)
	} else if text != "" && !same {
		r.Log.Warnf("%s", text)
	}
}

func (r *Reporter) noteWrite(n Notice, err error) {
	r.Attributes.NoteWrite(attribute.Status, n.Text, err)
	r.State.Update(func(m *State) { m.StatusSubject = n.Subject })
}

// ShowOfRepair shows how a repair of this node is going. No monitor runs while the instance is stopped, so the repair
// calls this itself. The state file gets the text, and the first monitor that finds nothing wrong therefore clears it,
// even if the repair has ended long before. The subject stays: a monitor that still finds the cause of the repair does
// not replace the text at once.
func (r *Reporter) ShowOfRepair(ctx context.Context, node string, status nodereport.Status) error {
	if status.Text != "" { // first, because attrd may take a text although the call times out
		r.Attributes.NoteWrite(attribute.Status, status.Text, nil)
		r.State.FlushOrLog()
	}
	err := status.Publish(ctx, r.CRM, node, r.Req.Instance)
	if err != nil {
		r.Attributes.Doubt(attribute.Status)
	}
	return err
}

// mayShowUnknownText reports whether the attribute may have a text that the state file lacks: the file is new, and a
// repair may have shown one before.
func (r *Reporter) mayShowUnknownText() bool {
	_, shownAt := r.Attributes.Last(attribute.Status)
	return r.Conf.Repair != metadata.RepairOff && shownAt.IsZero()
}

// ShowWarning shows the warning, unless the status has more to say than that PostgreSQL replays its WAL.
func (r *Reporter) ShowWarning(ctx context.Context) {
	shown, _ := r.Attributes.Last(attribute.Status)
	subject := r.State.Get().StatusSubject
	if shown == attribute.Unknown { // attrd may have taken the last notice
		shown = subject
	}
	if shown == "" || subject == SubjectReplay || election.StatusCodeOf(shown).IsClosed() {
		r.ShowText(ctx, "")
	}
}

// ShowText shows a text that is its own subject.
func (r *Reporter) ShowText(ctx context.Context, text string) {
	r.Show(ctx, Notice{Text: text})
}

// ShowAtOnce shows a text and saves the state file, for a process that may be killed while the server is down. The next
// monitor of a healthy instance clears it.
func (r *Reporter) ShowAtOnce(ctx context.Context, text string) {
	if text == "" {
		return
	}
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	err := nodereport.Status{Text: text}.Publish(ctx, r.CRM, r.Req.Node(), r.Req.Instance)
	if err != nil {
		r.Log.Infof("the node's status cannot be shown (%s): %v", text, err)
	}
	r.noteWrite(Notice{Subject: text, Text: text}, err)
	r.State.FlushOrLog()
}

// SetWarning sets what is shown when nothing worse is: what is wrong with the agent's connection, or with its disk.
func (r *Reporter) SetWarning(text string) { r.warning = text }

// SetStorageWarning sets the warning that a primary's storage hangs. It outranks SetWarning.
func (r *Reporter) SetStorageWarning(text string) { r.storageWarning = text }

// ShowsMoreThanWarning reports whether the node's status differs from what SetWarning has set.
func (r *Reporter) ShowsMoreThanWarning() bool {
	shown, _ := r.Attributes.Last(attribute.Status)
	return shown != r.warning || r.mayShowUnknownText()
}
