package poolpause

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pgbouncer"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/sys/systemd"
	"pgsqlms/internal/text/console"
)

// checkpointBefore bounds the checkpoint that precedes the pause. Clients can still write during it.
const checkpointBefore = 5 * time.Minute

const (
	// keeperWait bounds the start of the process that pauses the pools. No client waits yet.
	keeperWait = 10 * time.Second

	// keeperWork exceeds the time that the process can take for any of its steps.
	keeperWork = TransactionWait + Limit + 2*resumeWait
)

// Process is the command's handle on the process that has paused the pools.
type Process struct {
	input   *os.File // closing it tells the process that the switchover is over
	output  *os.File
	reports *json.Decoder
	over    context.Context // ends when that pipe is closed
	end     func()
	resumed chan []Pool
	forget  func() // removes the note in the CIB
}

// Start has all pools paused before a switchover, or a restart of the primary in place. Without pools there is no
// process. If they are not all paused, it returns an error, and those that it has resumed again.
func Start(
	ctx context.Context, run *procedure.Runner, found survey.Survey, pools []*pgbouncer.Pool, task Task,
) (*Process, []Pool, error) {
	if len(pools) == 0 {
		return nil, nil, nil
	}
	checkpointBeforePause(ctx, run, found, task.From)
	task.Resource, task.InPlace = found.Resource.Name, task.From == task.Target
	for _, p := range pools {
		task.Pools = append(task.Pools, p.Conninfo)
	}
	forget := noteStoredPools(ctx, run, found, task.Pools)
	// Log in now: if the process is killed, the command resumes the pools, and may be unable to log in then. The
	// process reports a failed login.
	withEach(pools, func(p *pgbouncer.Pool) error { return p.Open(ctx) })
	h, err := startKeeper(ctx, run.Call, task)
	if err != nil {
		closePools(pools)
		forget()
		return nil, nil, err
	}
	h.forget = forget
	stop := context.AfterFunc(ctx, h.Release)
	defer stop()
	k := newPoolKeeper(run.Call, task, pools)
	r, err := h.report(keeperWork)
	if err != nil {
		r = poolReport{
			WhyNot: "the process that pauses the pools has ended: " + console.FirstLine(err), Pools: k.resume(),
		}
	}
	if ctx.Err() != nil {
		if r.WhyNot == "" {
			r.Pools = h.awaitResumed(k)
		}
		r.WhyNot = "interrupted"
	}
	if r.WhyNot != "" {
		h.close()
		closePools(pools)
		return nil, h.ended(r.Pools), errors.New(r.WhyNot)
	}
	run.Say("the clients of the pools wait")
	go func() {
		defer func() { run.Call.CleanUpAfterPanic(run.Call.Name, recover()) }()
		resumed := h.awaitResumed(k)
		closePools(k.pools)
		h.resumed <- resumed
	}()
	return h, nil, nil
}

// noteStoredPools has the agents resume the pools if this node is lost. They know only the stored ones.
func noteStoredPools(ctx context.Context, run *procedure.Runner, found survey.Survey, pools []string) (forget func()) {
	if stored, _ := found.CIB.Pools(found.Resource.Name); !slices.Equal(stored, pools) {
		return func() {}
	}
	cluster := survey.NewSurveyor(run.Call.Environ, run.Call.Resource).Cluster
	note := crm.CommandNote{ID: crm.PauseID(found.Resource.Name), Node: found.Node}
	return run.NoteConstraint(ctx, cluster, note)
}

// Wait returns the pools when they are resumed, which their timeouts bound.
func (h *Process) Wait() []Pool { return h.ended(<-h.resumed) }

// ended leaves the note to the agents if a pool may still be paused, so that they try again.
func (h *Process) ended(pools []Pool) []Pool {
	if NotResumed(pools) == nil {
		h.forget()
	}
	return pools
}

// NotResumed returns an error if a pool may still be paused.
func NotResumed(pools []Pool) error {
	for _, p := range pools {
		if p.Error != "" {
			return fmt.Errorf("%s was not resumed", p.Name)
		}
	}
	return nil
}

func closePools(pools []*pgbouncer.Pool) {
	for _, p := range pools {
		p.Close()
	}
}

// awaitResumed waits until the pools are resumed. If the process was killed, it resumes them itself.
func (h *Process) awaitResumed(k *poolKeeper) []Pool {
	r, err := h.report(keeperWork)
	if err == nil {
		return r.Pools
	}
	k.awaitPrimary(h.over)
	return k.resume()
}

// checkpointBeforePause has the primary make a checkpoint, so that the one during the pause has little to write. The
// role of primary_conninfo may not run CHECKPOINT, but on another node it may begin a base backup, which makes one.
func checkpointBeforePause(ctx context.Context, run *procedure.Runner, found survey.Survey, primary string) {
	i := found.Instance
	if i.Instance == nil {
		return
	}
	_, err := survey.Bounded(ctx, checkpointBefore, func(ctx context.Context) (any, error) {
		if primary == found.Node {
			conn, err := survey.Query(ctx, i, (*pg.Instance).Connect)
			if err != nil {
				return nil, err
			}
			defer conn.Close()
			return nil, conn.Checkpoint(ctx)
		}
		conninfo, err := survey.Query(ctx, i, (*pg.Instance).Conninfo)
		if err != nil {
			return nil, err
		}
		return survey.Ask(ctx, i, func(of *pg.Instance) (any, error) {
			return remote.BackupTrial{Stall: checkpointBefore}.Run(ctx, of.Client, conninfo.At(primary))
		})
	})
	if err != nil {
		run.Say("no checkpoint before the pause, which may take longer for that: %s", console.FirstLine(err))
	}
}

// startKeeper starts the process, which pauses the pools at once. With systemd it gets a unit of its own, so that it
// resumes the pools even if this service or session is ended.
func startKeeper(ctx context.Context, c *cli.Call, task Task) (h *Process, err error) {
	program, err := background.Self()
	if err != nil {
		return nil, fmt.Errorf("the pools are not paused: %w", err)
	}
	if systemd.Booted() {
		if h, err = openKeeper(ctx, c, program.InOwnUnit()); err != nil {
			c.Warn(c.Name, "systemd gives the process that resumes the pools no unit of its own (%s): if it ends "+
				"this session or service meanwhile, the pools stay paused",
				console.FirstLine(err))
		}
	}
	if h == nil {
		h, err = openKeeper(ctx, c, program)
	}
	if err == nil {
		if err = json.NewEncoder(h.input).Encode(task); err != nil {
			h.close()
		}
	}
	if err != nil {
		return nil, fmt.Errorf("the pools are not paused: %w", err)
	}
	return h, nil
}

// openKeeper starts the process, and returns when it waits for its task. One that starts too late finds its pipes
// closed, and does nothing.
func openKeeper(ctx context.Context, c *cli.Call, program background.Program) (*Process, error) {
	stdin, input, inErr := os.Pipe()
	output, stdout, outErr := os.Pipe()
	defer func() { _, _ = stdin.Close(), stdout.Close() }()
	h := &Process{input: input, output: output, reports: json.NewDecoder(output), resumed: make(chan []Pool, 1)}
	h.over, h.end = context.WithCancel(context.WithoutCancel(ctx))
	err := errors.Join(inErr, outErr)
	if err == nil {
		terminal, _ := c.Stderr.(*os.File)
		dir, _ := os.Getwd() // relative paths in --pool begin there
		err = program.Start(ctx, background.KeepPools, runner.Cmd{
			Inherited: c.Environ, Env: []string{"HOME=" + runner.Variable(c.Environ, "HOME")},
			Dir: dir, Stdin: stdin, Stdout: stdout, Stderr: terminal,
		})
		_ = stdout.Close() // so that its exit is seen as end of file
	}
	if err == nil {
		_, err = h.report(keeperWait)
	}
	if err != nil {
		h.close()
		return nil, fmt.Errorf("%s: %w", program, err)
	}
	return h, nil
}

// report waits for the next report of the process.
func (h *Process) report(bound time.Duration) (r poolReport, err error) {
	if err = h.output.SetReadDeadline(time.Now().Add(bound)); err == nil {
		err = h.reports.Decode(&r)
	}
	return r, err
}

// Release tells the process that the switchover is over.
func (h *Process) Release() {
	h.end()
	_ = h.input.Close()
}

func (h *Process) close() {
	h.Release()
	_ = h.output.Close()
}
