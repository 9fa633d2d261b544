package agent

import (
	"context"
	"time"

	"pgsqlms/internal/agent/assembly"

	"pgsqlms/internal/agent/archive"
	"pgsqlms/internal/agent/background"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/past"
)

// process is a background process: this program, started anew for work that outlives an action. Each may be killed or absent at
// any time, so the monitors do its work, too, only later.
type process struct {
	name    background.Name
	lock    func(*assembly.Parts) string // the file that it holds, so that the launcher starts no second one
	timeout time.Duration                // zero for that of the action that starts it

	// A process has run, which is run like an action, or unbounded, which has no deadline and no journal entry.
	run       actionFunc
	unbounded func(context.Context, system.System, Process, ocf.Request, *ocf.Logger) ocf.ExitCode
}

// processes returns all background processes.
func processes() []process {
	return []process{
		{name: background.WatchPostmaster, unbounded: watchPostmaster}, // its lock is part of the claim to a dead postmaster, and taken there
		{name: background.FollowNewPrimary, timeout: 2 * hold.Timeout, run: func(a *agent, ctx context.Context) (ocf.ExitCode, error) { return a.Receiver.Follow(ctx) }},
		{name: background.AwaitReplay, timeout: 2 * server.ReplayWatchTimeout, run: (*agent).awaitReplay},
		{name: background.RestartPrimary, timeout: 2 * time.Minute, run: func(a *agent, ctx context.Context) (ocf.ExitCode, error) { return a.Restarts.RestartPrimary(ctx) }},
		{name: background.BackfillArchive, timeout: archive.BackfillTimeout, lock: func(a *assembly.Parts) string { return a.Dir.Path(archive.LockSuffix) }, run: func(a *agent, ctx context.Context) (ocf.ExitCode, error) { return a.Archive.Backfill(ctx) }},
		{name: background.FindCause, run: func(a *agent, ctx context.Context) (ocf.ExitCode, error) { return a.Cause.Find(ctx) }},
		{name: background.StoreJournal, unbounded: storeJournal},
		{name: background.RepairStandby, lock: func(a *assembly.Parts) string { return past.RepairLock(a.RunDir, a.Req.Instance) }}, // run by package operator
	}
}

// backgroundProcess finds a process by its name.
func backgroundProcess(name background.Name) (process, bool) {
	for _, p := range processes() {
		if p.name == name {
			return p, true
		}
	}
	return process{}, false
}

// limitsOf returns how the launcher is to start a process.
func limitsOf(a *assembly.Parts, name background.Name) background.Limits {
	p, _ := backgroundProcess(name)
	l := background.Limits{Timeout: p.timeout}
	if p.lock != nil {
		l.Lock = p.lock(a)
	}
	return l
}

func watchPostmaster(ctx context.Context, sys system.System, p Process, req ocf.Request, log *ocf.Logger) ocf.ExitCode {
	return newAgent(ctx, sys, p, req, log, nil).Crashes.Watch(ctx)
}
