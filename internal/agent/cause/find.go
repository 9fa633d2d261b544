package cause

import (
	"context"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/background"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/past"
)

// Why another node becomes the primary, only Pacemaker knows, and not for long: a constraint is
// removed again, and a node that comes back has a new history. So it is asked when it begins to
// act, before the demotion. The clients wait for that transition: a process of its own asks, while the
// old primary is shut down or fenced, and leaves the answer to the new primary's first monitor.
// On every node that process also puts the promotion scores into the journal, which the promotion is about to change.

const (
	// causeWait is what it has for the questions.
	causeWait = 10 * time.Second

	// causeFor is how long before a promotion its cause was found out at most: where a fencing
	// fails, Pacemaker begins anew, and so does this.
	causeFor = 15 * time.Minute
)

// FindLater starts the process, with the first notification of a transition that changes the role.
func (ca *Finder) FindLater(ctx context.Context) {
	if ca.req.Notify.Phase() == action.PrePromote && len(ca.req.Notify.Demote) > 0 {
		return
	}
	if err := ca.launcher.Start(ctx, background.FindCause); err != nil {
		ca.log.Debugf("the cause of this role change is not looked for: %v", err)
	}
}

// needsCause says whether a node is the one that is to be promoted in the place of another, or may be where Pacemaker
// does not know it yet.
func needsCause(n ocf.Notification, self string) bool {
	return len(n.Demote) > 0 && (slices.Contains(n.Promote, self) || len(n.Promote) == 0 && !slices.Contains(n.Demote, self))
}

// Find is what the process does that findLater starts.
func (ca *Finder) Find(ctx context.Context) (ocf.ExitCode, error) {
	ctx, cancel := context.WithTimeout(ctx, causeWait)
	defer cancel()
	n := ca.req.Notify
	var unwritten error
	_ = parallel.Beside(
		func() {
			if needsCause(n, ca.req.Node()) {
				unwritten = ca.causes().Replace(ca.causeOf(ctx, ca.req.Transition()))
			}
		},
		func() error {
			soon, cancel := context.WithTimeout(ctx, timing.AttrdTimeout) // later they are those after the promotion
			defer cancel()
			scores, err := ca.scores.Read(soon, slices.Concat(n.Available, n.Active, n.Promoted, n.Unpromoted, n.Start))
			if err == nil {
				ca.journal.NoteScores(scores)
			}
			return err
		})
	return ocf.Success, unwritten
}

func (ca *Finder) causeOf(ctx context.Context, t election.Transition) roleCause {
	reign := past.Tenure{From: t.OldPrimary, To: t.Candidate}
	found := roleCause{From: t.OldPrimary, Asked: ca.host.Now()}
	if t.Kind == election.Switchover {
		if cib, err := ca.crm.CIB(ctx); err == nil {
			found.Cause, found.Subject = reign.MoveCause(cib, ca.req.Instance)
		}
	}
	if found.Cause != "" {
		return found
	}
	if state, err := ca.crm.State(ctx); err == nil {
		reign.Until = ca.host.Now().Add(time.Second) // a fencing may have ended meanwhile
		if node, _ := state.Node(t.OldPrimary); node.Online && !node.Unclean {
			state.Fencings = nil // it has come back from each of them
		}
		if len(state.Fencings)+len(state.Failures) > 0 {
			reign.Since = ca.reignBegan(ctx)
		}
		found.Cause, found.Subject = reign.EndCause(state, ca.req.Instance)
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

// reignBegan is when the present primary was promoted; zero if the CIB does not tell.
func (ca *Finder) reignBegan(ctx context.Context) time.Time {
	text, _, _ := ca.crm.Property(ctx, ca.req.Instance)
	record, _ := election.ParseRecord(text)
	return past.TenureBegan(&record)
}
