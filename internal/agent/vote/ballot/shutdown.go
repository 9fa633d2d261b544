package ballot

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/wal"
)

// PublishShutdownLSN publishes where this demoted primary's WAL ended. A failure is only logged, since it must not fail the
// demotion: a candidate without that proof cancels the switchover.
func (b *Box) PublishShutdownLSN(ctx context.Context, end wal.Position) {
	ctx, cancel := timing.Part(ctx, timing.DemotionShare)
	defer cancel()
	self, err := b.Req.NodeName(ctx)
	if err == nil {
		err = parallel.Both(
			func() { b.Archive.PublishAtShutdown(ctx, self, end.Timeline) },
			func() error { return b.CRM.SetPrivate(ctx, self, b.Req.Attribute(attrShutdown), end.String()) })
	}
	if err != nil {
		b.Log.Warnf("cannot tell the other nodes where the WAL ended (%s): %v", action.FormatPosition(end), err)
	}
}

// PublishStopped publishes the shutdown LSN of an instance that was down already, perhaps by an earlier action that did not
// get that far. If the instance was not shut down cleanly its end is unknown, and only the outdated value is deleted.
func (b *Box) PublishStopped(ctx context.Context) {
	var control datadir.ControlData
	err := parallel.Both(
		func() { b.ClearShutdownLSN(ctx) },
		func() (err error) { control, err = b.DB.Control(ctx); return err })
	if err == nil && control.State == datadir.StateShutDown && !b.Server.MayBeBackup() {
		b.PublishShutdownLSN(ctx, ShutdownLSNOf(control))
	}
}

// RenewHandover has a primary that an aborted transition has demoted vote for the candidates of this one, before its instance is
// stopped for good. Its shutdown LSN counts only for a candidate that it has voted for, and it hears of no later transition.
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

// ShutdownLSNOf returns the position just past the start of the last checkpoint record, which ends a stopped primary's WAL.
func ShutdownLSNOf(control datadir.ControlData) wal.Position {
	return wal.Position{Timeline: control.Timeline, LSN: control.Checkpoint + 1}
}

// ClearShutdownLSN deletes the shutdown LSN of an earlier demotion, which a primary's monitors do only after a while. A
// candidate at that position would believe that it has all WAL that was written since.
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

// ShutdownLSNs returns the shutdown LSNs of all old primaries that were stopped cleanly. One that crashed has none.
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

// ReachesShutdownLSN reports whether a node has all WAL up to the shutdown LSN of the record's primary. PostgreSQL sends all
// of it to the standbys that are connected at a shutdown.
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
