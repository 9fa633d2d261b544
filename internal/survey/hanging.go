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
	"pgsqlms/internal/pg/rejoin"
	"pgsqlms/internal/wal"
)

// Whatever is asked of this node's instance reads files: ~/.pgpass and PG_VERSION before
// a connection, postmaster.pid, pg_control, the configuration. On storage that hangs (a
// SAN without a path, a dead NFS server) the kernel keeps who reads them, and no deadline
// and no Ctrl-C gets there. So every question is given up here when its time is over.

// LateAnswer is what a question may take beyond its bound to come back with an answer of
// its own: a program that was killed may leave its output open for as long (see
// command.Run).
const LateAnswer = time.Second

// ErrHangs is the mark of what was given up.
var ErrHangs = errors.New("its storage may hang")

// Hanging knows of the questions that this command has given up and that have not come back
// yet. Until then no other one is asked: it would take its whole time as well, and leave
// a thread behind. nil knows of none.
type Hanging struct {
	mu      sync.Mutex
	Waiting int
	why     error

	// BeforeQuestion is called before each question, by the tests of storage that hangs.
	BeforeQuestion func()
}

// await notes one, until it is back.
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

// Err is why nothing is asked now; nil if it can be.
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

// ask asks the instance something, as long as ctx and lateAnswer allow. An error that
// wraps ErrHangs says that it was given up.
func ask[T any](ctx context.Context, i Instance, question func(*pg.Instance) (T, error)) (T, error) {
	return within(ctx, i.Hanging, i.DataDir, func() (T, error) { return question(i.Instance) })
}

// within is ask for a question to whatever storage. where names that.
func within[T any](ctx context.Context, h *Hanging, where string, question func() (T, error)) (T, error) {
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

// look is ask for what knows no ctx. It takes a few system calls.
func look[T any](ctx context.Context, i Instance, question func(*pg.Instance) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, InstanceWait)
	defer cancel()
	return ask(ctx, i, question)
}

// askWith is ask for what knows ctx, and askOf for what also has a subject.
func askWith[T any](ctx context.Context, i Instance, question func(*pg.Instance, context.Context) (T, error)) (T, error) {
	return ask(ctx, i, func(of *pg.Instance) (T, error) { return question(of, ctx) })
}

func askOf[S, T any](ctx context.Context, i Instance, question func(*pg.Instance, context.Context, S) (T, error), subject S) (T, error) {
	return ask(ctx, i, func(of *pg.Instance) (T, error) { return question(of, ctx, subject) })
}

// The questions, by the names that they have in package pg. Whoever asks the instance asks here: without the
// bound a question could take for ever.

func (i Instance) PostmasterStatus(ctx context.Context) (pg.PostmasterStatus, error) {
	return look(ctx, i, func(of *pg.Instance) (pg.PostmasterStatus, error) { return of.PostmasterStatus(), nil })
}
func (i Instance) Report(ctx context.Context) (pg.Report, error) {
	return askWith(ctx, i, (*pg.Instance).Report)
}
func (i Instance) Control(ctx context.Context) (pg.ControlData, error) {
	return askWith(ctx, i, (*pg.Instance).Control)
}
func (i Instance) Conninfo(ctx context.Context) (pg.Conninfo, error) {
	return askWith(ctx, i, (*pg.Instance).Conninfo)
}
func (i Instance) Checkup(ctx context.Context) (pg.Checkup, error) {
	return askWith(ctx, i, (*pg.Instance).Checkup)
}
func (i Instance) ProgramVersion(ctx context.Context) (int, error) {
	return askWith(ctx, i, (*pg.Instance).ProgramVersion)
}
func (i Instance) RejoinControl(ctx context.Context) (pg.RejoinControl, error) {
	return askWith(ctx, i, (*pg.Instance).RejoinControl)
}
func (i Instance) RejoinConninfo(ctx context.Context) (pg.Conninfo, error) {
	return ask(ctx, i, func(of *pg.Instance) (pg.Conninfo, error) { return rejoin.Of(of).Conninfo(ctx) })
}
func (i Instance) DataDirState(ctx context.Context) (rejoin.DataDirState, error) {
	return ask(ctx, i, func(of *pg.Instance) (rejoin.DataDirState, error) { return rejoin.Of(of).State(ctx) })
}
func (i Instance) AskPrimary(ctx context.Context) (pg.Upstream, error) {
	return askWith(ctx, i, (*pg.Instance).AskPrimary)
}
func (i Instance) Waits(ctx context.Context) (pg.Waits, error) {
	return askWith(ctx, i, (*pg.Instance).Waits)
}

func (i Instance) ReportAt(ctx context.Context, c pg.Conninfo) (pg.Report, error) {
	return askOf(ctx, i, (*pg.Instance).ReportAt, c)
}
func (i Instance) CheckupAt(ctx context.Context, c pg.Conninfo) (pg.Checkup, error) {
	return askOf(ctx, i, (*pg.Instance).CheckupAt, c)
}
func (i Instance) TryReplication(ctx context.Context, c pg.Conninfo) (string, error) {
	return askOf(ctx, i, (*pg.Instance).TryReplication, c)
}
func (i Instance) AskRewindSource(ctx context.Context, c pg.Conninfo) (pg.RewindSource, error) {
	return askOf(ctx, i, (*pg.Instance).AskRewindSource, c)
}
func (i Instance) AskSize(ctx context.Context, c pg.Conninfo) (uint64, error) {
	return askOf(ctx, i, (*pg.Instance).AskSize, c)
}
func (i Instance) WaitsAt(ctx context.Context, c pg.Conninfo) (pg.Waits, error) {
	return askOf(ctx, i, (*pg.Instance).WaitsAt, c)
}

func (i Instance) TryStart(ctx context.Context) (pg.StartTrial, error) {
	return ask(ctx, i, func(of *pg.Instance) (pg.StartTrial, error) { return of.TryStart(ctx) })
}

func (i Instance) HistoryFiles(ctx context.Context) ([]pg.HistoryFile, error) {
	return ask(ctx, i, (*pg.Instance).HistoryFiles)
}
func (i Instance) Processes(ctx context.Context) (pg.Processes, error) {
	return look(ctx, i, (*pg.Instance).Processes)
}
func (i Instance) Version(ctx context.Context) (int, error) {
	return look(ctx, i, (*pg.Instance).Version)
}
func (i Instance) RejoinVersion(ctx context.Context) (int, error) {
	return look(ctx, i, (*pg.Instance).RejoinVersion)
}
func (i Instance) OldData(ctx context.Context) ([]string, error) {
	return look(ctx, i, func(of *pg.Instance) ([]string, error) { return rejoin.Of(of).OldData() })
}
func (i Instance) Space(ctx context.Context) ([]pg.Space, error) {
	return look(ctx, i, (*pg.Instance).Space)
}

func (i Instance) CheckBinaries(ctx context.Context) error {
	_, err := look(ctx, i, func(of *pg.Instance) (struct{}, error) { return struct{}{}, of.CheckBinaries() })
	return err
}

func (i Instance) AskSource(ctx context.Context, c pg.Conninfo, replayed, end wal.Position) (pg.Source, error) {
	return ask(ctx, i, func(of *pg.Instance) (pg.Source, error) { return of.AskSource(ctx, c, replayed, end) })
}

func (i Instance) CheckpointAt(ctx context.Context, c pg.Conninfo) error {
	_, err := ask(ctx, i, func(of *pg.Instance) (struct{}, error) { return struct{}{}, of.CheckpointAt(ctx, c) })
	return err
}

func (i Instance) TryBackup(ctx context.Context, c pg.Conninfo) error {
	_, err := ask(ctx, i, func(of *pg.Instance) (struct{}, error) { return struct{}{}, of.TryBackup(ctx, c) })
	return err
}

func (i Instance) StoppedEnd(ctx context.Context, c pg.RejoinControl) (replayed, end wal.Position) {
	ends, _ := ask(ctx, i, func(of *pg.Instance) (ends [2]wal.Position, err error) {
		ends[0], ends[1] = of.StoppedEnd(ctx, c)
		return ends, nil
	})
	return ends[0], ends[1]
}

func (i Instance) RejoinSettings(ctx context.Context, names ...string) (map[string]string, error) {
	return ask(ctx, i, func(of *pg.Instance) (map[string]string, error) { return rejoin.Of(of).Settings(ctx, names...) })
}

func (i Instance) HasRejoinTools(ctx context.Context) error {
	_, err := look(ctx, i, func(of *pg.Instance) (struct{}, error) { return struct{}{}, rejoin.Of(of).HasTools() })
	return err
}

func (i Instance) LockRejoin() (*rejoin.Rejoin, error) {
	return look(context.Background(), i, func(of *pg.Instance) (*rejoin.Rejoin, error) { return rejoin.Of(of).Lock() })
}
