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
	"pgsqlms/internal/wal"
	"pgsqlms/metadata"
)

// KeepRecord brings the record up to date in the monitor of the promoted instance. With a managed list it also changes the setting.
func (sy *Keeper) KeepRecord(ctx context.Context, self string, status query.Status, h wal.History) error {
	if !sy.Req.RolePromoted() {
		return nil
	}
	present, err := sy.ownRecord(ctx, self, h)
	if err != nil {
		return err
	}
	if sy.Records.KeepsList() && !sy.staysAsynchronous(ctx, status, present) {
		return sy.keepList(ctx, self, status, h, present, nil)
	}
	rule, err := election.RuleFor(status.SynchronousStandbyNames, self, sy.Scores.Last().Nodes, status.Synchronous())
	if err != nil {
		return fmt.Errorf("synchronous_standby_names: %w", err)
	}
	st := sy.Records.LastSeen()
	wanted, changed := present.Promoted(self, h, rule), true
	if present.Describes(self, h) && len(present.Next) == 0 {
		wanted, changed = present.Update(rule, st.RuleInForceAt, flushed(status.Standbys, h.Parent().End))
	}
	if identified := sy.Records.Identify(ctx, &wanted); !changed && !identified {
		if st.RuleInForceAt == 0 {
			sy.Records.SetRuleInForceAt(status.Current.LSN)
		}
	} else if err := sy.Records.Write(ctx, present, &wanted, false); err != nil {
		return err
	}
	return sy.Records.PublishAsPrimary(ctx, wanted)
}

// ownRecord reads the record, and returns an error if that shows a successor of this primary.
func (sy *Keeper) ownRecord(ctx context.Context, self string, h wal.History) (*election.Record, error) {
	present, err := sy.Records.ReconcileIfChanged(ctx)
	if err == nil && present.Replaces(self, h) {
		err = record.ErrSuperseded
	}
	return present, err
}

// AfterStop handles the post-stop notification on the primary: commits need no longer wait for a standby that was stopped or lost.
func (sy *Keeper) AfterStop(ctx context.Context) error {
	n, self := sy.Req.Notify, sy.Req.Node()
	if !sy.Records.KeepsList() || !slices.Contains(n.Promoted, self) || slices.Contains(n.Demote, self) || slices.Contains(n.Stop, self) {
		return nil
	}
	if len(sy.stoppedNodes()) == 0 {
		return nil
	}
	return sy.shortenList(ctx, timing.NotificationShare)
}

// stoppedNodes returns the nodes whose instances this transition stops and does not start again.
func (sy *Keeper) stoppedNodes() []string {
	return action.Without(sy.Req.Notify.Stop, sy.Req.Notify.Start...)
}

// PromotesWithoutStandby reports whether the list is managed, and a transition promotes this node while no other one runs an instance.
func PromotesWithoutStandby(r ocf.Request) bool {
	mode, _ := r.Param(metadata.Sync)
	t := election.Classify(action.Lists(r.Notify))
	return mode != "" && t.Candidate != "" && t.Candidate == r.Node() && len(action.Without(t.Voters, t.Candidate)) == 0
}

// AfterPromote empties the list of such a primary, if sync=prefer allows that. Its monitors would, too, but on a slow machine they have
// too little time for all steps. The virtual IP waits for this notification, and is of no use to a commit before.
func (sy *Keeper) AfterPromote(ctx context.Context) error {
	failed := sy.Server.PromotedAt().IsZero() // Pacemaker notifies all the same
	if failed || !sy.Records.KeepsList() || !sy.Conf.MayPrefer() || !sy.Records.Stored().Record.Synchronous() {
		return nil
	}
	return sy.shortenList(ctx, timing.AnswerShare)
}

// shortenList is keepList for a notification, within the given share of its time.
func (sy *Keeper) shortenList(ctx context.Context, share float64) error {
	ctx, cancel := timing.ForSlowStep(ctx, share)
	defer cancel()
	self := sy.Req.Node()
	status, err := sy.Server.Status(ctx)
	if err != nil || status.InRecovery {
		return err
	}
	history, err := sy.Server.History(status.Current.Timeline)
	if err != nil {
		return err
	}
	present, err := sy.ownRecord(ctx, self, history)
	if err != nil {
		return err
	}
	return sy.keepList(ctx, self, status, history, present, sy.stoppedNodes())
}

// staysAsynchronous reports whether replication stays asynchronous although sync is set, because a standby's agent does not support
// it yet. Otherwise the record would show this primary as alone, and no other node could be promoted.
func (sy *Keeper) staysAsynchronous(ctx context.Context, status query.Status, record *election.Record) bool {
	if status.SynchronousStandbyNames != "" || record.Synchronous() {
		return false
	}
	known, err := sy.allSupportSync(ctx, action.Without(caughtUp(status), sy.Conf.SyncOutsiders...))
	return err != nil || !known
}

// RuleOf returns the rule that a primary's synchronous_standby_names expresses.
func (sy *Keeper) RuleOf(setting, primary string, nodes, connected []string) (election.Rule, error) {
	if sy.Records.KeepsList() {
		return election.KeptRule(setting, primary, nodes, connected)
	}
	return election.RuleFor(setting, primary, nodes, connected)
}

// flushed returns how much of this primary's WAL each standby has flushed. It leaves out a standby that has been sent nothing past
// begin, the start of the primary's timeline, because its position may be in WAL of its own.
func flushed(standbys []query.Standby, begin wal.LSN) map[string]wal.LSN {
	at := map[string]wal.LSN{}
	for _, s := range standbys {
		if s.Flush != nil && s.Sent != nil && *s.Sent > begin {
			at[s.ApplicationName] = max(at[s.ApplicationName], *s.Flush)
		}
	}
	return at
}
