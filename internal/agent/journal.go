package agent

import (
	"cmp"
	"context"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/sys/runner"
)

// journalWriter returns a function that appends an entry to the journal below /run, where no disk can block it. Errors
// are only logged.
func journalWriter(host system.Journal, p Process, req ocf.Request, log *ocf.Logger) func(journal.Entry) {
	recent := recentJournal(p.Environ, req)
	return func(e journal.Entry) {
		if err := host.Note(recent, e); err != nil {
			log.Debugf("history and explain will not know of this action: %v", err)
		}
	}
}

// recentJournal returns the path of the journal below /run.
func recentJournal(environ []string, req ocf.Request) string {
	return journal.RecentPath(cmp.Or(runner.Variable(environ, "HA_RSCTMP"), journal.DefaultRecentDir), req.Instance)
}

// storeJournalLater starts the process store-journal if a role change has left entries to store.
//
// The entries are moved to /var/log/pgsqlms once they are 10 s old. A separate process does that, so that no action
// waits for a disk.
func (a *agent) storeJournalLater(ctx context.Context) {
	if !a.Host.ToStore(journal.RecentPath(a.Dir.Name(), a.Req.Instance)) {
		return
	}
	if err := a.Launcher.Start(ctx, background.StoreJournal); err != nil {
		a.Log.Debugf("the journal is not stored: %v", err)
	}
}

// storeJournal is the process store-journal. It copies the journal to the disk.
func storeJournal(_ context.Context, sys system.System, p Process, req ocf.Request, _ *ocf.Logger) ocf.ExitCode {
	dir := cmp.Or(runner.Variable(p.Environ, journal.DirVariable), journal.DefaultDir)
	if sys.Host.Store(recentJournal(p.Environ, req), journal.Path(dir, req.Instance)) != nil {
		return ocf.ErrGeneric
	}
	return ocf.Success
}
