package ballot

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// PublishShutdownLSN must not fail the demotion: a candidate that hears nothing cancels.
func (b *Box) PublishShutdownLSN(ctx context.Context, end wal.Position) {
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	self, err := b.req.NodeName(ctx)
	if err == nil {
		err = parallel.Beside(
			func() { b.archive.PublishAtShutdown(ctx, self, end.Timeline) },
			func() error { return b.crm.SetPrivate(ctx, self, b.req.Attribute(attrShutdown), end.String()) })
	}
	if err != nil {
		b.log.Warnf("cannot tell the other nodes where the WAL ended (%s): %v", action.FormatPosition(end), err)
	}
}

// PublishStopped tells where the WAL of an instance ends that was down already, by an action
// before this one perhaps, which did not get that far; of one that was not shut down nothing
// is known, and what was said of an earlier reign is not true any more.
func (b *Box) PublishStopped(ctx context.Context) {
	var control pg.ControlData
	err := parallel.Beside(
		func() { b.ClearShutdownLSN(ctx) },
		func() (err error) { control, err = b.db.Control(ctx); return err })
	if err == nil && control.State == pg.StateShutDown && !b.server.MayBeBackup() {
		b.PublishShutdownLSN(ctx, ShutdownLSNOf(control))
	}
}

// ShutdownLSNOf is where the record of the last checkpoint has been left behind, at which the
// WAL of a primary ends that was shut down.
func ShutdownLSNOf(control pg.ControlData) wal.Position {
	return wal.Position{Timeline: control.Timeline, LSN: control.Checkpoint + 1}
}

// ClearShutdownLSN takes back where this node's WAL ended in an earlier demotion, which the monitors
// of a primary do after a while: a candidate that stands there would believe to hold all
// that was written in the reign which ends now.
func (b *Box) ClearShutdownLSN(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	self, err := b.req.NodeName(ctx)
	if err == nil {
		err = b.crm.DeletePrivate(ctx, self, b.req.Attribute(attrShutdown))
	}
	if err != nil {
		b.log.Warnf("the note of where the WAL ended in an earlier demotion cannot be deleted: %v", err)
	}
}

// ShutdownLSN returns where a demoted primary's WAL ended, and whether it has published that.
func (b *Box) ShutdownLSN(ctx context.Context, node string) (wal.Position, bool, error) {
	return b.readPosition(ctx, node, attrShutdown)
}

// ShutdownLSNs are the places where the WAL of old primaries ended that were stopped cleanly. One that died has said nothing.
func (b *Box) ShutdownLSNs(ctx context.Context) (map[string]wal.Position, error) {
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	texts, err := b.crm.PrivateOfAll(ctx, b.req.Attribute(attrShutdown))
	ends := map[string]wal.Position{}
	for node, text := range texts {
		if end, bad := wal.ParsePosition(text); bad == nil {
			ends[node] = end
		}
	}
	return ends, err
}

// ReachesShutdownLSN says whether a node holds all that the primary of the record wrote before it
// was shut down, as that one has found: PostgreSQL sends it all to who is connected then.
func (b *Box) ReachesShutdownLSN(ctx context.Context, v election.Vacancy, node string) bool {
	if v.Record == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	end, found, err := b.ShutdownLSN(ctx, v.Record.Node)
	if err != nil || !found {
		return false
	}
	i := slices.IndexFunc(v.Votes, func(o election.Vote) bool { return o.Node == node })
	return i >= 0 && election.Compare(v.Votes[i].Position, end) == election.Complete
}
