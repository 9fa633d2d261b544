package scheduler

import (
	"time"

	"pgsqlms/internal/ocf"
)

// Condition is what the history of a resource on one node amounts to (unpack_rsc_op).
type Condition struct {
	Role     Role
	Failed   bool        // it has to be recovered
	Pending  Task        // the action under way, other than a probe
	Failures []Operation // what crm_mon lists as failed actions

	monitors      []time.Duration
	promoteFailed bool // and it has not been stopped since
	stopFailed    bool // the node has to be fenced
	banned        bool // from this node, by a hard error
	fatal         bool // it may run nowhere
	lastFailure   Operation
}

// Active reports whether the resource is taken to run.
func (c *Condition) Active() bool { return c.Role > Stopped }

func conditionOf(h *History, managed bool) (c Condition) {
	ops := h.Operations()
	for _, op := range ops {
		c.apply(op, managed)
	}
	c.monitors = activeMonitors(ops)
	c.Failed = c.Failed && c.Active()
	return c
}

func (c *Condition) apply(op Operation, managed bool) {
	code := op.EffectiveCode()
	switch {
	case op.Pending:
		c.applyPending(op)
	case op.TimedOut:
		c.applyFailure(op)
	case op.IsProbe() && (code == ocf.ErrArgs || code == ocf.ErrInstalled): // pcmk__xe_mask_probe_failure
		c.clearFailure()
		c.Role, c.banned = Stopped, true
	case code == ocf.NotRunning && (op.IsProbe() || !managed):
		c.clearFailure()
		c.Role = Stopped
	case code == op.Expected || op.IsProbe() && (code == ocf.Success || code == ocf.RunningPromoted):
		c.applySuccess(op)
	default:
		c.applyFailure(op)
	}
	if code != op.Code {
		c.listFailure(op)
	}
}

func (c *Condition) applyPending(op Operation) {
	switch op.Task {
	case Start:
		c.Role = Unpromoted
	case Promote:
		c.Role = Promoted
	default:
	}
	if c.Pending == "" && !op.IsProbe() {
		c.Pending = op.Task
	}
}

// applySuccess follows update_resource_state. A demotion does not end the recovery of a failed instance.
func (c *Condition) applySuccess(op Operation) {
	switch op.Task {
	case Monitor:
		if c.lastFailure.Task == Monitor && c.lastFailure.Interval == op.Interval {
			c.clearFailure()
		}
		c.Role = max(c.Role, Unpromoted)
		if op.EffectiveCode() == ocf.RunningPromoted {
			c.Role = Promoted
		}
	case Demote:
		c.Role = Unpromoted
	default:
		c.Role = map[Task]Role{Start: Unpromoted, Stop: Stopped, Promote: Promoted}[op.Task]
		c.clearFailure()
	}
}

// applyFailure follows remap_operation and unpack_rsc_op_failure.
func (c *Condition) applyFailure(op Operation) {
	c.Failed, c.lastFailure = true, op
	c.listFailure(op)
	switch op.EffectiveCode() {
	case ocf.RunningPromoted, ocf.FailedPromoted, ocf.DegradedPromoted:
		c.Role = Promoted
	case ocf.ErrConfigured:
		c.fatal = true
	case ocf.ErrArgs, ocf.ErrPerm, ocf.ErrInstalled:
		c.banned = true
	case ocf.ErrUnimplemented:
		c.banned = c.banned || op.Interval == 0
	default:
	}
	switch op.Task {
	case Stop:
		c.stopFailed = true
	case Promote:
		c.Role, c.promoteFailed = Promoted, true
	case Demote:
		c.Role = Unpromoted
	default:
	}
	c.Role = max(c.Role, Unpromoted)
}

func (c *Condition) clearFailure() {
	if !c.stopFailed {
		c.Failed, c.promoteFailed = false, false
	}
}

// listFailure lists each kind of operation once (record_failed_op).
func (c *Condition) listFailure(op Operation) {
	for _, listed := range c.Failures {
		if listed.Task == op.Task && listed.Interval == op.Interval {
			return
		}
	}
	c.Failures = append(c.Failures, op)
}
