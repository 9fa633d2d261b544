package switchover

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/poolpause"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
)

// mover executes the plan of a switchover.
type mover struct {
	procedure.Runner
	crm      *crm.Cluster
	found    survey.Survey
	v        View
	moved    time.Time // when the target was first seen as the primary, and with the best score
	marked   time.Time // when the target's attribute was last set
	progress progress
	gap      *Gap
	keeper   *poolpause.Process // nil for none

	followerWait time.Duration
	settleWait   time.Duration
}

func newMover(c *cli.Call, s survey.Surveyor, found survey.Survey, v View) *mover {
	return &mover{
		Runner: procedure.NewRunner(c), crm: s.Cluster, found: found, v: v, followerWait: procedure.FollowerWait,
		settleWait: procedure.QuietWait, gap: &Gap{},
		progress: progress{
			found: found, resource: found.Resource.Name, from: v.From, target: v.Target, followers: v.Followers,
		},
	}
}

// RunAsStep carries out a plan as one step of the named command, and prints no result. After an error, no switchover
// has begun.
func RunAsStep(
	ctx context.Context, r *procedure.Runner, name string, s survey.Surveyor, found survey.Survey, plan Plan,
) (View, error) {
	m := newMover(r.Call, s, found, View{Plan: plan, Resource: found.Resource.Clone, primitive: found.Resource.Name})
	m.Began = r.Began
	err := m.run(ctx, name)
	return m.v, err
}

// execute runs the switchover, and prints the result.
func (m *mover) execute(ctx context.Context) (cli.ExitCode, error) {
	stop := m.Begin()
	defer stop()
	if err := m.run(ctx, switchoverName); err != nil {
		m.v.Refused, m.v.Reason = true, err.Error()
		return procedure.End(m.Call, &m.v, procedure.OutcomeRefused)
	}
	return m.finish()
}

// run pauses the pools and moves the role for the named command. After an error, no switchover has begun.
func (m *mover) run(ctx context.Context, name string) error {
	// The pools are paused afterwards, so that they do not wait for the note. The lifetime counts from the creation of
	// the constraint.
	until := m.Call.Now().Add(m.v.lifetime + procedure.NoteMargin +
		cli.Slowness(ctx, cli.NoteAnswers+markAnswers+cli.CreationAnswers))
	forget := m.NoteConstraint(ctx, m.crm, crm.CommandNote{
		ID: crm.MoveID(m.found.Resource.Clone), Node: m.found.Node, On: m.v.Target, Command: name, Until: until,
	})
	defer forget()
	overrides := crm.Overrides{Sticky: m.found.CIB.TooSticky(m.found.Resource), Migrating: m.migrating(ctx)}
	defer m.unmarkTarget(ctx)
	err := m.markTarget(ctx)
	if err == nil && overrides.Any() {
		defer m.endOverrides(ctx)
		err = m.override(ctx, overrides, until)
	}
	if err == nil {
		task := poolpause.Task{From: m.v.From, Target: m.v.Target, Followers: m.v.Followers}
		m.keeper, m.v.Pools, err = poolpause.Start(ctx, &m.Runner, m.found, m.v.pools, task)
	}
	if err == nil {
		m.move(ctx)
	}
	return err
}

// markAnswers is how many answers of Pacemaker markTarget waits for.
const markAnswers = 1

// markTarget sets the attribute without which the constraint does nothing.
func (m *mover) markTarget(ctx context.Context) error {
	ctx, cancel := runner.WithTimeout(ctx, cli.ConstraintWait)
	defer cancel()
	m.marked = m.Call.Now()
	return m.crm.MarkTarget(ctx, m.v.Target, m.found.Resource.Name)
}

// renewMark sets the attribute again until the demotion. It is lost if attrd restarts, and the primary deletes it if
// the target has been disconnected for a moment.
func (m *mover) renewMark(ctx context.Context) {
	if !m.progress.demoted && m.Call.Now().Sub(m.marked) >= procedure.MarkInterval {
		_ = m.markTarget(ctx) // the next renewal tries again
	}
}

func (m *mover) unmarkTarget(ctx context.Context) {
	ctx, cancel := runner.WithTimeout(context.WithoutCancel(ctx), cli.RemovalWait)
	defer cancel()
	_ = m.crm.UnmarkTarget(ctx, m.v.Target, m.found.Resource.Name) // it does nothing without the constraint
}

// migrating returns the virtual IPs that are to migrate. An older agent would fail at that, and any node may be
// promoted in the end, so all must have published this program's version.
func (m *mover) migrating(ctx context.Context) []string {
	addresses := m.found.CIB.MayMigrate(m.found.Resource, m.v.Target)
	if len(addresses) == 0 {
		return nil
	}
	versions, err := survey.Bounded(ctx, survey.ToolWait, func(ctx context.Context) (map[string]string, error) {
		return m.crm.PrivateOfAll(ctx, crm.VersionAttribute(m.found.Resource.Name))
	})
	isOther := func(node string) bool { return versions[node] != m.Call.Version }
	if err != nil || slices.ContainsFunc(m.found.CIB.DatabaseNodes(m.found.Resource.Name), isOther) {
		return nil
	}
	return addresses
}

func (m *mover) override(ctx context.Context, o crm.Overrides, until time.Time) error {
	ctx, cancel := runner.WithTimeout(ctx, cli.ConstraintWait)
	defer cancel()
	return m.crm.Override(ctx, m.found.CIB, m.found.Resource, o, until)
}

func (m *mover) endOverrides(ctx context.Context) {
	ctx, cancel := runner.WithTimeout(context.WithoutCancel(ctx), cli.RemovalWait)
	defer cancel()
	_ = m.crm.EndOverrides(ctx, m.found.Resource.Clone) // they expire, and the next switchover removes them
}

// move creates the constraint, waits for the result, and removes the constraint. It is removed on every path, even
// after ctx has ended.
func (m *mover) move(ctx context.Context) {
	asked, stopAsking := context.WithCancel(ctx)
	defer stopAsking()
	m.gap = StartGap(asked, m.Call, m.primaryProbes(ctx))
	m.Say("asks Pacemaker for a switchover to %s", m.v.Target)

	constraint := &cli.ActiveConstraint{
		Constraint: crm.MoveID(m.found.Resource.Clone), Remove: m.removeOnce, ByHand: m.v.ClearByHand(),
	}
	err := m.Call.CreateConstraint(ctx, constraint, func(ctx context.Context) error {
		return m.crm.MovePromoted(ctx, m.found.CIB, m.found.Resource, m.v.Target, m.Call.Now().Add(m.v.lifetime))
	})
	if err != nil {
		m.v.Outcome, m.v.Reason = procedure.OutcomeFailed, console.FirstLine(err)
	} else {
		m.v.Outcome, m.v.Reason = m.awaitOutcome(ctx)
	}
	m.v.Seconds = m.Seconds()
	if m.keeper != nil {
		m.keeper.Release()
	}
	uninterrupted := context.WithoutCancel(ctx)
	m.removeConstraint(uninterrupted)
	moved := m.v.Outcome == procedure.OutcomeDone || m.v.Outcome == procedure.OutcomeUnfollowed
	switch {
	case ctx.Err() != nil:
	case m.v.Outcome == procedure.OutcomeCancelled:
		m.awaitAnyPrimary(ctx)
	case moved:
		m.awaitQuiet(ctx)
	}
	if known := m.recordPrimary(uninterrupted); known && moved && m.v.Cleared && m.v.Primary != m.v.Target {
		m.v.Outcome = procedure.OutcomeReturned
	}
	if moved {
		m.awaitCommits(ctx)
	}
	stopAsking()
	m.v.measure(m.gap.Wait(), m.progress)
	m.v.measureCommits(m.gap, m.progress)
	if m.keeper != nil {
		m.v.Pools = m.keeper.Wait()
	}
}

// awaitOutcome polls Pacemaker until the switchover has succeeded or failed, or its time is over.
func (m *mover) awaitOutcome(ctx context.Context) (o procedure.Outcome, reason string) {
	missing, _ := m.Await(ctx, m.v.Bound, func(ctx context.Context) (missing, fatal error) {
		state, err := m.queryState(ctx)
		if err != nil {
			return err, nil
		}
		if o, reason = m.outcomeOf(ctx, state); o == procedure.Proceed {
			m.renewMark(ctx)
			return procedure.ErrNotYet, nil
		}
		return nil, nil
	})
	switch {
	case missing == nil:
		return o, reason
	case ctx.Err() != nil:
		return procedure.OutcomeInterrupted, "interrupted"
	}
	return procedure.OutcomeTimeout, fmt.Sprintf("not done within %s", console.Duration(m.v.Bound))
}

// outcomeOf returns the outcome that a cluster state implies; proceed to keep waiting.
func (m *mover) outcomeOf(ctx context.Context, state crm.State) (procedure.Outcome, string) {
	if reason, refused := m.progress.promotionFailed(state); refused {
		m.v.byAgent = true
		return procedure.OutcomeCancelled, reason
	}
	if other := m.progress.thirdPrimary(state); other != "" {
		return procedure.OutcomeElsewhere, m.progress.withFollowerFailure(state, other+" was promoted meanwhile")
	}
	if reason, lost := m.progress.targetLost(state); lost {
		return procedure.OutcomeCancelled, m.progress.withFollowerFailure(state, reason)
	}
	if !m.progress.moved(state) || m.moved.IsZero() && !m.targetHasTakenOver(ctx) {
		return procedure.Proceed, ""
	}
	if m.moved.IsZero() {
		m.moved = m.Call.Now()
	}
	missing := m.progress.missing(state)
	switch {
	case len(missing) == 0:
		return procedure.OutcomeDone, ""
	case m.Call.Now().Sub(m.moved) >= m.followerWait:
		m.v.NotStarted = missing
		return procedure.OutcomeUnfollowed, fmt.Sprintf("%s did not start there within %s", strings.Join(missing, ", "),
			console.Duration(m.followerWait))
	}
	return procedure.Proceed, ""
}

// queryState queries Pacemaker once, and prints the steps that are new.
func (m *mover) queryState(ctx context.Context) (crm.State, error) {
	state, err := survey.Bounded(ctx, survey.ToolWait, m.crm.State)
	if err != nil {
		return state, err
	}
	for _, line := range m.progress.advance(state, m.Call.Now()) {
		m.Say("%s", line)
	}
	return state, nil
}

// targetHasTakenOver reports whether the target accepts writes, and its promotion score is written. The constraint must
// stay until then: with neither, Pacemaker would demote it again.
//
// Pacemaker shows the role as soon as the promote action has ended, which a long replay outlasts. Without an answer
// over SQL the record tells: only a monitor that has found a primary notes the end of a promotion there.
func (m *mover) targetHasTakenOver(ctx context.Context) bool {
	cib, err := survey.Bounded(ctx, survey.ToolWait, m.crm.CIB)
	if err != nil || !bestScored(cib, m.found.Resource, m.v.Target) {
		return false
	}
	if known := m.gap.targetRole(); known != unknownRole {
		return known == primaryRole
	}
	text := cib.Record(m.found.Resource.Name)
	record, err := election.ParseRecord(text)
	return text == "" || err == nil && len(record.Next) == 0
}

// removeConstraint removes the constraint that this switchover created.
func (m *mover) removeConstraint(ctx context.Context) {
	m.v.ClearError, m.v.Cleared = m.Call.RemoveConstraint(ctx)
	if m.v.Cleared {
		m.Say("the constraint is removed")
	}
}

func (m *mover) removeOnce(ctx context.Context) error {
	clone := m.found.Resource.Clone
	return cli.RemoveOnce(ctx, m.crm.CIB,
		func(ctx context.Context) error { return m.crm.Unmove(ctx, clone, m.v.Target) },
		func(l crm.Location) bool { return l.ID == crm.MoveID(clone) && l.Node == m.v.Target })
}

// awaitAnyPrimary waits, after a cancelled switchover, until some node is promoted again.
func (m *mover) awaitAnyPrimary(ctx context.Context) {
	_, _ = m.Await(ctx, m.v.Bound, func(ctx context.Context) (missing, fatal error) {
		if state, err := m.queryState(ctx); err != nil || len(state.Primaries(m.found.Resource.Name)) == 0 {
			return procedure.ErrNotYet, nil
		}
		return nil, nil
	})
}

// awaitQuiet waits, after the constraint is removed, until there is one primary and no pending action. A location
// preference may move the role again.
func (m *mover) awaitQuiet(ctx context.Context) {
	var since time.Time // the first of the idle results in a row; a single slow query does not count as a period
	_, _ = m.Await(ctx, m.v.Bound, func(ctx context.Context) (missing, fatal error) {
		state, err := m.queryState(ctx)
		switch now := m.Call.Now(); {
		case err != nil || m.progress.busy(state) || len(state.Primaries(m.found.Resource.Name)) != 1:
			since = time.Time{}
		case since.IsZero():
			since = now
		case now.Sub(since) >= m.settleWait:
			return nil, nil
		}
		return procedure.ErrNotYet, nil
	})
}

// awaitCommits waits while the new primary answers, and its commits wait for a standby.
func (m *mover) awaitCommits(ctx context.Context) {
	_, _ = m.Await(ctx, m.followerWait, func(context.Context) (missing, fatal error) {
		if m.gap.commitsWait() {
			return procedure.ErrNotYet, nil
		}
		return nil, nil
	})
}

// recordPrimary stores the final primary in the view, and reports whether Pacemaker answered.
func (m *mover) recordPrimary(ctx context.Context) (known bool) {
	state, err := m.queryState(ctx)
	if err == nil {
		m.v.Primary = strings.Join(state.Primaries(m.found.Resource.Name), ", ")
	}
	return err == nil
}

// finish prints the outcome. A constraint or a paused pool that is left behind makes the exit code ExitWrong.
func (m *mover) finish() (cli.ExitCode, error) {
	code, err := procedure.End(m.Call, &m.v, m.v.Outcome)
	if code == cli.ExitWell && (!m.v.Cleared || poolpause.NotResumed(m.v.Pools) != nil) {
		code = cli.ExitWrong
	}
	return code, err
}
