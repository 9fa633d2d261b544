package rejoin

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/pg/newdata"
)

// planValidity is how long a plan that was made under the lock needs no second survey. The command may have been
// suspended since. It covers the survey of a million files, after which a second one would be just as old.
const planValidity = 30 * time.Second

// planLock passes the lock of the data directory from a plan to its execution. A nil planLock holds none.
//
// With --yes, and in the first attempt of the repair process, the lock is taken before the data is inspected. Any other
// plan is made again under the lock.
type planLock struct{ held Work }

func (l *planLock) isHeld() bool { return l != nil && l.held != nil }

// take returns the lock, which the caller must close; nil if it is not held.
func (l *planLock) take() (lock Work) {
	if l != nil {
		lock, l.held = l.held, nil
	}
	return lock
}

// release closes the lock, unless it was taken.
func (l *planLock) release() {
	if lock := l.take(); lock != nil {
		lock.Close()
	}
}

// lock locks the data directory, and reports whether the plan still holds without another survey. One that only removes
// a constraint does not: Pacemaker was asked before the lock was taken, and the constraint may be that of a rejoin
// which has just ended.
func (r *rejoiner) lock(ctx context.Context, planned *planLock) (current bool, err error) {
	if r.work = planned.take(); r.work == nil {
		r.work, err = r.node.Lock(r.found.Instance)
		return false, err
	}
	return r.Call.Now().Sub(r.found.Taken) < planValidity && !r.plan.OnlyRelease && ctx.Err() == nil, nil
}

// yieldToOtherRejoin fails the command before its plan is shown, if another rejoin is under way. The plan would take
// that one's work for the remains of an interrupted one.
func (p *rejoinProcedure) yieldToOtherRejoin() procedure.Outcome {
	if p.dryRun || p.found.lock.isHeld() {
		return procedure.Proceed
	}
	lock, err := p.s.Node.Lock(p.found.facts.Instance)
	if err == nil {
		lock.Close()
	}
	if !errors.Is(err, newdata.ErrRejoining) { // the execution reports any other error
		return procedure.Proceed
	}
	p.v.unchanged, p.v.Reason = true, err.Error()+"; wait until it has ended"
	return procedure.OutcomeFailed
}
