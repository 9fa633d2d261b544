package syncrep

import (
	"context"
	"fmt"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/resource/parameters"
	"pgsqlms/metadata"
)

// KeepRecord brings the record up to date in the monitor of the promoted instance. With a managed list it also changes
// the setting.
func (c *Changer) KeepRecord(ctx context.Context, self string, status query.Status, history wal.History) error {
	// Only the primary that Pacemaker has promoted writes the record. Example: n2 is promoted by hand beside n1. If its
	// monitor wrote the record, the timeline of n2 would become the cluster's, and n1 would count as replaced.
	if !c.Req.RolePromoted() {
		return nil
	}
	present, err := c.ownRecord(ctx, self, history)
	if err != nil {
		return err
	}
	if c.Records.KeepsList() && !c.staysAsynchronous(ctx, status, present) {
		return c.keepList(ctx, self, status, history, present, nil)
	}

	// The administrator sets the list, so the record can only follow it. Until this monitor has run, an election would
	// not know the new rule, and may miss commits.
	rule, err := election.RuleFor(status.SynchronousStandbyNames, self, c.Scores.Last().Nodes, status.Synchronous())
	if err != nil {
		return fmt.Errorf("synchronous_standby_names: %w", err)
	}
	lastSeen, flushedLSNs := c.Records.LastSeen(), flushed(status.Standbys, history.Parent().End)
	wanted, changed := present.Promoted(self, history, rule), true
	if present.Describes(self, history) && len(present.Next) == 0 {
		wanted, changed = present.Update(rule, lastSeen.RuleInForceAt, flushedLSNs)
	}
	if annotated := c.Records.Annotate(ctx, &wanted, status, flushedLSNs); !changed && !annotated {
		// An earlier monitor has recorded the rule. The older rules go once the standbys have flushed this far.
		if lastSeen.RuleInForceAt == 0 {
			c.Records.SetRuleInForceAt(status.Current.LSN)
		}
	} else if err := c.Records.Write(ctx, present, &wanted, false); err != nil {
		return err
	}
	return c.Records.PublishAsPrimary(ctx, wanted)
}

// ownRecord reads the record, and returns an error if the record shows a successor of this primary. A primary that
// joins the cluster again after a wrong fencing must not write over its successor's record (invariant 5).
func (c *Changer) ownRecord(ctx context.Context, self string, h wal.History) (*election.Record, error) {
	present, err := c.Records.ReconcileIfChanged(ctx)
	if err == nil && present.Replaces(self, h) {
		err = record.ErrSuperseded
	}
	return present, err
}

// AfterStop handles the post-stop notification on the primary: commits need no longer wait for a standby that was
// stopped or lost. A monitor would remove that standby only after stoppedWait, because it cannot know whether a start
// follows.
func (c *Changer) AfterStop(ctx context.Context) error {
	notify, self := c.Req.Notify, c.Req.Node()
	losesRole := slices.Contains(notify.Demote, self) || slices.Contains(notify.Stop, self)
	staysPrimary := slices.Contains(notify.Promoted, self) && !losesRole
	if !c.Records.KeepsList() || !staysPrimary {
		return nil
	}
	if len(c.stoppedNodes()) == 0 || !c.Records.Stored().Record.Synchronous() { // only a monitor begins to manage
		return nil
	}
	return c.shortenList(ctx, timing.NotificationShare)
}

// stoppedNodes returns the nodes whose instances this transition stops and does not start again.
func (c *Changer) stoppedNodes() []string {
	return action.Without(c.Req.Notify.Stop, c.Req.Notify.Start...)
}

// PromotesWithoutStandby reports whether the list is managed, and a transition promotes this node while no other node
// runs an instance.
func PromotesWithoutStandby(r ocf.Request) bool {
	mode, _ := r.Param(metadata.Sync)
	transition := election.Classify(action.Lists(r.Notify))
	promotesSelf := transition.Candidate != "" && transition.Candidate == r.Node()
	return parameters.ManagesList(mode) && promotesSelf &&
		len(action.Without(transition.Voters, transition.Candidate)) == 0
}

// AfterPromote empties the list of a primary that was promoted without a standby, if sync=prefer allows that. Example:
// in a cluster of two, n1 is lost and n2 is promoted. The commits of n2 wait for n1 until the list is emptied.
//
// The monitors would empty it, too, but on a slow machine they have too little time for all steps. The virtual IP waits
// for this notification, and is of no use to a commit before.
func (c *Changer) AfterPromote(ctx context.Context) error {
	failed := c.Server.PromotedAt().IsZero() // Pacemaker notifies all the same
	if failed || !c.Records.KeepsList() {
		return nil
	}
	mayContinueAlone := c.Conf.MayPrefer() && c.Records.Stored().Record.Synchronous()
	if !mayContinueAlone {
		return nil
	}
	return c.shortenList(ctx, timing.AnswerShare)
}

// shortenList is keepList for a notification, within the given share of its time.
func (c *Changer) shortenList(ctx context.Context, share float64) error {
	ctx, cancel := timing.ForSlowStep(ctx, share)
	defer cancel()
	self := c.Req.Node()
	status, err := c.Server.Status(ctx)
	if err != nil || status.InRecovery {
		return err
	}
	history, err := c.Server.History(status.Current.Timeline)
	if err != nil {
		return err
	}
	present, err := c.ownRecord(ctx, self, history)
	if err != nil {
		return err
	}
	return c.keepList(ctx, self, status, history, present, c.stoppedNodes())
}

// staysAsynchronous reports whether replication stays asynchronous although sync is on, because a standby still
// runs PAF.
//
// Example: the administrator sets sync while n2 still runs PAF. The list of n1 stays empty until n2 is migrated. An
// empty managed list would be recorded as "n1 is alone", and no other node could be promoted meanwhile.
func (c *Changer) staysAsynchronous(ctx context.Context, status query.Status, record *election.Record) bool {
	if status.SynchronousStandbyNames != "" || record.Synchronous() {
		return false
	}
	allSupport, err := c.allSupportSync(ctx, slices.DeleteFunc(caughtUp(status), c.isOutsider))
	return err != nil || !allSupport
}

// RuleOf returns the rule that a primary's synchronous_standby_names expresses.
func (c *Changer) RuleOf(setting, primary string, nodes, connected []string) (election.Rule, error) {
	if c.Records.KeepsList() {
		return election.KeptRule(setting, primary, nodes, connected)
	}
	return election.RuleFor(setting, primary, nodes, connected)
}

// flushed returns how much of this primary's WAL each standby has flushed. begin is the start of the primary's
// timeline.
//
// A standby that has been sent nothing past begin is left out, because its position may be in WAL of its own. Example:
// the timeline of n1 begins at LSN 500, and n1 changes ANY 1 (n2) to ANY 1 (n3) at LSN 600. n3 has diverged, and
// reports LSN 700 of the old timeline. If that counted, the record would drop the old rule, although n3 lacks the
// commits that n2 has confirmed.
func flushed(standbys []query.Standby, begin wal.LSN) map[string]wal.LSN {
	at := map[string]wal.LSN{}
	for _, s := range standbys {
		if s.Flush != nil && s.Sent != nil && *s.Sent > begin {
			at[s.ApplicationName] = max(at[s.ApplicationName], *s.Flush)
		}
	}
	return at
}
