package server

import (
	"context"
	"errors"
	"io/fs"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/server/replay"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// View queries this node's PostgreSQL, and knows when it was last promoted or restarted. It cannot start or stop it.
type View struct {
	action.Env
	Replay *replay.Tracker

	state state.Section[State]
	dir   *state.Dir
}

// NewView returns the View of one action.
func NewView(env action.Env, dir *state.Dir, own state.Section[State], ofReplay state.Section[replay.State]) *View {
	v := &View{Env: env, state: own, dir: dir}
	v.Replay = &replay.Tracker{Env: env, State: ofReplay, RestartedWithin: v.RestartedWithin}
	return v
}

// PostmasterRuns reports whether there is a postmaster that is not stopped by a signal.
func (v *View) PostmasterRuns() bool {
	processes, err := v.DB.Processes()
	return err == nil && processes.Postmaster != 0 && !processes.Stopped
}

// IsPrimaryOn reports whether another node's server answers as a primary of this system, whatever Pacemaker takes it
// for.
func (v *View) IsPrimaryOn(ctx context.Context, node string) bool {
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	control, err := v.DB.Control(ctx)
	if err != nil {
		return false
	}
	conninfo, err := v.DB.ConfiguredConninfo(ctx)
	return err == nil && v.DB.IsPrimaryAt(ctx, conninfo.At(node), control.SystemIdentifier)
}

// StartupProcess returns the process that replays WAL, if there is one.
func (v *View) StartupProcess() (pg.Worker, bool) {
	workers, _ := v.DB.Workers()
	for _, w := range workers {
		if w.Kind == pg.Startup {
			return w, true
		}
	}
	return pg.Worker{}, false
}

// WasPrimary reports whether the instance, which is down, was a primary when it last ran. A base backup was not,
// although it has the pg_control of the primary that it was taken from. An unreadable backup_label counts as a backup.
func (v *View) WasPrimary(state datadir.State) bool {
	return !v.MayBeBackup() && state != datadir.StateShutDownRecovery && state != datadir.StateArchiveRecovery
}

// MayBeBackup reports whether pg_control may be that of the server from which the data were copied: there is a
// backup_label, or that cannot be determined.
func (v *View) MayBeBackup() bool {
	backup, err := v.DB.BackupLabel()
	return err != nil || backup
}

// WALPosition returns how much WAL the instance holds. It reads the files of a standby that does not answer: it may be
// closed, or its socket, the agent's role or its line in pg_hba.conf may be gone. For a vote, the WAL receiver must be
// halted first.
func (v *View) WALPosition(ctx context.Context) (datadir.WALPosition, error) {
	pos, err := v.DB.WALPosition(ctx)
	if err == nil {
		return pos, nil
	}
	if query.IsStartingUp(err) {
		if s, closedErr := v.Replay.Closed(ctx); closedErr == nil {
			return s.WALPosition, nil
		}
		return pos, err
	}
	if inRecovery, filesErr := v.DB.Recovers(); filesErr != nil || !inRecovery {
		return pos, err
	}
	onDisk, diskErr := v.DB.WALPositionOnDisk(ctx)
	if diskErr != nil {
		return pos, errors.Join(err, diskErr)
	}
	v.Log.Warnf("PostgreSQL does not say how much WAL it holds, so its files are read: %v", err)
	return onDisk, nil
}

// WALPositionOnDisk returns how much WAL this node's files hold, and the history of that timeline.
func (v *View) WALPositionOnDisk(ctx context.Context) (datadir.WALPosition, wal.History, error) {
	pos, err := v.DB.WALPositionOnDisk(ctx)
	if err != nil {
		v.Log.Infof("what this node holds cannot be read from its files: %v", err)
		return pos, wal.History{}, err
	}
	h, err := v.History(pos.End.Timeline)
	return pos, h, err
}

// History returns the history of a timeline. Without a history file, the result has only the timeline's number.
func (v *View) History(t wal.Timeline) (wal.History, error) {
	h, err := v.DB.History(t)
	if errors.Is(err, fs.ErrNotExist) {
		v.Log.Warnf("timeline %d has no history file in pg_wal", t)
		return wal.History{Timeline: t}, nil
	}
	return h, err
}
