package record

import (
	"context"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/background"
)

// causeTimeout bounds Find's queries to Pacemaker.
const causeTimeout = 10 * time.Second

// FindLater launches Find in the background, on the first notification of a transition that changes the primary.
func (f *CauseFinder) FindLater(ctx context.Context) {
	if f.Req.Notify.Phase() == action.PrePromote && len(f.Req.Notify.Demote) > 0 {
		return
	}
	if err := f.Launcher.Start(ctx, background.FindCause); err != nil {
		f.Log.Debugf("the cause of this role change is not determined: %v", err)
	}
}

// needsCause reports whether this node may replace a primary that loses its role. The old primary needs the cause only
// if it is promoted again, but every standby does. Example: n1 is lost, and Pacemaker's candidate n2 yields to n3. The
// transition that promotes n3 no longer names n1.
func needsCause(n ocf.Notification, self string) bool {
	stepsDown := slices.Contains(n.Demote, self) && !slices.Contains(n.Promote, self)
	return len(n.Demote) > 0 && !stepsDown
}

// Find is the body of the background process. It saves the cause if this node needs it, and writes the scores to the
// journal.
func (f *CauseFinder) Find(ctx context.Context) (ocf.ExitCode, error) {
	ctx, cancel := context.WithTimeout(ctx, causeTimeout)
	defer cancel()
	notify := f.Req.Notify
	var writeErr error
	_ = parallel.Both(
		func() {
			if needsCause(notify, f.Req.Node()) && !f.demotesRefusedCandidate(ctx) {
				writeErr = f.file().Replace(f.causeOf(ctx, f.Req.Transition()))
			}
		},
		func() error {
			soon, cancel := context.WithTimeout(ctx, timing.AttrdTimeout) // before the promotion changes the scores
			defer cancel()
			nodes := slices.Concat(notify.Available, notify.Active, notify.Promoted, notify.Unpromoted, notify.Start)
			scores, err := f.Scores.Read(soon, nodes)
			if err == nil {
				f.Journal.NoteScores(scores)
			}
			return err
		})
	return ocf.Success, writeErr
}

// causeOf asks Pacemaker why a transition takes the role from the old primary. It answers for the case that this node
// is promoted, whichever node the transition names: no other node reads the answer.
func (f *CauseFinder) causeOf(ctx context.Context, t election.Transition) foundCause {
	tenure := journal.Tenure{From: t.OldPrimary, To: f.Req.Node()}
	found := foundCause{From: t.OldPrimary, FoundAt: f.Host.Now(), HasSuccessor: len(f.Req.Notify.Promote) > 0}
	if t.Kind == election.Switchover {
		if cib, err := f.CRM.CIB(ctx); err == nil {
			found.Cause, found.Subject = tenure.MoveCause(cib, f.Req.Instance)
			found.Command = cib.CommandOf(found.Subject)
		}
	}
	if found.Cause != "" {
		return found
	}
	if state, err := f.CRM.State(ctx); err == nil {
		tenure.Until = f.Host.Now().Add(time.Second) // a fencing may have ended meanwhile
		if node, _ := state.Node(t.OldPrimary); node.Online && node.IsKnown() {
			// The node has rejoined since its last fencing ended. It can be back before a pending one ends.
			state.Fencings = slices.DeleteFunc(state.Fencings, func(one crm.Fencing) bool { return !one.IsPending() })
		}

		// What happened to the old primary before its own promotion is not why it loses the role.
		if len(state.Fencings)+len(state.Failures) > 0 {
			tenure.Since = journal.TenureBegan(f.record(ctx))
		}
		found.Cause, found.Subject = tenure.EndCause(state, f.Req.Instance)
	}
	switch {
	case found.Cause != "":
	case t.Kind == election.Switchover:
		found.Cause = election.CauseSwitched
	case t.Kind == election.Handover:
		found.Cause = election.CauseHandover
	}
	return found
}

// demotesRefusedCandidate reports whether the saved finding still applies, although another node is demoted now.
// Example: n1 is lost, and the promotion of n2 is refused. Pacemaker demotes n2, but it is still n1 that n3 replaces.
func (f *CauseFinder) demotesRefusedCandidate(ctx context.Context) bool {
	found, demoted := f.readFinding(), f.Req.Transition().OldPrimary
	return found.From != "" && found.From != demoted && f.stillHolds(found, f.record(ctx), demoted)
}

// record returns the promotion record, which is empty if it cannot be read.
func (f *CauseFinder) record(ctx context.Context) *election.Record {
	text, _, _ := f.CRM.Property(ctx, f.Req.Instance)
	record, _ := election.ParseRecord(text)
	return &record
}
