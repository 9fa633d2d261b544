package system

import (
	"context"
	"io/fs"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/follow"
	"pgsqlms/internal/pg/hostlist"
	"pgsqlms/internal/pg/logical"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/readiness"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/pg/unlogged"
	"pgsqlms/internal/pg/volumes"
	"pgsqlms/internal/pg/wal"
)

// Postgres is this node's instance. pg.Instance documents each method.
type Postgres interface {
	Installation
	DataDirectory
	Postmaster
	Recovery
	Upstream
	WALArchive
	UnloggedTables

	// ApplySettings is settings.Apply, or settings.ApplyBeforeStart. It returns soon after ctx has ended, even if the
	// storage hangs.
	ApplySettings(ctx context.Context, wanted settings.List, beforeStart bool) (settings.Change, error)
	// KeepBlocks is blocks.Keep, and returns as soon.
	KeepBlocks(ctx context.Context, m blocks.Member) (blocks.Change, error)
	// These are follow.Run and follow.AlteredAt, and return as soon.
	Follow(ctx context.Context, m follow.Member) (follow.Result, error)
	// TryChanges is follow.Try.
	TryChanges(ctx context.Context, m follow.Member) error
	AlteredAt(ctx context.Context) time.Time
	// ApplyAccess is settings.ApplyAccess, and returns as soon.
	ApplyAccess(ctx context.Context, wanted settings.List, nodes settings.Nodes) (settings.Change, error)
	// DemandTLS is settings.DemandTLS, and returns as soon.
	DemandTLS(ctx context.Context, d settings.TLSDemand, nodes settings.Nodes) (settings.TLSChange, error)
	// TryTLSLogins uses the primary_conninfo in effect, and returns as soon.
	TryTLSLogins(ctx context.Context, nodes []string) (remote.TLSLogins, error)
	// UnrelatedFiles is conninfo.Client.Unrelated for the primary_conninfo in effect, and returns as soon.
	UnrelatedFiles(ctx context.Context, ignored pg.UserFiles) (pg.UserFiles, error)

	// ChangeSetting is settings.Alter. It, too, returns soon after ctx has ended.
	ChangeSetting(ctx context.Context, name, value string) error
	// These are settings.Authorship, Mark, IsMarked and GiveWay, and return as soon.
	ConfiguredAuthorship(ctx context.Context, name string) (query.Authorship, error)
	MarkSetting(ctx context.Context, name, value string) error
	IsMarked(ctx context.Context, name string) (bool, error)
	GiveWay(ctx context.Context, name string) error
	// WALSpace returns the space of the file system of pg_wal, as soon.
	WALSpace(ctx context.Context) (volumes.Space, error)

	ConfiguredSlots(ctx context.Context) (logical.State, error) // see logical.ReadFiles
	Connect(ctx context.Context) (Conn, error)
	OpenSubscriber(ctx context.Context, database string) (Subscriber, error) // "" for the usual database
	OpenRestorer(ctx context.Context) (Restorer, error)
	WithSetting(name, value string) Postgres
	CommitWait(ctx context.Context) (pg.CommitWait, error)
	WALSenders(ctx context.Context) ([]query.WALSender, error)
	Checkup(ctx context.Context) (query.Checkup, error)
	NextSizes(ctx context.Context) (map[string]int, error)
	ReleaseXmin(ctx context.Context, slot string, catalogXmin uint64) error
	Report(ctx context.Context) (query.Report, error)
	SetSlotFailover(ctx context.Context, slot string) error

	// SelfTest is readiness.Test. It, too, returns soon after ctx has ended.
	SelfTest(ctx context.Context, nodes []string) (readiness.SelfTest, error)
	Needs(ctx context.Context) (readiness.Needs, error) // see readiness.ReadNeeds
}

// Installation reads PostgreSQL's programs and configuration.
type Installation interface {
	CheckBinaries() error
	CheckVersion(ctx context.Context) error
	ConfiguredStatus(ctx context.Context) (query.Status, error)
	Conninfo(ctx context.Context) (pg.Conninfo, error)
	ConfiguredConninfo(ctx context.Context) (pg.Conninfo, error)
	HasFix(ctx context.Context, f datadir.Fix) bool
	InstalledVersion(ctx context.Context) (string, error)
	ReadConninfo(ctx context.Context, text string) (pg.Conninfo, error)
	Replaced() (file string, err error)
	SettingOverride(name string) string
	Settings(ctx context.Context, names ...string) (map[string]string, error)
	Version() (int, error)
}

// DataDirectory accesses the instance's files, whether or not a server runs.
type DataDirectory interface {
	Backlog(ctx context.Context, c datadir.ControlData) (end wal.Position, bytes uint64, err error)
	BackupLabel() (bool, error)
	CheckDataDir() error
	CompleteForks(ctx context.Context) (completed []datadir.Fork, err error)
	Control(ctx context.Context) (datadir.ControlData, error)
	CrashEnd(ctx context.Context, c datadir.ControlData) (found pg.CrashEnd, err error)
	EndAfter(ctx context.Context, from wal.Position, theirs wal.History) wal.Position
	EndsWithShutdown(ctx context.Context, end wal.Position) (shutdown bool, err error)
	HasGap(ctx context.Context, c datadir.ControlData) bool
	History(t wal.Timeline) (wal.History, error)
	IsRejoined() bool
	MissingSegment(ctx context.Context, c datadir.ControlData) (start wal.LSN)
	NewestTimeline() (newest wal.Timeline, err error)
	RaiseMinRecovery(ctx context.Context) (wal.LSN, error)
	RemoveHistory(ctx context.Context, t wal.Timeline) error
	ReplayEnd(ctx context.Context, c datadir.ControlData, from wal.Position) (wal.Position, error)
	SetStandby(ctx context.Context) error
	ShutdownEnd(ctx context.Context, c datadir.ControlData) (end wal.Position, ok bool)
	SkipTimeline(ctx context.Context, t wal.Timeline) error
	StandbySignal() (bool, error)
	WALPositionOnDisk(ctx context.Context) (datadir.WALPosition, error)
	WithCopiedWAL(ctx context.Context, c datadir.ControlData, whole wal.Position) (end wal.Position, unreplayed bool)
	UnfinishedRejoin() (found string, err error)
	HasSafetyCopy() bool // see newdata.DataDir.HasSafetyCopy
	CheckWritable() error
	FileType(path string) (fs.FileMode, error)
	IsDataDir(path string) (bool, error)
	MissingVolume() (mountPoint string) // see volumes.Missing

	// These two return soon after ctx has ended, even if the storage hangs. The second is volumes.MakeTablespace.
	TablespacesToReplay(ctx context.Context) (dirs []string, err error)
	MakeTablespace(ctx context.Context, dir string) (made bool, err error)
}

// Postmaster starts, inspects and signals the server's processes.
type Postmaster interface {
	Launch(ctx context.Context) (Launched, error)
	Watch() (Watched, error)
	Blocked(p pg.Processes) (waiters []pg.Waiter, walWriter uint64)
	ClearStalePidFile() (bool, error)
	EndPrograms(w pg.Worker, atOnce bool) error
	EndSender(w pg.Worker) error
	SendQueue(pid int) uint64
	EndSlotSync(w pg.Worker) error
	HasDelivered(w pg.Worker) bool
	HasPidFile() (bool, error)
	KillAll(p pg.Processes) error
	KillOrphans(ctx context.Context) error
	LeftPidFile(pid int) (bool, error)
	OnlyKilled(p pg.Processes) bool
	PostmasterStatus() pg.PostmasterStatus
	PreferRecovery(prefer bool) (tooEarly bool, err error)
	Processes() (pg.Processes, error)
	Reload(ctx context.Context) error
	RunningAs(uid uint32) ([]int, error)
	RunsWithout(name string) time.Duration
	Shutdown(ctx context.Context, mode pg.ShutdownMode) error
	WithSwitches(waiters []pg.Waiter) (found []pg.Waiter)
	Workers() ([]pg.Worker, error)
}

// Recovery covers a standby's replay, its WAL receiver and its promotion.
type Recovery interface {
	ClearReplay(ctx context.Context, clientsWait func() bool) (ended int, err error)
	CompleteSegments() (int, error)
	EndsInCutRecord(ctx context.Context) bool
	HaltReceiver(ctx context.Context) (halted bool, err error)
	Promote(ctx context.Context) error
	PromotedByFiles(ctx context.Context, before wal.Timeline) (bool, error)
	Promoting(ctx context.Context) (bool, error)
	PromotingByFiles() (bool, error)
	PromotionSignalled() (bool, error)
	Recovers() (bool, error)
	Recovery() (pg.Recovery, error)
	ReplayedLocalWAL(ctx context.Context) (bool, error)
	Replaying() (file string, err error)
	RestartReceiver(ctx context.Context) (bool, error)
	RestoreHangs(patience time.Duration) string
	RestoreRunsFor() time.Duration
	Restoring(lately time.Duration) (yes bool)
	ResumeReceiver() error
	IsStandbyByFiles(ctx context.Context) (bool, error)
	WALPosition(ctx context.Context) (datadir.WALPosition, error)
	UnreadSender() (from string, err error)
	ToReplay(ctx context.Context, file string, segment uint64) (bytes uint64, err error)
}

// Upstream queries other servers with the instance's primary_conninfo.
type Upstream interface {
	AdvancePrimarySlot(ctx context.Context, slot string, to wal.LSN) error // see logical.AdvanceOnPrimary
	AskPrimary(ctx context.Context) (remote.Upstream, error)
	AskPrimaryClosed(ctx context.Context, held datadir.WALPosition) (remote.Upstream, error)
	AskPrimaryOrUseFiles(ctx context.Context) (remote.Upstream, error)
	AskPrimaryOffline(ctx context.Context, held datadir.WALPosition) (remote.Upstream, error)
	AwaitPrimary(ctx context.Context, host string) (u remote.Upstream, found bool, err error)
	CommitsAwaitReplay(ctx context.Context, standby string) (bool, error)
	FetchForks(ctx context.Context, h wal.History) error                      // see walcopy.FetchForks
	FetchWAL(ctx context.Context, from pg.Conninfo, until wal.Position) error // see walcopy.FromStandby
	FirstServer(ctx context.Context) (remote.Server, error)
	FlushedAt(ctx context.Context, c pg.Conninfo, system string) (wal.Position, error)
	IsPrimaryAt(ctx context.Context, c pg.Conninfo, system string) bool
	PrimarySlots(ctx context.Context) (logical.State, error) // see logical.ReadPrimary
	RecordLengthAt(ctx context.Context, c pg.Conninfo, begin wal.Position) (uint32, error)
	SenderIsStandby(ctx context.Context, address string) (bool, error)

	// These are route.Read, route.Set and route.Ask. They return soon after ctx has ended, even if the storage hangs.
	Route(ctx context.Context) (pg.Route, error)
	SetRoute(ctx context.Context, r pg.Route) error
	AskUpstream(ctx context.Context, r pg.Route, end wal.Position) (remote.Source, error)

	// These are hostlist.Read and hostlist.Set, and return as soon.
	Hosts(ctx context.Context) (hostlist.List, error)
	SetHosts(ctx context.Context, hosts []string) error

	// HostNames returns the names that the agent and the WAL receiver look up: these nodes, the hosts in
	// primary_conninfo, and the instance's own. It returns none without a primary_conninfo.
	HostNames(ctx context.Context, nodes []string) ([]string, error)
}

// WALArchive covers the archiver, the files in archive_status, and the segments that a former primary keeps.
type WALArchive interface {
	Archive(ctx context.Context, names []string) (refused []string, err error)
	MarkUnarchivedReady(names []string) error
	HasMark(name string, mark datadir.ArchiveMark) (bool, error)
	WALFiles(h wal.History) (files []datadir.WALFile, err error)
	MarkWALFile(name string, mark datadir.ArchiveMark) error
	MarkWALFiles(names []string, mark datadir.ArchiveMark) error
	PauseArchiver() error
	WakeArchiver() error
	WritePlaceholder(t wal.Timeline) error

	ArchiveEnd() (wal.Position, error)
	ArchiveSegment(ctx context.Context, name string, h wal.History) (taken bool, err error)
	DiscardSegment(name string) error
	IsUsersBackup(name string) bool
	KeptSegments() ([]string, error)
	LockData() (unlock func(), err error) // excludes a rejoin
	RemoveSegment(name string) error
	SpareSegments(ctx context.Context, of datadir.ClusterWAL) ([]string, error)

	// KeepUnarchived links the segments that the instance has yet to archive, and more, and pauses their recycling; see
	// datadir.KeptWALDir. It returns soon after ctx has ended, even if the storage hangs, and so do the next two.
	KeepUnarchived(ctx context.Context, more ...string) ([]string, error)
	ResumeRecycling(ctx context.Context) error // see settings.ResumeRecycling
	NoteArchiveEnd(ctx context.Context, end wal.Position) error
}

// UnloggedTables keeps their files through a start as a standby. These are unlogged.Keep, unlogged.Look and
// unlogged.Discard. The last two return soon after ctx has ended, even if the storage hangs.
type UnloggedTables interface {
	KeepUnlogged(ctx context.Context) (needsHook bool, err error)
	KeptUnlogged(ctx context.Context) (unlogged.Kept, error)
	DiscardUnlogged(ctx context.Context) error
}

// Conn is a connection to the instance. query.Conn documents each method.
type Conn interface {
	AdvanceSlot(ctx context.Context, name string, to wal.LSN) error
	Archived(ctx context.Context) (a query.Archived, err error)
	Archiving(ctx context.Context) (query.Archiving, error)
	Authorship(ctx context.Context, setting string) (query.Authorship, error)
	ChangeSetting(ctx context.Context, name, value string) error
	Checkpoint(ctx context.Context) error
	Close()
	DropSlot(ctx context.Context, name string) error
	EndSegment(ctx context.Context, at wal.LSN, restores bool) error
	EndSlotSyncSessions(ctx context.Context) (bool, error)
	InRecovery(ctx context.Context) (bool, error)
	LogicalSlots(ctx context.Context) (logical.State, error) // see logical.Read
	MakeSlot(ctx context.Context, name string) error
	MakeSlotUpTo(ctx context.Context, name string, limit wal.LSN) (made bool, err error)
	MemberSlots(ctx context.Context) (m query.MemberSlots, err error)
	Replay(ctx context.Context) (query.Replay, error)
	RequestCheckpoint(ctx context.Context) error
	Status(ctx context.Context) (query.Status, error)
	SwitchSegment(ctx context.Context) error
	SwitchSegmentIfSynchronous(ctx context.Context) error
	CommitsWaitFrom(ctx context.Context) (wal.LSN, error)
	WALUse(ctx context.Context) (query.WALUse, error)
}

// Subscriber is a connection that reads and changes subscriptions. query.Conn documents each method.
type Subscriber interface {
	Close()
	LimitWaits(ctx context.Context, limit time.Duration) error
	MakeWait(ctx context.Context, s query.Subscription) error
	Subscriptions(ctx context.Context) ([]query.Subscription, error)
}

// Launched is a server that was started and is not waited for, see pg.Launched.
type Launched interface {
	Exited() (bool, error)
	Killed() bool
	Pid() int
	Unapplied() []error
}

// Watched is a postmaster whose end can be waited for, see pg.Watched.
type Watched interface {
	Pid() int
	Close()
	Ended(ctx context.Context) error
}
