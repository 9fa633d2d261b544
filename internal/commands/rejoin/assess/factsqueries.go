package assess

import (
	"context"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
)

// Queries are what a rejoin asks of an instance, guarded against hung storage. The simulator replaces those of a
// repair.
type Queries struct{ Instance survey.Instance }

func (q Queries) Processes(ctx context.Context) (pg.Processes, error) {
	return survey.Look(ctx, q.Instance, (*pg.Instance).Processes)
}

func (q Queries) Replaying(ctx context.Context) (string, error) {
	return survey.Look(ctx, q.Instance, (*pg.Instance).Replaying)
}

func (q Queries) Report(ctx context.Context) (query.Report, error) {
	return survey.Query(ctx, q.Instance, (*pg.Instance).Report)
}

func (q Queries) RejoinControl(ctx context.Context) (datadir.RejoinControl, error) {
	return survey.Query(ctx, q.Instance, (*pg.Instance).RejoinControl)
}

func (q Queries) AskPrimary(ctx context.Context) (remote.Upstream, error) {
	return survey.Query(ctx, q.Instance, (*pg.Instance).AskPrimary)
}

func (q Queries) AskRewindSource(ctx context.Context, c pg.Conninfo) (remote.RewindSource, error) {
	return survey.QueryAt(ctx, q.Instance, (*pg.Instance).AskRewindSource, c)
}

func (q Queries) AskSize(ctx context.Context, c pg.Conninfo) (uint64, error) {
	return survey.QueryAt(ctx, q.Instance, (*pg.Instance).AskSize, c)
}

func (q Queries) AskSource(ctx context.Context, c pg.Conninfo, replayed, end wal.Position) (remote.Source, error) {
	return survey.Ask(ctx, q.Instance, func(of *pg.Instance) (remote.Source, error) {
		return of.AskSource(ctx, c, "", replayed, end)
	})
}

func (q Queries) ReplayEnd(ctx context.Context, c datadir.ControlData, from wal.Position) (wal.Position, error) {
	return survey.Ask(ctx, q.Instance, func(of *pg.Instance) (wal.Position, error) {
		return of.ReplayEnd(ctx, c, from)
	})
}

func (q Queries) StoppedEnd(ctx context.Context, c datadir.RejoinControl) (replayed, end wal.Position, err error) {
	ends, err := survey.Ask(ctx, q.Instance, func(of *pg.Instance) (ends [2]wal.Position, err error) {
		ends[0], ends[1], err = of.StoppedEnd(ctx, c)
		return ends, err
	})
	return ends[0], ends[1], err
}

func (q Queries) HasCommit(ctx context.Context, c datadir.ControlData, after wal.LSN, end wal.Position) (bool, error) {
	return survey.Ask(ctx, q.Instance, func(of *pg.Instance) (bool, error) { return of.HasCommit(ctx, c, after, end) })
}

func (q Queries) CheckpointAt(ctx context.Context, c pg.Conninfo) error {
	_, err := survey.Ask(ctx, q.Instance, func(of *pg.Instance) (struct{}, error) {
		return struct{}{}, of.CheckpointAt(ctx, c)
	})
	return err
}

func (q Queries) TryBackup(ctx context.Context, c pg.Conninfo) error {
	_, err := survey.Ask(ctx, q.Instance, func(of *pg.Instance) (struct{}, error) {
		return struct{}{}, of.TryBackup(ctx, c)
	})
	return err
}

func (q Queries) RunBackupTrial(ctx context.Context, t remote.BackupTrial, c pg.Conninfo) error {
	_, err := survey.Ask(ctx, q.Instance, func(of *pg.Instance) ([]string, error) { return t.Run(ctx, of.Client, c) })
	return err
}

func (q Queries) DataDirState(ctx context.Context) (newdata.DataDirState, error) {
	return survey.Ask(ctx, q.Instance, func(of *pg.Instance) (newdata.DataDirState, error) {
		return newdata.Of(of).State(ctx)
	})
}

func (q Queries) RejoinConninfo(ctx context.Context) (pg.Conninfo, error) {
	return survey.Ask(ctx, q.Instance, func(of *pg.Instance) (pg.Conninfo, error) {
		return newdata.Of(of).Conninfo(ctx)
	})
}

func (q Queries) RejoinSettings(ctx context.Context, names ...string) (map[string]string, error) {
	return survey.Ask(ctx, q.Instance, func(of *pg.Instance) (map[string]string, error) {
		return newdata.Of(of).Settings(ctx, names...)
	})
}
