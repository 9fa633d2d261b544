package promotion

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/pg"
)

// A standby that was told to promote first replays what it has. It waits for restore_command,
// which it asks for more WAL and for newer timelines, and for queries that see what replay is to
// remove; for both without a bound where the administrator has set none. The cluster has no
// primary meanwhile. The election has proved by then that nothing is missing here that anybody
// has acknowledged, so neither is waited for any longer than it takes to see that it hangs.

const (

	// replayRate is what PostgreSQL replays in a second, at the least. A standby that is started
	// again replays what it had replayed since its last restartpoint, and that is worth waiting for.
	replayRate = 50 << 20

	// conflictPatience is what queries get to end by themselves that replay waits for.
	conflictPatience = 2 * time.Second

	// obstacleInterval is the pause between two checks of what holds up a promotion.
	obstacleInterval = 500 * time.Millisecond
)

// activity is the title of a process when it was last checked, and since when it has had that title.
type activity struct {
	title string
	since time.Time
}

// endObstacles looks whom the startup process waits for, and ends the wait.
func (pr *Promoter) endObstacles(ctx context.Context, p *Attempt) error {
	pr.endSlotSync(ctx, p)
	w, found := pr.server.StartupProcess()
	if !found {
		return nil
	}
	if p.doing.title == "" {
		p.doing.title = w.Doing
	}
	if p.doing.title != w.Doing || pr.db.Restoring(server.RestoreCommandTimeout) {
		p.doing = activity{title: w.Doing, since: time.Now()}
	}
	idle := time.Since(p.doing.since)
	switch {
	case len(w.Programs) > 0 && p.MayRestart && idle >= pr.restoreWait(ctx, p):
		return pr.leaveArchive(ctx, p, w)
	case conflicts(w) && idle >= conflictPatience:
		pr.endConflicts(ctx, p, idle)
	}
	return nil
}

// endSlotSync ends what copies logical slots from the old primary. The promotion would end it, too, but may wait for that primary's
// answer first.
func (pr *Promoter) endSlotSync(ctx context.Context, p *Attempt) {
	workers, _ := pr.db.Workers()
	for _, w := range workers {
		if w.Kind != pg.SlotSync {
			continue
		}
		pr.log.Infof("the slot sync worker (process %d) is ended: the promotion of %s would wait for it", w.PID, pr.conf.DataDir)
		if err := pr.db.EndSlotSync(w); err != nil {
			pr.log.Warnf("%v", err)
		}
	}
	if p.Conn == nil {
		return
	}
	if ended, err := p.Conn.EndSlotSyncSessions(ctx); err != nil {
		pr.log.Infof("it cannot be told whether the promotion waits for pg_sync_replication_slots(): %v", err)
	} else if ended {
		pr.log.Infof("a session that runs pg_sync_replication_slots() is ended: the promotion of %s waits for it", pr.conf.DataDir)
	}
}

// conflicts says whether replay waits for queries: PostgreSQL then puts that word behind the
// file that it replays. "waiting for" a file is another matter.
func conflicts(w pg.Worker) bool { return strings.HasSuffix(w.Doing, " waiting") }

// restoreWait is how long restore_command may hold the promotion up: as long as it would take to
// do without it.
func (pr *Promoter) restoreWait(ctx context.Context, p *Attempt) time.Duration {
	control, err := pr.db.Control(ctx)
	if err != nil || p.Conn == nil {
		return server.RestoreCommandTimeout
	}
	status, err := p.Conn.Status(ctx)
	if err != nil || status.Replay == nil || *status.Replay < control.Checkpoint {
		return server.RestoreCommandTimeout
	}
	return server.RestoreCommandTimeout + time.Duration(*status.Replay-control.Checkpoint)*time.Second/replayRate
}

// leaveArchive starts the standby again without restore_command, and orders its promotion anew. To
// end the command would end the standby as well, see pg.EndPrograms, and it would be asked again.
// Once the new timeline has begun, which standby.signal tells, it is too late for that.
func (pr *Promoter) leaveArchive(ctx context.Context, p *Attempt, w pg.Worker) error {
	if standby, err := pr.db.StandbySignal(); err != nil || !standby {
		return nil //nolint:nilerr // it goes on as it is
	}
	pr.log.Warnf("the promotion of %s is held up by restore_command (%s), which has brought nothing for %s: "+
		"the standby is started again without it, and promoted with the WAL that it has", pr.conf.DataDir, w.Names(), server.RestoreCommandTimeout)
	asked := p.Conn != nil
	p.Close()
	p.ordered = false
	if err := pr.server.RestartStandbyWithoutArchive(ctx); err != nil {
		return err
	}
	if err := pr.Order(ctx, p); err != nil {
		return err
	}
	if asked {
		p.Conn, _ = pr.db.Connect(ctx) // else the files tell
	}
	p.doing = activity{since: time.Now()}
	return nil
}

// endConflicts ends the queries for which replay waits. Their clients read from a node that is
// about to be the primary, and can ask again.
func (pr *Promoter) endConflicts(ctx context.Context, p *Attempt, waited time.Duration) {
	if p.Conn == nil {
		return
	}
	sessions, err := p.Conn.Conflicts(ctx, waited)
	if err != nil {
		pr.log.Infof("it cannot be told which queries hold up replay: %v", err)
		return
	}
	for _, s := range sessions {
		again := slices.Contains(p.ended, s.PID)
		if !again {
			pr.log.Warnf("the promotion of %s is held up by a query of %q (user %s, from %s, process %d), %s old: it is ended",
				pr.conf.DataDir, s.Name, s.User, cmp.Or(s.Address, "this node"), s.PID, s.Since.Round(time.Second))
		}
		if err := p.Conn.EndConflict(ctx, s, again); err != nil {
			pr.log.Warnf("%v", err)
		}
		p.ended = append(p.ended, s.PID)
	}
}
