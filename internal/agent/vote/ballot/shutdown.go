package ballot

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

// PublishShutdownLSN publishes where this demoted primary's WAL ended. The candidate of a switchover must have reached
// that LSN. A mere warning about missing WAL would not do: Pacemaker ignores failed notifications, so the lack of a
// warning could mean "complete" or "never checked".
//
// A failure is only logged, since it must not fail the demotion: a candidate without that proof cancels the switchover.
func (b *Box) PublishShutdownLSN(ctx context.Context, end wal.Position) {
	ctx, cancel := timing.Part(ctx, timing.DemotionShare)
	defer cancel()
	self, err := b.Req.NodeName(ctx)
	if err == nil {
		err = parallel.Both(
			func() { b.Archive.PublishStopped(ctx) },
			func() error { return b.CRM.SetPrivate(ctx, self, b.Req.Attribute(attrShutdown), end.String()) })
	}
	if err != nil {
		b.Log.Warnf("cannot tell the other nodes where the WAL ended (%s): %v", action.FormatPosition(end), err)
	}
}

// PublishStopped publishes the shutdown LSN of an instance that was down already, perhaps by an earlier action that did
// not get as far as publishing it. It deletes any outdated value first.
func (b *Box) PublishStopped(ctx context.Context) {
	var control datadir.ControlData
	err := parallel.Both(
		func() { b.ClearShutdownLSN(ctx) },
		func() (err error) { control, err = b.DB.Control(ctx); return err })

	// Only after a clean shutdown does the WAL end with the last checkpoint. Example: n1 has a checkpoint at LSN 100,
	// writes up to LSN 200, and crashes. If n1 published LSN 100, n2 would pass the proof with LSN 150. And the
	// pg_control of a backup describes the server that was copied.
	if err == nil && control.State == datadir.StateShutDown && !b.Server.MayBeBackup() {
		b.PublishShutdownLSN(ctx, ShutdownLSNOf(control))
	}
}

// RenewHandover makes a primary that an earlier transition has demoted vote for the candidates of this transition,
// before Pacemaker stops it for good. Its shutdown LSN counts only for a candidate that it has voted for, and a stopped
// instance hears of no later transition.
//
// Example: n1 is demoted, and the transition is aborted. The next transition stops n1, and chooses n3, for which n1 has
// not voted. Without a new vote, the shutdown LSN of n1 would not count for n3, and n3 could be refused.
func (b *Box) RenewHandover(ctx context.Context) {
	self, candidates := b.Req.Node(), action.Lists(b.Req.Notify).Candidates()
	if len(candidates) == 0 || !b.Req.StaysDownWithoutPrimary() || !b.Records.Stored().Record.PromotedLast(self) {
		return
	}
	ctx, cancel := timing.ForSlowStep(ctx, timing.DemotionShare)
	defer cancel()
	_, published, err := b.ShutdownLSN(ctx, self)
	if published {
		err = b.Records.ConsentTo(ctx, candidates)
	}
	if err != nil {
		b.Log.Infof("the promotion of another node may wait for this one's vote: %v", err)
	}
}

// ShutdownLSNOf returns the position just past the start of the last checkpoint record, which ends a stopped primary's
// WAL. The start itself would not do: a standby whose WAL ends there lacks that record.
func ShutdownLSNOf(control datadir.ControlData) wal.Position {
	return wal.Position{Timeline: control.Timeline, LSN: control.Checkpoint + 1}
}

// ClearShutdownLSN deletes the shutdown LSN of an earlier demotion, which a primary's monitors do only after a while.
//
// Example: n1 is demoted at LSN 100, and promoted again. n2 stays at LSN 100 while n1 writes up to LSN 200. If the next
// demotion of n1 published nothing, the old value would tell n2 that it has all WAL. Only the comparison of its
// timeline with the record would be left to refuse n2.
func (b *Box) ClearShutdownLSN(ctx context.Context) {
	self, err := b.Req.NodeName(ctx)
	if err == nil {
		err = b.CRM.DeletePrivate(ctx, self, b.Req.Attribute(attrShutdown))
	}
	if err != nil {
		b.Log.Warnf("the note of where the WAL ended in an earlier demotion cannot be deleted: %v", err)
	}
}

// ShutdownLSN returns where a demoted primary's WAL ended, and whether it has published that.
func (b *Box) ShutdownLSN(ctx context.Context, node string) (wal.Position, bool, error) {
	return b.readPosition(ctx, node, attrShutdown)
}

// ShutdownLSNs returns the shutdown LSNs of all old primaries that were stopped cleanly. A primary that has crashed has
// none.
func (b *Box) ShutdownLSNs(ctx context.Context) (map[string]wal.Position, error) {
	ctx, cancel := timing.ForQuery(ctx) // if attrd hangs, the candidate needs time to ban its own promotion
	defer cancel()
	texts, err := b.CRM.PrivateOfAll(ctx, b.Req.Attribute(attrShutdown))
	ends := map[string]wal.Position{}
	for node, text := range texts {
		if end, bad := wal.ParsePosition(text); bad == nil {
			ends[node] = end
		}
	}
	return ends, err
}

// ReachesShutdownLSN reports whether a node has all WAL up to the shutdown LSN of the record's primary. PostgreSQL
// sends all of that WAL to the standbys that are connected at a shutdown.
func (b *Box) ReachesShutdownLSN(ctx context.Context, v election.Vacancy, node string) bool {
	if v.Record == nil {
		return false
	}
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	end, found, err := b.ShutdownLSN(ctx, v.Record.Node)
	if err != nil || !found {
		return false
	}
	i := slices.IndexFunc(v.Votes, func(o election.Vote) bool { return o.Node == node })
	return i >= 0 && election.Compare(v.Votes[i].Position, end) == election.Complete
}
