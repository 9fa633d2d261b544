package pacemaker

import (
	"slices"
	"strings"
	"sync"
	"time"

	"pgsqlms/internal/ocf"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// executor runs the actions of one resource on a node, one at a time (pacemaker-execd).
type executor struct {
	*daemons
	resource   scheduler.Resource
	queue      []*request
	current    *request
	process    *machine.Process // of the current request, if that runs the agent
	monitors   []*request       // the recurring ones
	history    scheduler.History
	parameters int // of the configuration with which the resource was started or reloaded
}

// request is an action that the executor has accepted.
type request struct {
	*scheduler.Action
	call      int
	environ   []string
	cancelled bool
	last      *Result // of a recurring monitor
}

// execute takes an action from a DC. A node that has not joined that one refuses it (do_lrm_rsc_op).
func (d *daemons) execute(a *scheduler.Action, from *daemons) {
	e := d.executors[a.Resource]
	switch {
	case d.dc != from:
		d.acknowledge(a, true)
	case a.Task == scheduler.Cancel:
		e.cancelMonitors(func(r *request) bool { return r.Interval == a.Interval })
		d.changeStatus(d.node, false, func(s *nodeState) { s.history[a.Resource].Cancel(a.Interval) })
		d.acknowledge(a, false)
	default:
		e.accept(a)
	}
}

// accept queues an action, and records it as pending. One that changes the role first cancels the recurring monitors.
func (e *executor) accept(a *scheduler.Action) {
	e.calls++
	r := &request{Action: a, call: e.calls}
	if recordedAs(a.Task) == scheduler.Start {
		e.parameters = e.cib.parameters
	}
	if a.Task != scheduler.Notify {
		e.cancelMonitors(func(m *request) bool { return a.Task != scheduler.Monitor || m.Interval == a.Interval })
		op := scheduler.Operation{
			Task: a.Task, Interval: a.Interval, Call: r.call, Expected: a.Expected, Pending: true, At: e.Now(),
		}
		if a.Task == reload {
			op.Task = scheduler.Monitor // see recordedAs
		}
		e.changeStatus(e.node, false, func(s *nodeState) { s.history[e.resource].Record(op) })
	}
	if a.Interval > 0 {
		e.monitors = append(e.monitors, r)
	}
	e.enqueue(r)
}

// cancelMonitors ends recurring monitors. One that is running is killed, and its result is dropped
// (services_action_cancel).
func (e *executor) cancelMonitors(which func(*request) bool) {
	for _, m := range e.monitors {
		if m.cancelled = which(m); m.cancelled {
			e.history.Cancel(m.Interval)
		}
		if m.cancelled && m == e.current {
			e.kill()
		}
		if m.cancelled && m.last == nil {
			e.acknowledge(m.Action, true) // the DC still waits for its first result
		}
	}
	e.monitors = slices.DeleteFunc(e.monitors, func(m *request) bool { return m.cancelled })
}

func (e *executor) enqueue(r *request) {
	e.queue = append(e.queue, r)
	e.runNext()
}

// busy reports whether anything but a recurring monitor is running or queued.
func (e *executor) busy() bool {
	once := func(r *request) bool { return r != nil && r.Interval == 0 }
	return once(e.current) || slices.ContainsFunc(e.queue, once)
}

func (e *executor) runNext() {
	e.queue = slices.DeleteFunc(e.queue, func(r *request) bool { return r.cancelled })
	if e.current != nil || len(e.queue) == 0 {
		return
	}
	r := e.queue[0]
	e.current, e.queue = r, slices.Delete(e.queue, 0, 1)
	if e.resource == scheduler.Address {
		e.after(e.latency(20, 80), func() { e.finish(r, e.runAddress(r)) })
	} else {
		e.runAgent(r)
	}
}

// runAddress stands for IPaddr2, which never fails.
func (e *executor) runAddress(r *request) Result {
	if r.Task != scheduler.Monitor {
		e.setAddress(r.Task == scheduler.Start)
	} else if !e.hasAddress {
		return Result{Code: ocf.NotRunning}
	}
	return Result{}
}

// runAgent starts the agent, and kills it at its timeout without warning.
func (e *executor) runAgent(r *request) {
	config := &e.cluster.config
	if r.environ == nil {
		r.environ = e.environment(r.Action)
	}
	stderr, began := &exitReason{}, e.World.Elapsed()
	p := e.Start(string(r.Task), func(p *machine.Process) int {
		return config.Run(p, string(r.Task), r.environ, stderr)
	})
	timeout := e.After(config.Timeouts.of(r.Task), p.Kill)
	e.process = p
	p.OnExit(func(exit machine.Exit) {
		result := Result{
			Node: e.Node, Task: r.Task, Interval: r.Interval, Code: ocf.ExitCode(exit.Code), Killed: exit.Killed,
			TimedOut: exit.Killed && !timeout.Pending(), Took: e.World.Elapsed() - began,
		}
		timeout.Stop()
		if exit.Killed {
			result.Code = ocf.ErrGeneric
		} else {
			result.Reason = stderr.reason()
		}
		if !e.alive() {
			return
		}
		if config.Finished != nil && !r.cancelled {
			config.Finished(result)
		}
		e.finish(r, result)
	})
}

func (e *executor) kill() {
	if e.process != nil {
		e.process.Kill()
	}
}

// finish reports a result. That of a notification is always success, and that of a recurring monitor is news only if it
// has changed (send_cmd_complete_notify).
func (e *executor) finish(r *request, result Result) {
	e.current, e.process = nil, nil
	switch {
	case !e.alive():
		return
	case r.cancelled:
	case r.Task == scheduler.Notify:
		e.Debugf("%s: %d", r.Action, result.Code)
		e.acknowledge(r.Action, false)
	case r.last == nil || r.last.Code != result.Code || r.last.Killed != result.Killed:
		e.report(r, result)
	}
	r.last = &result
	if r.Interval > 0 && e.resource == scheduler.Database {
		e.after(r.Interval, func() { e.enqueue(r) })
	}
	e.runNext()
}

// report writes a result to the history, where the DC finds it.
func (e *executor) report(r *request, result Result) {
	e.cluster.sequence++
	op := scheduler.Operation{
		Task: recordedAs(r.Task), Interval: r.Interval, Call: r.call, Sequence: e.cluster.sequence, Code: result.Code,
		Expected: r.Expected,
		TimedOut: result.Killed, Reason: result.Reason, At: e.Now().Add(-result.Took).Truncate(time.Second),
	}
	note := e.Debugf
	if e.resource == scheduler.Database &&
		(r.Task == scheduler.Promote || r.Task == scheduler.Demote || op.Unexpected()) {
		note = e.Notef
	}
	if result.Killed {
		note("%s: killed", r.Action)
	} else {
		note("%s: %d %s", r.Action, result.Code, result.Reason)
	}
	e.history.Record(op)
	e.broadcast(func(to *daemons) {
		to.cib.nodes[e.Index].history[e.resource].Record(op)
		to.cib.updates++
		if to.leader != nil {
			to.leader.resultRecorded(e.node, r, op)
		}
	})
}

// forget is crm_resource --refresh: the history and the fail counts are deleted, so that the DC probes again.
func (e *executor) forget() {
	e.cancelMonitors(func(*request) bool { return true })
	e.history = scheduler.History{}
	e.changeStatus(e.node, true, func(s *nodeState) { s.history[e.resource] = scheduler.History{} })
	if e.attrd != nil {
		e.attrd.clearFailures(e.node)
	}
}

// reportFailure is crm_resource --fail. Pacemaker 2.1.5 counts it twice, see crm.Cluster.CorrectDoubleCount.
func (e *executor) reportFailure() {
	e.calls++
	e.report(&request{Action: &scheduler.Action{Task: scheduler.Reported, Node: e.Name}, call: e.calls},
		Result{Code: ocf.ErrGeneric, Reason: "Simulated failure"})
	e.broadcast(func(to *daemons) {
		if to.leader != nil {
			to.after(to.latency(3, 6), func() { to.countAgain(e.node) })
		}
	})
}

func (d *daemons) countAgain(of *node) {
	if d.leader != nil {
		d.leader.countFailure(of, scheduler.Operation{Task: scheduler.Reported})
	}
}

// exitReason is an action's standard error, of which Pacemaker keeps the last exit reason.
type exitReason struct {
	mu   sync.Mutex
	text []byte
}

func (r *exitReason) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.text = append(r.text, p...)
	return len(p), nil
}

func (r *exitReason) reason() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, reason, found := strings.CutLast(string(r.text), exitReasonPrefix)
	if !found {
		return ""
	}
	line, _, _ := strings.Cut(reason, "\n")
	return line
}
