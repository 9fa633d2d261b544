package promotion

import (
	"context"
	"errors"
	"slices"
	"time"

	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/pg"
)

// A standby that is told to promote first replays the WAL that it has. It waits for restore_command, which it calls for
// more WAL and for newer timelines, for readers that conflict with recovery, and from PostgreSQL 19 on for an answer
// from each of its processes. No such wait has a timeout unless the administrator has set one, and the cluster has no
// primary meanwhile. The election has already proved that this node holds every acknowledged commit, so each is waited
// for only until it is seen to hang.

const (
	// barrierTimeout is how long an archive_command that holds up the promotion gets to end by itself.
	barrierTimeout = 2 * time.Second

	// obstacleInterval is the pause between two checks of what holds up a promotion.
	obstacleInterval = 500 * time.Millisecond
)

// activity is the title of a process when it was last checked, and since when it has had that title.
type activity struct {
	title string
	since time.Time
}

// endObstacles finds out what the startup process waits for, and ends that wait when it has lasted too long.
func (p *Promoter) endObstacles(ctx context.Context, a *Attempt) error {
	p.endSlotSync(ctx, a)
	w, found := p.Server.StartupProcess()
	if !found {
		return p.checkRunning()
	}
	if a.startupActivity.title == "" {
		a.startupActivity.title = w.Doing
	}
	if a.startupActivity.title != w.Doing || p.DB.Restoring(server.RestoreCommandTimeout) {
		a.startupActivity = activity{title: w.Doing, since: time.Now()}
	}
	idle := time.Since(a.startupActivity.since)
	switch {
	case len(w.Programs) > 0 && p.DB.RestoreHangs(server.RestoreCommandTimeout) != "":
		return p.leaveArchive(ctx, a, w)
	case idle >= barrierTimeout && p.waitsAtBarrier(ctx, a):
		p.endArchiveCommand(a)
	}
	p.Server.ClearReplay(ctx)
	return nil
}

// checkRunning fails if PostgreSQL has exited, as it does without space for the new timeline. An attempt without a
// connection would otherwise wait until its action times out.
func (p *Promoter) checkRunning() error {
	if processes, err := p.DB.Processes(); err == nil && processes.Postmaster == 0 {
		return errors.New("PostgreSQL has exited")
	}
	return nil
}

func (p *Promoter) waitsAtBarrier(ctx context.Context, a *Attempt) bool {
	if a.Conn == nil {
		return false
	}
	replay, err := a.Conn.Replay(ctx)
	if err != nil {
		p.Log.Infof("it is not known whether the promotion waits for another process: %v", err)
	}
	return replay.Barrier
}

// endArchiveCommand ends the archive_command of a standby with archive_mode=always, and kills it the second time. The
// next archiver tries the file again.
func (p *Promoter) endArchiveCommand(a *Attempt) {
	workers, _ := p.DB.Workers()
	for _, w := range workers {
		if w.Kind != pg.Archiver || len(w.Programs) == 0 {
			continue
		}
		again := slices.Contains(a.endedPIDs, w.PID)
		if !again {
			p.Log.Warnf("the promotion of %s is held up by archive_command (%s): it is ended",
				p.Conf.DataDir, w.Names())
		}
		if err := p.DB.EndPrograms(w, again); err != nil {
			p.Log.Warnf("%v", err)
		}
		a.endedPIDs = append(a.endedPIDs, w.PID)
	}
}

// endSlotSync ends the processes that synchronize logical slots from the old primary. The promotion would end them,
// too, but might first wait for that primary's answer.
func (p *Promoter) endSlotSync(ctx context.Context, a *Attempt) {
	workers, _ := p.DB.Workers()
	for _, w := range workers {
		if w.Kind != pg.SlotSync {
			continue
		}
		p.Log.Infof("the slot sync worker (process %d) is ended: the promotion of %s would wait for it", w.PID,
			p.Conf.DataDir)
		if err := p.DB.EndSlotSync(w); err != nil {
			p.Log.Warnf("%v", err)
		}
	}
	if a.Conn == nil {
		return
	}
	if ended, err := a.Conn.EndSlotSyncSessions(ctx); err != nil {
		p.Log.Infof("it is not known whether the promotion waits for pg_sync_replication_slots(): %v", err)
	} else if ended {
		p.Log.Infof("a session that runs pg_sync_replication_slots() is ended: the promotion of %s waits for it",
			p.Conf.DataDir)
	}
}

// leaveArchive has the promotion do without a restore_command that hangs.
func (p *Promoter) leaveArchive(ctx context.Context, a *Attempt, w pg.Worker) error {
	switch {
	case p.Server.TryRestorePause():
		p.warnOfArchive(w.Names())
	case a.MayRestart && p.DB.RestoreHangs(p.restoreTimeout(ctx, a)) != "":
		return p.restartWithoutArchive(ctx, a, w)
	}
	return nil
}

// restoreTimeout returns how long restore_command may hold up the promotion: at least as long as a restart without it
// would take.
func (p *Promoter) restoreTimeout(ctx context.Context, a *Attempt) time.Duration {
	return max(server.RestoreCommandTimeout, p.restartTime(ctx, a))
}

// restartWithoutArchive restarts the standby without restore_command, and tells it to promote again. Killing the
// command would end the standby as well (see pg.Instance.EndPrograms), and it would be called again. Once
// standby.signal is gone the new timeline has begun, and it is too late for a restart.
func (p *Promoter) restartWithoutArchive(ctx context.Context, a *Attempt, w pg.Worker) error {
	if standby, err := p.DB.StandbySignal(); err != nil || !standby {
		return nil // the promotion continues undisturbed
	}
	p.warnOfArchive(w.Names())
	if err := p.restart(ctx, a, p.Server.RestartStandbyWithoutArchive); err != nil {
		return err
	}
	if err := p.Order(ctx, a); err != nil {
		return err
	}
	a.startupActivity = activity{since: time.Now()}
	return nil
}
