package scheduler

import (
	"cmp"
	"slices"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
)

// Task is the name of an action.
type Task string

// The tasks. A probe is a Monitor without an interval.
const (
	Start    Task = "start"
	Stop     Task = "stop"
	Promote  Task = "promote"
	Demote   Task = "demote"
	Monitor  Task = "monitor"
	Notify   Task = "notify"
	Cancel   Task = "cancel"         // of a recurring monitor
	Reported Task = crm.ReportedTask // by crm_resource --fail
	Fence    Task = "stonith"
	Shutdown Task = "do_shutdown"
	Pseudo   Task = "pseudo" // does nothing, and orders others
)

// Operation is an entry of a resource's history on a node: an lrm_rsc_op element.
type Operation struct {
	Task           Task // empty if there is no entry
	Interval       time.Duration
	Call           int // the executor's call ID; all runs of a recurring monitor have the same
	Sequence       int // orders the results of one call, as last-rc-change does
	Code, Expected ocf.ExitCode
	Pending        bool
	TimedOut       bool
	Reason         string
	At             time.Time
}

// Unexpected reports whether the result is not the expected one (did_rsc_op_fail). It need not be a failure.
func (op Operation) Unexpected() bool { return !op.Pending && (op.TimedOut || op.Code != op.Expected) }

// EffectiveCode returns the exit code with a monitor's "degraded" taken as success (remap_operation).
func (op Operation) EffectiveCode() ocf.ExitCode {
	switch {
	case op.Task == Monitor && op.Code == ocf.Degraded:
		return ocf.Success
	case op.Task == Monitor && op.Code == ocf.DegradedPromoted:
		return ocf.RunningPromoted
	default:
		return op.Code
	}
}

// IsProbe reports whether the operation is a monitor that runs once.
func (op Operation) IsProbe() bool { return op.Task == Monitor && op.Interval == 0 }

// History is all that Pacemaker remembers of a resource on a node.
type History struct {
	Last        Operation // of those that run once
	LastFailure Operation
	Monitors    [2]Operation // the recurring ones: of the unpromoted role, and of the promoted one
}

// Record enters an operation in place of an older one, as pcmk__create_history_xml does.
func (h *History) Record(op Operation) {
	if op.Unexpected() {
		h.LastFailure = op
	}
	switch {
	case op.Interval == 0:
		h.Last = op
	case op.Unexpected():
	case op.Expected == ocf.RunningPromoted:
		h.Monitors[1] = op
	default:
		h.Monitors[0] = op
	}
}

// Cancel removes the entry of the recurring monitor with that interval.
func (h *History) Cancel(interval time.Duration) {
	for i := range h.Monitors {
		if h.Monitors[i].Interval == interval {
			h.Monitors[i] = Operation{}
		}
	}
}

// Operations returns the entries, the oldest first (sort_op_by_callid).
func (h *History) Operations() []Operation {
	ops := slices.DeleteFunc([]Operation{h.LastFailure, h.Last, h.Monitors[0], h.Monitors[1]},
		func(op Operation) bool { return op.Task == "" })
	slices.SortStableFunc(ops, func(a, b Operation) int {
		return cmp.Or(trueFirst(!a.Pending, !b.Pending), cmp.Compare(a.Call, b.Call),
			cmp.Compare(a.Sequence, b.Sequence))
	})
	return ops
}

// trueFirst compares two conditions for sorting.
func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// activeMonitors returns the intervals of the recurring monitors that the history shows as running (process_recurring).
func activeMonitors(ops []Operation) (intervals []time.Duration) {
	start, stop := lastStartAndStop(ops)
	for i, op := range ops {
		if op.Interval > 0 && !op.Pending && i >= start && (start >= stop || i > stop) &&
			!slices.Contains(intervals, op.Interval) {
			intervals = append(intervals, op.Interval)
		}
	}
	return intervals
}

// lastStartAndStop returns the indexes of these operations, or -1. Other entries can imply a start
// (calculate_active_ops).
func lastStartAndStop(ops []Operation) (start, stop int) {
	start, stop = -1, -1
	byMonitor, byRoleChange := -1, -1
	for i, op := range ops {
		switch {
		case op.Task == Stop && !op.Pending && !op.TimedOut:
			stop = i
		case op.Task == Start:
			start = i
		case op.Task == Monitor && byMonitor <= stop && !op.Pending &&
			(op.Code == ocf.Success || op.Code == ocf.RunningPromoted):
			byMonitor = i
		case op.Task == Promote || op.Task == Demote:
			byRoleChange = i
		}
	}
	for _, index := range []int{start, byRoleChange} {
		if index >= 0 {
			return index, stop
		}
	}
	return byMonitor, stop
}
