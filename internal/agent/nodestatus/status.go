package nodestatus

import (
	"cmp"
	"context"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
)

// shownFor is how long a node's status stays while nothing but its numbers changes:
// positions and counts of bytes move between any two monitors.
const shownFor = time.Minute

// Notice is what is the matter with this node's instance. The subject stays the same while only numbers in the text change.
// Without one, the text itself is the subject.
type Notice struct{ Subject, Text string }

// Show shows in crm_mon -A what is the matter with this node's instance; nothing
// when the text is empty. A change of its numbers alone is not written often: Pacemaker
// computes a transition. What has not changed is written again now and then, which
// costs none: the attribute ends with Pacemaker, and what is remembered of it does not.
func (ns *Reporter) Show(ctx context.Context, n Notice) {
	if n.Text == "" {
		n = Notice{Text: cmp.Or(ns.storageWarning, ns.warning)}
	}
	n.Subject = cmp.Or(n.Subject, n.Text)
	text, m := n.Text, ns.state.Get()
	same := m.StatusText == text
	if same && text == "" || text != "" && m.StatusSubject == n.Subject && system.Within(ns.host, m.StatusWrittenAt, shownFor) {
		return
	}
	ctx, cancel := ns.req.FinalContext(ctx)
	defer cancel()
	self, err := ns.req.NodeName(ctx)
	if err == nil {
		err = ns.crm.SetStatus(ctx, self, ns.req.Instance, text)
	}
	if err != nil {
		ns.log.Warnf("the node's status cannot be shown (%s): %v", text, err)
		return
	}
	if text != "" && !same {
		ns.log.Warnf("%s", text)
	}
	ns.state.Update(func(m *State) { m.StatusText, m.StatusSubject, m.StatusWrittenAt = text, n.Subject, ns.host.Now() })
}

// ShowText shows a text as it is.
func (ns *Reporter) ShowText(ctx context.Context, text string) {
	ns.Show(ctx, Notice{Text: text})
}

// ShowAtOnce shows that in the node's status before the server is down: this process may be killed. The next monitor of a
// healthy instance takes it away.
func (ns *Reporter) ShowAtOnce(ctx context.Context, text string) {
	if text == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	if err := ns.crm.SetStatus(ctx, ns.req.Node(), ns.req.Instance, text); err != nil {
		ns.log.Infof("the node's status cannot be shown (%s): %v", text, err)
		return
	}
	ns.state.Save(func(m *State) { m.StatusText, m.StatusSubject, m.StatusWrittenAt = text, text, ns.host.Now() })
}

// SetWarning sets what is shown when nothing worse is: what is wrong with the agent's connection, or with its disk.
func (ns *Reporter) SetWarning(text string) { ns.warning = text }

// SetStorageWarning sets what is shown of a primary's storage that hangs. It outranks setWarning.
func (ns *Reporter) SetStorageWarning(text string) { ns.storageWarning = text }

// ShowsMoreThanWarning reports whether the node's status says anything but what setWarning has set.
func (ns *Reporter) ShowsMoreThanWarning() bool { return ns.state.Get().StatusText != ns.warning }
