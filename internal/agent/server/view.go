package server

import (
	"context"
	"errors"
	"io/fs"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// View queries this node's PostgreSQL, and knows when it was last promoted or restarted. It cannot start or stop it.
type View struct {
	Replay *Replay

	req       *action.Request
	conf      *config.Config
	log       *ocf.Logger
	db        Postgres
	host      Host
	state     state.Section[State]
	restarted restartMark
}

func (srv *View) PostmasterRuns() bool {
	processes, err := srv.db.Processes()
	return err == nil && processes.Postmaster != 0 && !processes.Stopped
}

func (srv *View) StartupProcess() (pg.Worker, bool) { return startupProcess(srv.db) }

func startupProcess(db Postgres) (pg.Worker, bool) {
	workers, _ := db.Workers()
	for _, w := range workers {
		if w.Kind == pg.Startup {
			return w, true
		}
	}
	return pg.Worker{}, false
}

// WasPrimary says whether the instance, which is down, was a primary when it last ran. A
// base backup was none: it has the pg_control of the primary that it was taken from. Nor
// is one believed to be when its backup_label cannot be read.
func (srv *View) WasPrimary(state pg.State) bool {
	return !srv.MayBeBackup() && state != pg.StateShutDownRecovery && state != pg.StateArchiveRecovery
}

// MayBeBackup says whether pg_control may be that of the server from which the data were
// copied: there is a backup_label, or nobody can tell.
func (srv *View) MayBeBackup() bool {
	backup, err := srv.db.BackupLabel()
	return err != nil || backup
}

// WALPosition is what the instance says that it holds, or what its files say where it gives no
// answer: its socket may be gone, its role, or the way in that pg_hba.conf left. Nothing is
// received meanwhile, for the WAL receiver is halted.
func (srv *View) WALPosition(ctx context.Context) (pg.WALPosition, error) {
	s, err := srv.db.WALPosition(ctx)
	if err == nil || pg.IsStartingUp(err) {
		return s, err
	}
	if inRecovery, lookErr := srv.db.Recovers(); lookErr != nil || !inRecovery {
		return s, err
	}
	onDisk, diskErr := srv.db.WALPositionOnDisk(ctx)
	if diskErr != nil {
		return s, errors.Join(err, diskErr)
	}
	srv.log.Warnf("PostgreSQL does not say how much WAL it holds, so its files are read: %v", err)
	return onDisk, nil
}

// WALPositionOnDisk is what this node's files hold of the log, and the history of its timeline.
func (srv *View) WALPositionOnDisk(ctx context.Context) (pg.WALPosition, wal.History, error) {
	s, err := srv.db.WALPositionOnDisk(ctx)
	if err != nil {
		srv.log.Infof("what this node holds cannot be read from its files: %v", err)
		return s, wal.History{}, err
	}
	h, err := srv.History(s.End.Timeline)
	return s, h, err
}

// History is the descent of a timeline, or what is known of it without its file.
func (srv *View) History(t wal.Timeline) (wal.History, error) {
	h, err := srv.db.History(t)
	if errors.Is(err, fs.ErrNotExist) {
		srv.log.Warnf("timeline %d has no history file in pg_wal", t)
		return wal.History{Timeline: t}, nil
	}
	return h, err
}
