package background

import (
	"path/filepath"

	"pgsqlms/internal/store/journal"
	"pgsqlms/metadata"
)

// Name is the argument with which this program is started as a background process. None is an action of Pacemaker's.
// The names must not change: see docs/dev/upgrade.md.
type Name string

// The background processes.
const (
	WatchPostmaster    Name = "watch-postmaster"
	FollowNewPrimary   Name = "follow-new-primary"
	AwaitReplay        Name = "await-replay"
	BackfillArchive    Name = "archive-left-wal"
	ArchiveKept        Name = "archive-kept-wal"
	TryOutsiders       Name = "try-outsider-wal"
	TryChanges         Name = "try-changes"
	LookUpNames        Name = "look-up-names"
	AlterSubscriptions Name = "alter-subscriptions"
	RestartPrimary     Name = "restart-primary"
	FindCause          Name = journal.CauseAction
	StoreJournal       Name = journal.StoreAction
	StoreClients       Name = "store-clients"
	StoreRecord        Name = "store-record"
	HoldLease          Name = "hold-lease"
	RepairStandby      Name = metadata.RepairProcess
	KeepPools          Name = "keep-pools"
	ResumePools        Name = "resume-pools"
	AnnounceAddress    Name = "announce-address" // of the agent of the virtual IP
)

// LeaseLock returns the file in a directory below /run that the process HoldLease of a resource locks.
func LeaseLock(dir, resource string) string {
	return filepath.Join(dir, "pgsqlms-"+journal.FileName(resource)+".lease")
}
