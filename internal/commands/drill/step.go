package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/poolpause"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// Step is one thing that is done to the primary.
type Step struct {
	Kind Kind `json:"step"` // `crash`, `switchover`, `reset`
	// the primary before the step; absent in a plan if that is not known
	From string `json:"from,omitempty"`
	Node string `json:"node"` // the target of a switchover; otherwise the primary
}

func (s Step) title() string {
	switch s.Kind {
	case Crash:
		return "crash of PostgreSQL on " + s.Node
	case Reset:
		return "reset of " + s.Node
	case Switchover:
	}
	return "switchover to " + s.Node
}

// Result is what has come of a step. A figure is null if it could not be measured.
type Result struct {
	Step
	Began   time.Time `json:"began"`
	Passed  bool      `json:"passed"`
	Reason  string    `json:"reason,omitempty"`  // why it has not passed
	Note    string    `json:"note,omitempty"`    // what the step could not prove
	Primary string    `json:"primary,omitempty"` // the primary after the step
	// after a reset by a watchdog, what the failover has waited for: `lease`, `watchdog`; absent if that is not known
	WaitedFor string `json:"waited_for,omitempty"`
	// the longest time in which the test client had no row acknowledged; for a switchover before that client has
	// started, the downtime that pgsqlms switchover measures
	GapSeconds *float64 `json:"write_gap_seconds"`
	// the same for the last of five connections with a driver's default settings; null if one hangs
	DefaultGapSeconds *float64 `json:"default_connections_gap_seconds"`
	Rows              *int     `json:"acknowledged_rows"` // rows acknowledged since the previous step
	LostRows          *int     `json:"lost_rows"`         // acknowledged, and missing afterwards
	// from the step's beginning until all nodes stream
	StreamSeconds *float64 `json:"streaming_after_seconds"`
}

// interrupted is the reason of a step that Ctrl-C has ended.
const interrupted = "interrupted"

// play plays one step on a cluster that is ready, and measures it.
func (r *driller) play(ctx context.Context, d *diagnosis.Diagnosis, step Step) Result {
	crowd, err := r.startCrowd(ctx, d, step)
	defer crowd.Stop()
	result := Result{Step: step, Began: r.Call.Now(), Primary: d.Primary}
	if err == nil {
		err = r.strike(ctx, d, &result)
	}
	if err == nil && len(crowd) > 0 {
		err = r.judgeCrowd(ctx, d, crowd, &result)
	}
	switch {
	case ctx.Err() != nil:
		result.Reason = interrupted
	case err == nil && step.Kind == Switchover && result.Primary != step.Node:
		result.Reason = "the primary has moved on to " + result.Primary
	case err != nil:
		result.Reason = strings.ReplaceAll(err.Error(), "\n", "; ")
	default:
		result.Passed = true
	}
	r.Say("%s", result.summary())
	return result
}

// strike does what a step says, waits for the recovery, and counts the rows.
func (r *driller) strike(ctx context.Context, d *diagnosis.Diagnosis, result *Result) (err error) {
	bounded, cancel := context.WithTimeout(ctx, r.o.wait)
	defer cancel()
	result.Primary = ""
	switch result.Kind {
	case Crash:
		err = r.crash(bounded, d)
	case Switchover:
		result.GapSeconds, err = r.switchOver(bounded, result.Step)
	case Reset:
		err = r.reset(bounded, d, result)
	}
	if err == nil || errors.Is(err, errFallback) || errors.Is(err, errUnconfirmed) {
		err = errors.Join(err, r.awaitRecovery(bounded, result))
	} else if after, unknown := look(ctx, r.Call, r.s); unknown == nil {
		result.Primary = after.Primary
	}
	if r.client != nil && ctx.Err() == nil {
		err = errors.Join(err, r.countRows(ctx, result))
	}
	return err
}

// crash kills the primary's processes, which are on this node.
func (r *driller) crash(ctx context.Context, d *diagnosis.Diagnosis) error {
	r.Say("kills PostgreSQL with SIGKILL")
	r.cleanups = cleanupsOfACrash
	_, err := survey.Ask(ctx, d.Instance, func(i *pg.Instance) (pg.Processes, error) {
		running, err := i.Processes()
		if err == nil && !running.Running() {
			err = errors.New("no process of PostgreSQL was found")
		}
		if err != nil {
			return running, err
		}
		return running, i.KillAll(running)
	})
	return err
}

// switchOver runs a switchover with all its checks, and returns the write gap by its own measurement.
func (r *driller) switchOver(ctx context.Context, step Step) (*float64, error) {
	found, plan, err := switchover.SurveyAndPlan(ctx, r.Call, r.s, step.Node, r.o.pools, r.idleWait())
	if err != nil {
		return nil, err
	}
	if plan.Refused || plan.Done {
		return nil, errors.New("the switchover was refused: " +
			cmp.Or(plan.Checks.FirstError(), step.Node+" has become the primary meanwhile"))
	}
	var v switchover.View
	err = r.toItsEnd(ctx, "the "+step.title(), func(ctx context.Context) (err error) {
		v, err = switchover.RunAsStep(ctx, &r.Runner, drillName, r.s, found, plan)
		return err
	})
	if err == nil && v.Outcome != procedure.OutcomeDone {
		err = fmt.Errorf("the switchover's outcome is %q: %s", v.Outcome, v.Reason)
	}
	return v.CommitGapSeconds, cmp.Or(err, poolpause.NotResumed(v.Pools))
}

// toItsEnd makes a request that Ctrl-C does not cut short. A switchover that is taken back costs the clients as much,
// and a fencing cannot be taken back.
func (r *driller) toItsEnd(ctx context.Context, what string, request func(context.Context) error) error {
	r.request.Store(new("waits for the end of " + what))
	defer r.request.Store(nil)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.o.wait)
	defer cancel()
	return request(ctx)
}

// awaitRecovery waits until a row is acknowledged and all nodes stream, and tells each change of a node on the way.
func (r *driller) awaitRecovery(ctx context.Context, result *Result) error {
	told, since := map[string]string{}, r.Call.Now()
	writes := r.client == nil
	missing, fatal := r.Poll(ctx, func(ctx context.Context) (missing, fatal error) {
		if !writes {
			if writes = r.client.HasAckAfter(since); writes && result.Kind != Switchover {
				r.Say("the client writes again")
			}
		}
		found, err := r.s.Look(ctx, r.Call.Now())
		if err = cmp.Or(err, found.StateErr, ctx.Err()); err != nil {
			return err, nil
		}
		d := diagnosis.Of(found)
		result.Primary = d.Primary
		if missing, fatal = r.followNodes(d, told); !writes && fatal == nil {
			return errors.New("no row was acknowledged: " + r.client.LastAnswer()), nil
		}
		if missing != nil && fatal == nil && d.Primary != d.Node { // migration-threshold may keep this node stopped
			fatal = r.clearCrash(ctx, d)
		}
		if missing == nil && fatal == nil {
			result.StreamSeconds = new(r.Call.Now().Sub(result.Began).Seconds())
		}
		return missing, fatal
	})
	if missing != nil {
		return fmt.Errorf("the cluster has not recovered within %s: %s",
			console.Duration(r.o.wait), describe(told, missing))
	}
	return fatal
}

// describe returns what is missing. If the last survey was cut short, that is known only from the ones before.
func describe(told map[string]string, missing error) string {
	if !errors.Is(missing, context.DeadlineExceeded) && !errors.Is(missing, context.Canceled) {
		return missing.Error()
	}
	var states []string
	for node, state := range told {
		states = append(states, node+": "+state)
	}
	slices.Sort(states)
	return strings.Join(states, ", ")
}

// followNodes tells how the nodes have changed, and returns which one does not stream yet. That is fatal if the node
// needs an administrator.
func (r *driller) followNodes(d *diagnosis.Diagnosis, told map[string]string) (missing, fatal error) {
	if d.PromotedNode() == "" {
		missing = errors.New("no node is promoted")
	}
	for _, n := range d.Nodes {
		if n.Description.OnlyVotes || d.KeptOffBy(n.Name) != "" {
			continue
		}
		state := strings.TrimPrefix(string(n.Role)+", "+string(n.State), ", ")
		settled := n.Follows() || n.Name == d.Primary && n.State == diagnosis.StateRunning
		if state != told[n.Name] && (told[n.Name] != "" || !settled) {
			r.Say("%s: %s", n.Name, state)
		}
		if told[n.Name] = state; !settled {
			missing = errors.New(n.Name + ": " + state)
		}
	}
	repairs := survey.Parameters(d.Resource).Repair != metadata.RepairOff
	for _, one := range d.Select(func(one diagnosis.Case) bool {
		givenUp := !repairs || d.StatusOf(one.About).Code == nodereport.RepairGivenUp
		return one.Code == diagnosis.CommitsAtRisk || one.Code == diagnosis.Diverged && givenUp
	}) {
		fatal = errors.New(one.Sentence())
	}
	return missing, fatal
}

// countRows fills in the write gap, and compares the acknowledged rows with the table.
func (r *driller) countRows(ctx context.Context, result *Result) error {
	history := r.client.History()
	gap := writer.WriteGap(history, history.At(result.Began))
	if result.GapSeconds = nil; gap.Open && gap.Length() > deadAfter {
		return fmt.Errorf("no row was acknowledged for %s", console.Duration(gap.Length()))
	}
	result.GapSeconds = new(gap.Length().Seconds())
	var stored map[int64]struct{}
	if unread, _ := r.Await(ctx, slowestAnswer, func(ctx context.Context) (missing, _ error) {
		stored, missing = writer.Stored(ctx, r.config, 0)
		return missing, nil
	}); unread != nil {
		return fmt.Errorf("the rows could not be counted: %w", unread)
	}
	verdict := writer.Judge(history, stored)
	rows, lost := r.v.totals()
	result.Rows, result.LostRows = new(verdict.Acknowledged-rows), new(len(verdict.Lost)-lost)
	if *result.LostRows > 0 {
		return fmt.Errorf("%s lost", console.Plural(*result.LostRows, "acknowledged row"))
	}
	return nil
}
