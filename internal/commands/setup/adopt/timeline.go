package adopt

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pgsqlms/internal/commands/setup"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/pg/wal"
)

// leaveHistory says where the data forks from the record's history, and appends the step that gives it the newest
// timeline. The agent starts it as a standby, which would otherwise follow a later timeline in the archive, or fail on
// it, or use its number again.
func (p *planner) leaveHistory(ctx context.Context) error {
	h, end, err := p.Lineage(ctx, p.Data.Control)
	s, unread := p.settingsAtStart(ctx, "restore_command")
	if err := errors.Join(err, unread); err != nil {
		return err
	}
	last := end.Timeline
	record, found := p.RecordOfData()
	switch _, unrecorded := p.PromotionRecord(); {
	case found:
		at := record.History.Shared(h, end)
		p.reportFork(at, record.History.Timeline)
		p.compareWAL(record, at, p.walEnds(ctx))
		p.keepUnloggedRows(ctx, record.Node)
		last = election.HighestTimeline(election.Vote{}, nil, &record)
	case unrecorded != nil:
		p.compareWAL(election.Record{History: h}, end, p.walEnds(ctx))
	case p.oldDataDir == p.Layout.DataDir:
		// The data is that of another system, as from the wrong backup, and no upgrade has left the old directory.
		p.lastCopies = p.standbys()
	}
	if p.oldDataDir != p.Layout.DataDir && p.Data.Standby {
		// as on the way back from an upgrade; what the nodes have published is about the other directory
		p.lastCopies = p.standbys()
	}
	if !found && !p.CIB.HasOldData(p.Primitive.Clone, p.Node) {
		// an unfinished adopt on another node leaves the ban, and no record
		return nil
	}
	if end.Timeline > last || end.Timeline == last && s["restore_command"] == "" {
		return nil
	}
	p.NoteEmptied(ctx)
	p.addRecheck()
	p.Steps = append(p.Steps, plan.Step{
		Text:    fmt.Sprintf("begin a timeline after %d, unless the data has one by then", last),
		Timeout: plan.ShutdownWait,
		ByHand:  "# start PostgreSQL as a standby with " + isolated + "current, promote it, and stop it",
		Do:      plan.WithoutProgress(func(ctx context.Context) error { return p.beginTimeline(ctx, last) }),
	})
	return nil
}

func (p *planner) reportFork(at wal.Position, latest wal.Timeline) {
	const expected, todo = "that you do not need those commits",
		"otherwise choose another node, or restore with another target timeline"
	fork := fmt.Sprintf("the data leaves the cluster's history at %s on timeline %d", at.LSN, at.Timeline)
	switch at.Timeline {
	case latest:
		p.Checks.Pass(setup.HistoryCheck, "", fork+", the latest one")
	case 0:
		p.Checks.Warn(setup.HistoryCheck, "",
			fmt.Sprintf("the data shares no recorded timeline with the cluster, which has reached timeline %d", latest),
			expected, todo)
	default:
		p.Checks.Warn(setup.HistoryCheck, "",
			fmt.Sprintf("%s; all later timelines, up to %d, are given up", fork, latest),
			expected, todo)
	}
}

// isolated are the options of a server that neither listens on the network nor replicates. Its timeline follows.
const isolated = "-c listen_addresses= -c primary_conninfo= -c max_logical_replication_workers=0 -c hot_standby=off " +
	"-c recovery_target_timeline="

// beginTimeline promotes the stopped instance at the end of its own timeline, and stops it again. PostgreSQL numbers
// the new timeline after last, and after those in the archive.
func (p *planner) beginTimeline(ctx context.Context, last wal.Timeline) error {
	control, err := p.DB.Control(ctx)
	if err != nil {
		return err
	}
	_, end, err := p.Lineage(ctx, control)
	if err != nil || end.Timeline > last {
		return err
	}
	if command, set := p.clusterSettings()["restore_command"]; set { // it was removed with the recovery target
		err = settings.Write(ctx, p.DB.Config(), "restore_command", command)
	}
	if err := errors.Join(err, p.DB.SetStandby(ctx)); err != nil {
		return err
	}
	if _, err := p.DB.RaiseMinRecovery(ctx); err != nil {
		return fmt.Errorf("cannot raise the minimum recovery point of this crashed primary: %w", err)
	}
	config := p.DB.Config()
	config.StartOpts += fmt.Sprintf(" %s%d", isolated, end.Timeline)
	server, err := pg.New(config).Launch(ctx)
	if err != nil {
		return err
	}
	err = errors.Join(p.promotePast(ctx, server, end.Timeline, last), p.DB.Shutdown(ctx, pg.Fast))
	select {
	case <-server.Done():
		return err
	case <-ctx.Done():
		return errors.Join(err, ctx.Err())
	}
}

func (p *planner) promotePast(ctx context.Context, server *pg.Launched, own, last wal.Timeline) error {
	err := awaitWhileRunning(ctx, server, func() error { return p.checkPromotable(ctx) })
	for t := own + 1; t <= last && err == nil; t++ {
		err = p.DB.SkipTimeline(ctx, t)
	}
	if err == nil {
		err = p.DB.Promote(ctx)
	}
	if err != nil {
		return err
	}
	return awaitWhileRunning(ctx, server, func() error { return p.WithStatus(ctx, isInRecovery) })
}

// checkPromotable returns an error until the server is in standby mode. It uses no connection, because after a crash a
// standby may accept none without a primary.
func (p *planner) checkPromotable(ctx context.Context) error {
	started := p.DB.PostmasterStatus() == pg.StatusStandby
	control, err := p.DB.Control(ctx)
	if err == nil && (!started || control.State != datadir.StateArchiveRecovery) {
		return errors.New("PostgreSQL is not in standby mode yet")
	}
	return err
}

// awaitWhileRunning waits until check returns no error, or the server exits.
func awaitWhileRunning(ctx context.Context, server *pg.Launched, check func() error) error {
	const every = 200 * time.Millisecond
	for {
		missing := check()
		if missing == nil {
			return nil
		}
		select {
		case <-server.Done():
			_, how := server.Exited()
			return errors.Join(how, errors.New("PostgreSQL has exited"))
		case <-ctx.Done():
			return errors.Join(missing, ctx.Err())
		case <-time.After(every):
		}
	}
}
