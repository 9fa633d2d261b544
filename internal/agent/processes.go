package agent

import (
	"context"
	"slices"
	"time"

	"pgsqlms/internal/agent/archive"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/clients"
	"pgsqlms/internal/agent/follower"
	"pgsqlms/internal/agent/leftover"
	"pgsqlms/internal/agent/outsider"
	"pgsqlms/internal/agent/server/replay"
	"pgsqlms/internal/agent/subscription"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/upstream"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/background"
)

// process is a background process: this program, started again for work that outlives an action or a command. Any of
// them may be killed or absent at any time, which their callers allow for.
type process struct {
	name    background.Name
	lock    func(*assembly.Parts) string // returns the file that it locks, so that the launcher starts no second one
	timeout time.Duration                // zero for that of the action that starts it

	// At most one is set. run is called like an action; unbounded has no deadline and no journal entry.
	run       actionFunc
	unbounded func(context.Context, system.System, Process, ocf.Request, *ocf.Logger) ocf.ExitCode
}

// processes returns the table of all background processes. Package background starts them.
func processes() []process {
	return slices.Concat(storingProcesses(), commandsProcesses(), []process{
		{
			name:      background.WatchPostmaster, // package claim takes its lock
			unbounded: watchPostmaster,
		},
		{
			name:    background.FollowNewPrimary,
			timeout: hold.FollowerTimeout,
			run:     (*agent).followNewPrimary,
		},
		{
			name:    background.AwaitReplay,
			timeout: 2 * replay.WatchTimeout,
			run:     (*agent).awaitReplay,
		},
		{
			name:    background.RestartPrimary,
			timeout: 2 * time.Minute,
			run: func(a *agent, ctx context.Context) (ocf.ExitCode, error) {
				return a.Restarts.RestartPrimary(ctx)
			},
		},
		{
			name:    background.BackfillArchive,
			lock:    func(a *assembly.Parts) string { return a.Dir.Path(archive.LockSuffix) },
			timeout: archive.BackfillTimeout,
			run:     func(a *agent, ctx context.Context) (ocf.ExitCode, error) { return a.Archive.Backfill(ctx) },
		},
		{
			name:    background.ArchiveKept,
			lock:    func(a *assembly.Parts) string { return a.Dir.Path(archive.KeptLockSuffix) },
			timeout: archive.KeptTimeout,
			run:     func(a *agent, ctx context.Context) (ocf.ExitCode, error) { return a.Archive.ArchiveKept(ctx) },
		},
		{
			name:    background.TryOutsiders,
			lock:    func(a *assembly.Parts) string { return a.Dir.Path(outsider.LockSuffix) },
			timeout: outsider.TrialTimeout,
			run:     func(a *agent, ctx context.Context) (ocf.ExitCode, error) { return a.Outsiders.RunTrial(ctx) },
		},
		{
			name:    background.TryChanges,
			lock:    func(a *assembly.Parts) string { return a.Dir.Path(follower.LockSuffix) },
			timeout: follower.TrialTimeout,
			run:     func(a *agent, ctx context.Context) (ocf.ExitCode, error) { return a.Follower.Try(ctx) },
		},
		{
			name:    background.LookUpNames,
			lock:    func(a *assembly.Parts) string { return a.Dir.Path(upstream.LockSuffix) },
			timeout: upstream.LookupTimeout,
			run:     func(a *agent, ctx context.Context) (ocf.ExitCode, error) { return a.Addresses.LookUp(ctx) },
		},
		{
			name:    background.AlterSubscriptions,
			lock:    func(a *assembly.Parts) string { return a.Dir.Path(subscription.LockSuffix) },
			timeout: subscription.Timeout,
			run:     func(a *agent, ctx context.Context) (ocf.ExitCode, error) { return a.Subscriptions.Alter(ctx) },
		},
		{
			name:    background.ResumePools,
			timeout: leftover.ResumeTimeout,
			run:     func(a *agent, ctx context.Context) (ocf.ExitCode, error) { return a.Leftovers.ResumePools(ctx) },
		},
		{
			name: background.FindCause,
			run:  func(a *agent, ctx context.Context) (ocf.ExitCode, error) { return a.Cause.Find(ctx) },
		},
	})
}

// commandsProcesses returns those whose code is in the packages of the commands.
func commandsProcesses() []process {
	return []process{
		{
			name: background.RepairStandby, // package commands runs it
			lock: func(a *assembly.Parts) string { return journal.RepairLock(a.RunDir, a.Req.Instance) },
		},
		{
			name: background.HoldLease, // package leasing runs it
			lock: func(a *assembly.Parts) string { return background.LeaseLock(a.RunDir, a.Req.Instance) },
		},
		{name: background.KeepPools}, // package commands starts and runs it
	}
}

// storingProcesses returns those that write to a disk, so that no action hangs with it.
func storingProcesses() []process {
	return []process{
		{name: background.StoreJournal, unbounded: storeJournal},
		{
			name:      background.StoreRecord, // a vote waits for its exit code
			unbounded: storeRecord,
		},
		{
			name:    background.StoreClients,
			lock:    func(a *assembly.Parts) string { return a.Dir.Path(clients.LockSuffix) },
			timeout: clients.StoreTimeout,
			run: func(a *agent, ctx context.Context) (ocf.ExitCode, error) {
				return a.Clients.Store(ctx, a.Nodes.OwnAddresses())
			},
		},
	}
}

// backgroundProcess finds a process by its name. The result is zero if there is none.
func backgroundProcess(name background.Name) process {
	for _, p := range processes() {
		if p.name == name {
			return p
		}
	}
	return process{}
}

// limitsOf returns how the launcher is to start a process.
func limitsOf(a *assembly.Parts, name background.Name) background.Limits {
	p := backgroundProcess(name)
	l := background.Limits{Timeout: p.timeout}
	if p.lock != nil {
		l.Lock = p.lock(a)
	}
	return l
}

// followNewPrimary resumes the WAL receiver. PostgreSQL starts the next one only when it has replayed all its WAL.
func (a *agent) followNewPrimary(ctx context.Context) (ocf.ExitCode, error) {
	code, err := a.Receiver.Follow(ctx)
	a.Standby.ClearReplay(ctx, false)
	return code, err
}

func watchPostmaster(ctx context.Context, sys system.System, p Process, req ocf.Request, log *ocf.Logger) ocf.ExitCode {
	return newAgent(ctx, sys, p, req, log, nil).Crashes.Watch(ctx)
}

func storeRecord(_ context.Context, _ system.System, p Process, req ocf.Request, _ *ocf.Logger) ocf.ExitCode {
	return system.StoreRecord(p.Environ, req.Instance, p.Stderr)
}
