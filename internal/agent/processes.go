package agent

import (
	"context"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/past"
)

// process is a background process: this program, started anew for work that outlives an action. Each may be killed or absent at
// any time, so the monitors do its work, too, only later.
type process struct {
	name    processName
	lock    func(*agent) string // the file that it holds, so that the launcher starts no second one
	timeout time.Duration       // zero for that of the action that starts it

	// A process has run, which is run like an action, or unbounded, which has no deadline and no journal entry.
	run       action
	unbounded func(context.Context, system.System, Process, ocf.Request, *ocf.Logger) ocf.ExitCode
}

// processes returns all background processes.
func processes() []process {
	return []process{
		{name: watchAction, unbounded: watchPostmaster}, // its lock is part of the claim to a dead postmaster, and taken there
		{name: followAction, timeout: 2 * holdTimeout, run: func(a *agent, ctx context.Context) (ocf.ExitCode, error) { return a.receiver.follow(ctx) }},
		{name: replayedAction, timeout: 2 * replayWatched, run: (*agent).awaitReplay},
		{name: restartAction, timeout: 2 * time.Minute, run: func(a *agent, ctx context.Context) (ocf.ExitCode, error) { return a.restarts.restartPrimary(ctx) }},
		{name: archiveAction, timeout: leftFor, lock: func(a *agent) string { return a.dir.path(archiveLock) }, run: func(a *agent, ctx context.Context) (ocf.ExitCode, error) { return a.archive.backfill(ctx) }},
		{name: causeAction, run: func(a *agent, ctx context.Context) (ocf.ExitCode, error) { return a.cause.find(ctx) }},
		{name: journalAction, unbounded: storeJournal},
		{name: repairAction, lock: func(a *agent) string { return past.RepairLock(a.runDir, a.req.Instance) }}, // run by package operator
	}
}

// backgroundProcess finds a process by its name.
func backgroundProcess(name processName) (process, bool) {
	for _, p := range processes() {
		if p.name == name {
			return p, true
		}
	}
	return process{}, false
}

// limitsOf returns how the launcher is to start a process.
func (a *agent) limitsOf(name processName) limits {
	p, _ := backgroundProcess(name)
	l := limits{timeout: p.timeout}
	if p.lock != nil {
		l.lock = p.lock(a)
	}
	return l
}

func watchPostmaster(ctx context.Context, sys system.System, p Process, req ocf.Request, log *ocf.Logger) ocf.ExitCode {
	return newAgent(ctx, sys, p, req, log, nil).crashes.watch(ctx)
}
