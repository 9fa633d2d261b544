package drill

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"pgsqlms/internal/commands/config"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// driller is the procedure of pgsqlms drill.
type driller struct {
	procedure.Runner
	s survey.Surveyor
	o options
	v View

	pacemakerLog string // its path

	config writer.Config
	client *writer.Writer // nil until the login exists

	request atomic.Pointer[string] // what an interrupted drill has to finish first; nil for nothing

	cleanups int // how often the drill may still clear the failure that its crash has caused
}

var _ procedure.Lossy = (*driller)(nil)

// idleWait returns the wait for Pacemaker's pending actions. A dry run has none.
func (r *driller) idleWait() *procedure.IdleWait {
	if r.o.DryRun {
		return nil
	}
	return &procedure.IdleWait{Cluster: r.s.Cluster, AllResources: true, Say: r.Call.Say}
}

func (r *driller) Plan(ctx context.Context) (procedure.Outcome, error) {
	f, err := r.gather(ctx)
	if err := procedure.SurveyError(ctx, err); err != nil {
		return procedure.Proceed, err
	}
	r.v = View{
		Taken: f.Taken, Resource: f.Resource.Clone, AskedOn: f.Node, Plan: planOf(f, r.o), DryRun: r.o.DryRun,
		Setup: setupOf(f.Diagnosis, r.Call.Version), Steps: []Result{}, cleanup: r.o.cleanup,
	}
	return procedure.OutcomeOfPlan(r.v.Refused, r.o.cleanup && len(r.v.Left) == 0), nil
}

func (r *driller) View() procedure.View { return &r.v }

func (r *driller) Loss() string { return r.v.loss }

func (r *driller) Refuse(check diagnosis.Finding, reason string) {
	r.v.Checks, r.v.Refused, r.v.Reason = append(r.v.Checks, check), true, reason
}

// Agree keeps the steps that were confirmed, even if another standby has the best score by now.
func (r *driller) Agree() procedure.Difference {
	agreed := r.v
	return func(procedure.Outcome) string {
		now, before := r.v.switchover, agreed.switchover
		now.From, now.Checks, before.From = r.v.From, r.v.Checks, agreed.From
		r.v = agreed
		return now.ChangedFrom(before)
	}
}

func (r *driller) Execute(ctx context.Context) (cli.ExitCode, error) {
	unlock, err := r.lock(ctx)
	defer unlock()
	if ctx.Err() != nil {
		return procedure.End(r.Call, &r.v, procedure.OutcomeInterrupted)
	}
	if err != nil {
		r.v.Refused, r.v.Reason = true, err.Error()
		return procedure.End(r.Call, &r.v, procedure.OutcomeRefused)
	}
	stop := r.Begin()
	defer stop()
	r.v.Taken = r.Began
	stopAnswering := r.answerInterrupt(ctx)
	r.conclude(ctx, r.playAll(ctx))
	stopAnswering()
	unsaved := r.saveReport()
	code, err := procedure.End(r.Call, &r.v, r.v.Outcome)
	if unsaved != nil {
		return max(code, cli.ExitUnknown), fmt.Errorf("the report was not saved: %w", unsaved)
	}
	if code == cli.ExitWell && r.v.doubt() != "" {
		code = cli.ExitUnknown
	}
	return code, err
}

// answerInterrupt says what is left to do as soon as ctx ends, which may be minutes before the drill does. It uses the
// standard error, which JSON output has too.
func (r *driller) answerInterrupt(ctx context.Context) (stop func()) {
	said := make(chan struct{})
	cancel := context.AfterFunc(ctx, func() {
		defer close(said)
		left := "removes its role, its schema and its rule"
		if request := r.request.Load(); request != nil {
			left = *request + ", and then " + left
		}
		r.Call.Warn(drillName, "interrupted: the drill begins no further step, but %s; Ctrl-C again ends it at once",
			left)
	})
	return func() {
		if !cancel() {
			<-said
		}
	}
}

// saveReport writes the report, if one is asked for. The file is created only now, so that a killed drill leaves none.
func (r *driller) saveReport() error {
	if r.o.report == "" {
		return nil
	}
	f, err := os.OpenFile(r.o.report, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString(r.v.markdown())
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		r.v.Report = r.o.report
	}
	return err
}

// playAll plays the steps, up to the first that fails.
func (r *driller) playAll(ctx context.Context) error {
	if len(r.v.Left) > 0 {
		if err := r.removeAll(ctx); err != nil {
			return err
		}
		r.Say("removed %s", console.And(r.v.Left))
	}
	if r.o.cleanup {
		return nil
	}
	if _, err := r.awaitReadiness(ctx); err != nil {
		return err
	}
	if err := config.AddRule(ctx, r.Call, r.s, diagnosis.DrillRule); err != nil {
		return fmt.Errorf("the rule for %s was not added to pg_hba.conf: %w", role, err)
	}
	for n, step := range r.v.Planned {
		if err := r.playIfNeeded(ctx, step); err != nil {
			return err
		}
		if r.v.hasFailedStep() {
			return r.switchBack(ctx, r.v.Planned[n+1:])
		}
	}
	return nil
}

// switchBack plays the last of the steps that remain after a failure: that is the way back. A cluster that is not well
// soon needs an administrator.
func (r *driller) switchBack(ctx context.Context, remaining []Step) error {
	if len(remaining) == 0 || r.v.Steps[len(r.v.Steps)-1].Primary == r.v.From {
		return nil
	}
	soon, cancel := context.WithTimeout(ctx, removalWait)
	defer cancel()
	if _, err := r.awaitReadiness(soon); err != nil {
		return errors.New("the drill has not switched back, because the cluster is not well")
	}
	return r.playIfNeeded(ctx, Step{Kind: Switchover, Node: remaining[len(remaining)-1].Node})
}

// playIfNeeded plays a step of the plan, once the cluster is ready.
func (r *driller) playIfNeeded(ctx context.Context, step Step) error {
	d, err := r.awaitReadiness(ctx)
	if err == nil && r.client == nil && step.From == d.Node && d.Primary == d.Node {
		if err = r.logIn(ctx, d); err == nil {
			d, err = r.awaitReadiness(ctx) // that has taken time
		}
	}
	if err != nil {
		return err
	}
	if needed, err := step.isNeeded(d.Primary); !needed {
		return err
	}
	step.From = d.Primary
	err = cmp.Or(r.v.risksMore(d, step), r.v.resetsOtherwise(d, step))
	if err == nil && !r.o.AllowLoss {
		d.Unlogged = d.AskUnlogged(ctx)
		err = r.v.losesMore(d, step)
	}
	if err = cmp.Or(ctx.Err(), err); err != nil {
		return err
	}
	r.cleanups = 0 // the cluster is ready, so a later failure is not that of an earlier crash
	r.Call.Say("")
	r.Call.Say(fmt.Sprintf("Step %d: %s", len(r.v.Steps)+1, step.title()))
	r.v.Steps = append(r.v.Steps, r.play(ctx, d, step))
	return ctx.Err()
}

// look surveys a resource for a forecast.
func look(ctx context.Context, c *cli.Call, s survey.Surveyor) (*diagnosis.Diagnosis, error) {
	found, err := s.Look(ctx, c.Now())
	if err != nil {
		return nil, err
	}
	s.AskForForecast(ctx, &found, c.UID())
	return diagnosis.Of(found), found.StateErr
}

var errPending = errors.New("an action of Pacemaker is pending")

// quietWait is how long the drill waits for the next step before it says why.
const quietWait = 10 * time.Second

// awaitReadiness waits until the cluster has calmed down from the last step, and is ready for the next one.
func (r *driller) awaitReadiness(ctx context.Context) (ready *diagnosis.Diagnosis, err error) {
	began, told := r.Call.Now(), false
	err = r.AwaitCluster(ctx, r.s, r.o.wait, "the cluster was not ready for the next step",
		func(ctx context.Context, d *diagnosis.Diagnosis) (missing, fatal error) {
			if fatal = r.clearCrash(ctx, d); fatal != nil {
				return nil, fatal
			}
			r.s.AskForForecast(ctx, &d.Survey, r.Call.UID())
			switch checks := readiness(d); {
			case checks.HasError():
				missing = errors.New(checks.FirstError())
			case len(d.State.UnderWay("")) > 0:
				missing = errPending
			case r.client != nil && !r.client.HasAckAfter(began):
				missing = errors.New("the client cannot write: " + r.client.LastAnswer())
			}
			if ready = d; missing != nil && !told && r.Call.Now().Sub(began) > quietWait {
				told = true
				r.Say("waits until all is well: %v", missing)
			}
			return missing, nil
		})
	return ready, err
}

// cleanupsOfACrash is more than one, because a cleanup cancels the monitor, and Pacemaker counts that as a failure if
// it has just scheduled the monitor. It is small, so that the drill hides no failure that keeps coming back.
const cleanupsOfACrash = 3

// clearCrash has Pacemaker forget the failure that the drill's crash has caused. There was none before.
func (r *driller) clearCrash(ctx context.Context, d *diagnosis.Diagnosis) error {
	if r.cleanups == 0 || d.CIB.FailCount(d.Node, d.Resource.Name) == 0 || len(d.State.UnderWay("")) > 0 {
		return nil
	}
	r.Say("clears the fail count of the crash")
	r.cleanups--
	return procedure.Change(ctx, func(ctx context.Context) error {
		return r.s.Cluster.Cleanup(ctx, d.Resource.Name, d.Node)
	})
}

// mostWaits is how often a drill can wait for the time of --wait: before and in each step.
const mostWaits = 12

// logIn creates the login, and begins to write.
func (r *driller) logIn(ctx context.Context, d *diagnosis.Diagnosis) error {
	password := rand.Text()
	u, err := createObjects(ctx, d, password, r.Call.Now().Add(mostWaits*r.o.wait+time.Hour))
	if err != nil {
		return fmt.Errorf("the role %s was not created: %w", role, err)
	}
	r.config = clientConfig(d, password, u.tls)
	if r.client, err = writer.Start(r.config); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, min(r.o.wait, slowestAnswer))
	defer cancel()
	if _, err := r.client.AwaitAck(ctx, r.Began); err != nil {
		return err
	}
	r.Say("a client writes a numbered row every %d ms, at %s", rowInterval.Milliseconds(), console.And(r.v.Hosts))
	return nil
}

// removalWait bounds the cleanup. It covers the rest of a switchover, or of a failover by a watchdog.
const removalWait = time.Minute

// removeAll removes all that a drill creates. It waits for a primary. The removal of the rule changes a parameter, and
// Pacemaker then also forgets the crash of an interrupted drill.
func (r *driller) removeAll(ctx context.Context) error {
	hasRuleNow := true
	err := r.AwaitCluster(ctx, r.s, removalWait+cli.Slowness(ctx, 4), "the role and the schema were not removed",
		func(ctx context.Context, d *diagnosis.Diagnosis) (missing, fatal error) {
			hasRuleNow, r.v.Primary = d.HasDrillRule(), d.Primary
			if d.CIB.HasWatchdogTest() {
				missing = r.s.Cluster.EndWatchdogTest(ctx, d.CIB)
			}
			for _, note := range ownNotes(d) {
				missing = errors.Join(missing, r.s.Cluster.DeleteNoteAndConstraint(ctx, note),
					r.s.Cluster.DeletePrivate(ctx, note.Node, note.Name()),
					r.s.Cluster.UnmarkTarget(ctx, note.On, d.Resource.Name))
			}
			if len(d.State.UnderWay(d.Resource.Name)) > 0 { // the primary may be about to change
				return errPending, nil
			}
			return cmp.Or(missing, removeObjects(ctx, d)), nil
		})
	if hasRuleNow {
		if stays := config.RemoveRule(ctx, r.Call, r.s, diagnosis.DrillRule); stays != nil {
			err = errors.Join(err, fmt.Errorf("the rule for %s was not removed: %w", role, stays))
		}
	}
	return err
}

// conclude ends the client, cleans up, and fills in the outcome. err is why no further step was played.
func (r *driller) conclude(ctx context.Context, err error) {
	v := &r.v
	switch {
	case ctx.Err() != nil:
		v.Outcome = procedure.OutcomeInterrupted
	case err != nil:
		v.Outcome, v.Reason = procedure.OutcomeStopped, err.Error()
	case v.hasFailedStep():
		v.Outcome = procedure.OutcomeStopped
	default:
		v.Outcome = procedure.OutcomeDone
	}
	if r.client != nil {
		r.client.Stop()
	}
	if !r.o.cleanup {
		r.Call.Say("")
		r.Say("removes the role, the schema and the rule")
		err = r.removeAll(context.WithoutCancel(ctx))
	}
	v.CleanedUp, v.Seconds = err == nil, r.Seconds()
	if err != nil {
		v.CleanupError = strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	switch {
	case !v.CleanedUp && v.Outcome == procedure.OutcomeDone:
		v.Outcome, v.Reason, v.ToDo = procedure.OutcomeStopped, "it could not clean up", diagnosis.DrillCleanup
	case !v.CleanedUp:
		v.ToDo = "pgsqlms status; when there is a primary: " + diagnosis.DrillCleanup
	case v.Primary != v.From:
		v.ToDo = "pgsqlms status; when all is well: pgsqlms switchover " + shell.Word(v.From)
	case v.Outcome != procedure.OutcomeDone:
		v.ToDo = "pgsqlms status"
	}
}
