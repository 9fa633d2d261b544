package survey

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"pgsqlms/internal/command"
	"pgsqlms/internal/console"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/rejoin"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/wal"
)

// Every query of this node's instance reads files: ~/.pgpass and PG_VERSION before a connection, postmaster.pid,
// pg_control, the configuration. On hung storage (a SAN without a path, a dead NFS server) the read blocks in the kernel,
// where neither a deadline nor Ctrl-C reaches it. So this file abandons each query when its time is up.

// LateAnswer is how long a query may overrun its timeout to return its own error: a killed program may keep its output
// open that long (see command.Run).
const LateAnswer = time.Second

// ErrHangs is wrapped by the error of an abandoned query.
var ErrHangs = errors.New("its storage may hang")

// Hanging tracks the abandoned queries of this command that have not returned yet. While there is one, no other is
// started: it would also use up its timeout, and leave a thread behind. A nil Hanging tracks nothing.
type Hanging struct {
	mu      sync.Mutex
	Waiting int
	why     error

	// BeforeQuestion is called before each query. Tests use it to simulate hung storage.
	BeforeQuestion func()
}

// await counts an abandoned query until back is closed.
func (h *Hanging) await(back <-chan struct{}, why error) {
	if h == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.Waiting++
	h.why = why
	go func() {
		<-back
		h.mu.Lock()
		defer h.mu.Unlock()
		h.Waiting--
	}()
}

// Err returns why no query is started now, or nil if one can be.
func (h *Hanging) Err() error {
	if h == nil {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.Waiting == 0 {
		return nil
	}
	return h.why
}

// Ask runs a query on the instance, for as long as ctx plus LateAnswer allow. If it is abandoned, the error wraps
// ErrHangs.
func Ask[T any](ctx context.Context, i Instance, question func(*pg.Instance) (T, error)) (T, error) {
	return Within(ctx, i.Hanging, i.DataDir, func() (T, error) { return question(i.Instance) })
}

// Within is like ask for any storage. where names that storage in the error.
func Within[T any](ctx context.Context, h *Hanging, where string, question func() (T, error)) (T, error) {
	var nothing T
	if err := h.Err(); err != nil {
		return nothing, err
	}
	began := time.Now()
	back := make(chan struct{})
	answer, err := command.Within(ctx, LateAnswer, func() (T, error) {
		defer close(back)
		if h != nil && h.BeforeQuestion != nil {
			h.BeforeQuestion()
		}
		return question()
	})
	if !errors.Is(err, command.ErrGivenUp) {
		return answer, err
	}
	err = fmt.Errorf("%s: no answer within %s: %w (then the kernel's log says so, and ps shows processes in state D)",
		where, console.Duration(time.Since(began)), ErrHangs)
	h.await(back, err)
	return nothing, err
}

// Look is like ask for a query that takes no context, and needs only a few system calls.
func Look[T any](ctx context.Context, i Instance, question func(*pg.Instance) (T, error)) (T, error) {
	ctx, cancel := command.WithTimeout(ctx, InstanceWait)
	defer cancel()
	return Ask(ctx, i, question)
}

// askWith is like ask for a method that takes a context; askOf is for one that also takes an argument.
func askWith[T any](ctx context.Context, i Instance, question func(*pg.Instance, context.Context) (T, error)) (T, error) {
	return Ask(ctx, i, func(of *pg.Instance) (T, error) { return question(of, ctx) })
}

func askOf[S, T any](ctx context.Context, i Instance, question func(*pg.Instance, context.Context, S) (T, error), subject S) (T, error) {
	return Ask(ctx, i, func(of *pg.Instance) (T, error) { return question(of, ctx, subject) })
}

// The methods below wrap those of the same name in package pg. All queries of the instance must go through them, because
// one without a bound could block forever.

func (i Instance) PostmasterStatus(ctx context.Context) (pg.PostmasterStatus, error) {
	return Look(ctx, i, func(of *pg.Instance) (pg.PostmasterStatus, error) { return of.PostmasterStatus(), nil })
}
func (i Instance) Report(ctx context.Context) (query.Report, error) {
	return askWith(ctx, i, (*pg.Instance).Report)
}
func (i Instance) Control(ctx context.Context) (datadir.ControlData, error) {
	return askWith(ctx, i, (*pg.Instance).Control)
}
func (i Instance) Conninfo(ctx context.Context) (pg.Conninfo, error) {
	return askWith(ctx, i, (*pg.Instance).Conninfo)
}
func (i Instance) Checkup(ctx context.Context) (query.Checkup, error) {
	return askWith(ctx, i, (*pg.Instance).Checkup)
}
func (i Instance) ProgramVersion(ctx context.Context) (int, error) {
	return askWith(ctx, i, (*pg.Instance).ProgramVersion)
}
func (i Instance) RejoinControl(ctx context.Context) (datadir.RejoinControl, error) {
	return askWith(ctx, i, (*pg.Instance).RejoinControl)
}
func (i Instance) RejoinConninfo(ctx context.Context) (pg.Conninfo, error) {
	return Ask(ctx, i, func(of *pg.Instance) (pg.Conninfo, error) { return rejoin.Of(of).Conninfo(ctx) })
}
func (i Instance) DataDirState(ctx context.Context) (rejoin.DataDirState, error) {
	return Ask(ctx, i, func(of *pg.Instance) (rejoin.DataDirState, error) { return rejoin.Of(of).State(ctx) })
}
func (i Instance) Files(ctx context.Context) (rejoin.Files, error) {
	return Ask(ctx, i, func(of *pg.Instance) (rejoin.Files, error) { return rejoin.Of(of).Files(ctx) })
}
func (i Instance) AskPrimary(ctx context.Context) (remote.Upstream, error) {
	return askWith(ctx, i, (*pg.Instance).AskPrimary)
}
func (i Instance) Waits(ctx context.Context) (query.Waits, error) {
	return askWith(ctx, i, (*pg.Instance).Waits)
}

func (i Instance) ReportAt(ctx context.Context, c pg.Conninfo) (query.Report, error) {
	return askOf(ctx, i, (*pg.Instance).ReportAt, c)
}
func (i Instance) CheckupAt(ctx context.Context, c pg.Conninfo) (query.Checkup, error) {
	return askOf(ctx, i, (*pg.Instance).CheckupAt, c)
}
func (i Instance) TryReplication(ctx context.Context, c pg.Conninfo) (string, error) {
	return askOf(ctx, i, (*pg.Instance).TryReplication, c)
}
func (i Instance) AskRewindSource(ctx context.Context, c pg.Conninfo) (remote.RewindSource, error) {
	return askOf(ctx, i, (*pg.Instance).AskRewindSource, c)
}
func (i Instance) AskSize(ctx context.Context, c pg.Conninfo) (uint64, error) {
	return askOf(ctx, i, (*pg.Instance).AskSize, c)
}
func (i Instance) WaitsAt(ctx context.Context, c pg.Conninfo) (query.Waits, error) {
	return askOf(ctx, i, (*pg.Instance).WaitsAt, c)
}

func (i Instance) TryStart(ctx context.Context) (pg.StartTrial, error) {
	return Ask(ctx, i, func(of *pg.Instance) (pg.StartTrial, error) { return of.TryStart(ctx) })
}

func (i Instance) HistoryFiles(ctx context.Context) ([]datadir.HistoryFile, error) {
	return Ask(ctx, i, (*pg.Instance).HistoryFiles)
}
func (i Instance) Processes(ctx context.Context) (pg.Processes, error) {
	return Look(ctx, i, (*pg.Instance).Processes)
}
func (i Instance) Version(ctx context.Context) (int, error) {
	return Look(ctx, i, (*pg.Instance).Version)
}
func (i Instance) RejoinVersion(ctx context.Context) (int, error) {
	return Look(ctx, i, (*pg.Instance).RejoinVersion)
}
func (i Instance) OldData(ctx context.Context) ([]rejoin.Kept, error) {
	return Look(ctx, i, func(of *pg.Instance) ([]rejoin.Kept, error) { return rejoin.Of(of).KeptData() })
}
func (i Instance) Space(ctx context.Context) ([]datadir.Space, error) {
	return Look(ctx, i, (*pg.Instance).Space)
}

func (i Instance) CheckBinaries(ctx context.Context) error {
	_, err := Look(ctx, i, func(of *pg.Instance) (struct{}, error) { return struct{}{}, of.CheckBinaries() })
	return err
}

func (i Instance) AskSource(ctx context.Context, c pg.Conninfo, replayed, end wal.Position) (remote.Source, error) {
	return Ask(ctx, i, func(of *pg.Instance) (remote.Source, error) { return of.AskSource(ctx, c, "", replayed, end) })
}

func (i Instance) Recovery(ctx context.Context) (pg.Recovery, error) {
	return Look(ctx, i, (*pg.Instance).Recovery)
}

func (i Instance) ReplayEnd(ctx context.Context, c datadir.ControlData, from wal.Position) (wal.Position, error) {
	return Ask(ctx, i, func(of *pg.Instance) (wal.Position, error) { return of.ReplayEnd(ctx, c, from) })
}

func (i Instance) CheckpointAt(ctx context.Context, c pg.Conninfo) error {
	_, err := Ask(ctx, i, func(of *pg.Instance) (struct{}, error) { return struct{}{}, of.CheckpointAt(ctx, c) })
	return err
}

func (i Instance) TryBackup(ctx context.Context, c pg.Conninfo) error {
	_, err := Ask(ctx, i, func(of *pg.Instance) (struct{}, error) { return struct{}{}, of.TryBackup(ctx, c) })
	return err
}

func (i Instance) RunBackupTrial(ctx context.Context, t remote.BackupTrial, c pg.Conninfo) error {
	_, err := Ask(ctx, i, func(of *pg.Instance) ([]string, error) { return t.Run(ctx, of.Client, c) })
	return err
}

func (i Instance) StoppedEnd(ctx context.Context, c datadir.RejoinControl) (replayed, end wal.Position) {
	ends, _ := Ask(ctx, i, func(of *pg.Instance) (ends [2]wal.Position, err error) {
		ends[0], ends[1] = of.StoppedEnd(ctx, c)
		return ends, nil
	})
	return ends[0], ends[1]
}

func (i Instance) RejoinSettings(ctx context.Context, names ...string) (map[string]string, error) {
	return Ask(ctx, i, func(of *pg.Instance) (map[string]string, error) { return rejoin.Of(of).Settings(ctx, names...) })
}

func (i Instance) HasRejoinTools(ctx context.Context) error {
	_, err := Look(ctx, i, func(of *pg.Instance) (struct{}, error) { return struct{}{}, rejoin.Of(of).HasTools() })
	return err
}

func (i Instance) LockRejoin() (*rejoin.Rejoin, error) {
	return Look(context.Background(), i, func(of *pg.Instance) (*rejoin.Rejoin, error) { return rejoin.Of(of).Lock() })
}
