package poolpause

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pgbouncer"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
)

// A separate process pauses and resumes the pools. It has its own session and, with systemd, its own unit, so it
// resumes them however the switchover ends. It reads its task from a pipe, whose end of file means that the switchover
// is over or was killed.

// ProcessName is the internal command of that process.
const ProcessName = string(background.KeepPools)

const (
	// TransactionWait bounds the wait for running transactions. New ones wait meanwhile.
	TransactionWait = 10 * time.Second

	// Limit bounds the pause. PgBouncer closes waiting connections: new ones after a minute (client_login_timeout),
	// others after two (query_wait_timeout).
	Limit = 50 * time.Second

	// resumeWait bounds the retries to resume a PgBouncer that does not answer.
	resumeWait = time.Minute

	// pausedPollInterval is the time between two queries of Pacemaker while the pools are paused.
	pausedPollInterval = 100 * time.Millisecond
)

// Task is the input of the process.
type Task struct {
	Pools     []string `json:"pools"` // connection strings
	Resource  string   `json:"resource"`
	From      string   `json:"-"` // the primary
	Target    string   `json:"target"`
	Followers []string `json:"followers"`
	InPlace   bool     `json:"in_place"` // the target is the primary, and is restarted
}

// poolReport is the output of the process. It sends one when it is ready for its task, one when the pools are paused or
// cannot be, and one when they are resumed.
type poolReport struct {
	WhyNot string `json:"why_not,omitempty"` // why the pools were not paused
	Pools  []Pool `json:"pools"`
}

// Pool is a pool that was paused.
type Pool struct {
	Name    string  `json:"name"`
	Seconds float64 `json:"seconds"`         // the longest time for which this pool's clients were held
	Error   string  `json:"error,omitempty"` // why it may still be paused
	ToDo    string  `json:"to_do,omitempty"`
}

func Command() cli.Command {
	return cli.Command{
		Name:    ProcessName,
		Purpose: "holds the clients of PgBouncer during a switchover, which runs it",
		Formats: []cli.Output{},
		Setup:   func(*pflag.FlagSet) cli.Action { return keepPools },
	}
}

func keepPools(ctx context.Context, c *cli.Call) (cli.ExitCode, error) {
	stop := procedure.IgnorePipeAndSuspend()
	defer stop()
	say := json.NewEncoder(c.Stdout)
	if say.Encode(poolReport{}) != nil { // the command is gone
		return cli.ExitWell, nil
	}
	input := bufio.NewReader(c.Stdin)
	var task Task
	line, err := input.ReadBytes('\n')
	if err = errors.Join(err, json.Unmarshal(line, &task)); err != nil {
		return cli.ExitUsage, cli.Usagef("it is run by pgsqlms switchover --pool: %w", err)
	}
	pools, err := Parse(task.Pools, c.Environ)
	if err != nil {
		return cli.ExitUsage, err
	}
	k := newPoolKeeper(c, task, pools)
	left, leave := context.WithCancel(ctx)
	go func() {
		_, _ = io.Copy(io.Discard, input)
		leave()
	}()
	if err := k.pause(left); err != nil {
		return cli.ExitWrong, say.Encode(poolReport{WhyNot: err.Error(), Pools: k.resume()})
	}
	_ = say.Encode(poolReport{}) // this fails only if the command is gone
	k.awaitPrimary(left)
	resumed := k.resume()
	if say.Encode(poolReport{Pools: resumed}) != nil {
		for _, one := range resumed {
			c.Warn("switchover", "was killed; %s", strings.TrimSuffix(one.sentence()+"; to do: "+one.ToDo, "; to do: "))
		}
	}
	return cli.ExitWell, nil
}

func (p Pool) sentence() string {
	if p.Error != "" {
		return fmt.Sprintf("%s may still be paused: %s", p.Name, p.Error)
	}
	return fmt.Sprintf("%s held its clients for at most %.1f s", p.Name, p.Seconds)
}

// PoolsText writes how long each pool was paused, or why it may still be.
func PoolsText(e *console.Ending, pools []Pool) {
	for _, one := range pools {
		e.Line("%s", one.sentence())
		e.ToDo(one.ToDo)
	}
}

// poolKeeper pauses and resumes a set of pools.
type poolKeeper struct {
	Task
	pools []*pgbouncer.Pool
	crm   *crm.Cluster
	now   func() time.Time
	began time.Time // when the pause was requested
}

func newPoolKeeper(c *cli.Call, task Task, pools []*pgbouncer.Pool) *poolKeeper {
	return &poolKeeper{
		Task: task, pools: pools, crm: survey.NewSurveyor(c.Environ, c.Resource).Cluster, now: c.Now, began: c.Now(),
	}
}

// pause pauses all pools, and returns when they are paused or one has failed. It drops those from k that need no
// RESUME.
func (k *poolKeeper) pause(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, TransactionWait, errPauseWait)
	defer cancel()
	k.began = k.now()
	for n, err := range withEach(k.pools, func(p *pgbouncer.Pool) error { return p.Open(ctx) }) {
		if err != nil {
			p := k.pools[n]
			k.pools = nil
			return k.explain(ctx, p, err)
		}
	}
	why := withEach(k.pools, func(p *pgbouncer.Pool) error {
		err := p.Pause(ctx)
		if err != nil {
			cancel() // the others need not wait
		}
		return err
	})
	var first error
	var ours []*pgbouncer.Pool
	for n, p := range k.pools {
		untouched := errors.Is(why[n], pgbouncer.ErrUntouched)
		if !untouched {
			ours = append(ours, p)
		}
		if untouched || why[n] != nil && first == nil {
			first = k.explain(ctx, p, why[n])
		}
	}
	k.pools = ours
	return first
}

// withEach calls do for all pools concurrently, and returns the error of each.
func withEach(pools []*pgbouncer.Pool, do func(*pgbouncer.Pool) error) []error {
	errs := make([]error, len(pools))
	var all sync.WaitGroup
	for n, p := range pools {
		all.Go(func() { errs[n] = do(p) })
	}
	all.Wait()
	return errs
}

var errPauseWait = errors.New("the time is over")

// explain returns an error that says why a pool was not paused, and what to do.
func (k *poolKeeper) explain(ctx context.Context, p *pgbouncer.Pool, why error) error {
	if errors.Is(why, pgbouncer.ErrUntouched) || !errors.Is(context.Cause(ctx), errPauseWait) {
		found, expected, todo := poolTrouble(p, why)
		return fmt.Errorf("%s, expected %s; to do: %s", found, expected, todo)
	}
	held := "a connection"
	if n, mode := p.InUse(context.WithoutCancel(ctx)); n > 0 {
		held = fmt.Sprintf("%s in pool_mode %s", console.Plural(n, "connection"), mode)
	}
	return fmt.Errorf("%s was not paused within %s: its clients hold %s, expected pool_mode transaction and short "+
		"transactions; to do: %s",
		p, console.Duration(TransactionWait), held, p.ByHand("SHOW CLIENTS"))
}

// poolTrouble describes why a pool cannot be paused.
func poolTrouble(p *pgbouncer.Pool, why error) (found, expected, todo string) {
	found = fmt.Sprintf("%s: %s", p, console.FirstLine(why))
	canPause := "a PgBouncer that the user " + p.User() + " can pause"
	switch {
	case errors.Is(why, pgbouncer.ErrPaused):
		return fmt.Sprintf("%s is paused already", p), "one that serves its clients", p.ResumeByHand()
	case errors.Is(why, errMoves):
		return found, "the address of the node on which it runs", "name the pool by that node's own address"
	case errors.Is(why, pgbouncer.ErrSharedPort):
		return found, "the address of one process", eachSocket
	case errors.Is(why, pgbouncer.ErrBalanced):
		return found, "the address of one process",
			"name each PgBouncer, by its own address and not a load balancer's"
	case errors.Is(why, pgbouncer.ErrNoDatabase):
		return found, `a name in its section [databases], or one that clients use by the entry "*"`,
			"correct dbname, or leave it out to pause all databases; they are listed by " + p.ByHand("SHOW DATABASES")
	case errors.Is(why, pgbouncer.ErrNoAdmin):
		return found, canPause,
			fmt.Sprintf("add %s to admin_users in pgbouncer.ini, or name another user", p.User())
	case errors.Is(why, pgbouncer.ErrNoLogin):
		return found, "a login; one that auth_query checks waits while PgBouncer is paused",
			"if it is paused, " + p.ResumeAtSocket()
	}
	return found, canPause, "check that PgBouncer runs at that host and port, that the user is in its " +
		"admin_users, and that root's ~/.pgpass has the password; this must work: " + p.ByHand("SHOW DATABASES")
}

// eachSocket is the advice for processes that share a port.
const eachSocket = "name each process with --pool, and its unix_socket_dir as host"

// awaitPrimary waits until clients can write again, or Limit is over. After the switchover has ended, any primary
// will do.
func (k *poolKeeper) awaitPrimary(left context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(left), Limit-k.now().Sub(k.began))
	defer cancel()
	if k.InPlace { // Pacemaker sees nothing of such a restart, so only the command knows when it is over
		select {
		case <-left.Done():
		case <-ctx.Done():
		}
	}
	var quiet time.Time // since when a node other than the target has been the primary, with no pending action
	for ctx.Err() == nil {
		state, err := survey.Bounded(ctx, survey.ToolWait, k.crm.State)
		primary := ""
		if err == nil {
			primary = k.writable(state)
		}
		switch {
		case primary == k.Target && primary != "":
			return
		case primary == "" || left.Err() == nil:
			quiet = time.Time{}
		case quiet.IsZero():
			quiet = k.now()
		case k.now().Sub(quiet) >= procedure.QuietWait:
			return
		}
		_ = runner.Pause(ctx, pausedPollInterval)
	}
}

// writable returns the node on which clients can write: the only primary, if all colocated resources run there.
func (k *poolKeeper) writable(s crm.State) string {
	primaries := s.Primaries(k.Resource)
	if len(primaries) != 1 {
		return ""
	}
	if len(s.UnderWay(k.Resource)) > 0 || len(procedure.NotStarted(s, primaries[0], k.Followers...)) > 0 {
		return ""
	}
	return primaries[0]
}

// resume resumes all pools, and returns how long each was paused.
func (k *poolKeeper) resume() []Pool {
	ctx, cancel := context.WithTimeout(context.Background(), resumeWait)
	defer cancel()
	done := make([]Pool, len(k.pools))
	var all sync.WaitGroup
	for n, p := range k.pools {
		all.Go(func() {
			one := Pool{Name: p.String()}
			if err := p.Resume(ctx); err != nil {
				one.Error, one.ToDo = console.FirstLine(err), p.ResumeByHand()
			}
			one.Seconds = k.now().Sub(k.began).Seconds()
			done[n] = one
		})
	}
	all.Wait()
	return done
}
