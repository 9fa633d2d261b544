package reason

import (
	"strings"

	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/metadata"
)

// RepairStorageHelp is the advice for storage that hangs.
const RepairStorageHelp = "repair the storage (dmesg, multipath -ll), or thaw it (fsfreeze -u)"

// The exit reasons. The reference page is generated from this table.
var (
	UnknownAction = register(ocf.Reason{
		Name: "unknown-action", Code: ocf.ErrUnimplemented,
		Text: "unknown action %q, expected one of %s",
		Help: "pgsqlms --help lists the commands for administrators; only Pacemaker calls the actions",
	})
	User = register(ocf.Reason{
		Name: "system-user", Code: ocf.ErrInstalled,
		Text: "parameter system_user: no user %q on this node",
		Help: "create the user, or set system_user to the owner of the data directory",
	})
	Path = register(ocf.Reason{
		Name: "path", Code: ocf.ErrArgs,
		Text: "parameter %s: found %q, expected an absolute path",
		Help: "give the whole path, from the first slash on",
	})
	Notify = register(ocf.Reason{
		Name: "notify", Code: ocf.ErrConfigured,
		Text: "meta attribute notify of the clone: found %q, expected true",
		Help: "set it: crm_resource --meta -r RESOURCE -p notify -v true",
	})
	PromotedMax = register(ocf.Reason{
		Name: "promoted-max", Code: ocf.ErrConfigured,
		Text: "meta attribute promoted-max of the clone: found %q, expected 1",
		Help: "set promoted-max to 1, or leave it out: there is one primary",
	})
	Clone = register(ocf.Reason{
		Name: "clone", Code: ocf.ErrConfigured,
		Text: "the resource %q is not a promotable clone",
		Help: "wrap it in one: pcs resource promotable RESOURCE and pcs resource meta RESOURCE-clone notify=true, or " +
			"crm configure clone RESOURCE-clone RESOURCE meta promotable=true notify=true; then crm_resource " +
			"--cleanup -r RESOURCE",
	})
	CloneNodeMax = register(ocf.Reason{
		Name: "clone-node-max", Code: ocf.ErrConfigured,
		Text: "meta attribute clone-node-max of the clone: found %q, expected 1",
		Help: "set clone-node-max to 1, or leave it out: one instance a node",
	})
	GloballyUnique = register(ocf.Reason{
		Name: "globally-unique", Code: ocf.ErrConfigured,
		Text: "meta attribute globally-unique of the clone: found %q, expected false",
		Help: "set globally-unique to false, or leave it out: each node runs one instance",
	})
	FeatureSet = register(ocf.Reason{
		Name: "feature-set", Code: ocf.ErrInstalled,
		Text: "crm_feature_set: found %q, expected a version above 3.0.9 (Pacemaker 1.1.13)",
		Help: "run the agent from Pacemaker 1.1.13 or newer",
	})
	Binaries = register(ocf.Reason{
		Name: "binaries", Code: ocf.ErrInstalled,
		Text: ocf.AfterCause + "PostgreSQL's binaries in %s (parameter bindir) cannot be used",
		Help: "install PostgreSQL's server on this node, and set bindir to the directory of pg_ctl",
	})
	Version = register(ocf.Reason{
		Name: "version", Code: ocf.ErrInstalled,
		Text: ocf.AfterCause + "PostgreSQL in %s does not fit the data in %s",
		Help: "set bindir to the binaries of the data's major version, or upgrade the data with pg_upgrade",
	})
	RejoinUnfinished = register(ocf.Reason{
		Name: "rejoin-unfinished", Code: ocf.ErrArgs,
		Text: "a rejoin of %s is running or was interrupted: there is %s",
		Help: "run pgsqlms rejoin on this node, which starts over; do not start PostgreSQL by hand",
	})
	DataDir = register(ocf.Reason{
		Name: "data-directory", Code: ocf.ErrArgs,
		Text: ocf.AfterCause + "the data directory cannot be used",
		Help: "set pgdata (and datadir, when data_directory differs) to the directory that holds PG_VERSION",
	})
	DataNotMounted = register(ocf.Reason{
		Name: "data-not-mounted", Code: ocf.ErrArgs,
		Text: "nothing is mounted on %s, expected a volume there by fstab or a mount unit",
		Help: "mount it, then crm_resource --cleanup -r RESOURCE; so that Pacemaker waits for it at boot, " +
			"add RequiresMountsFor= with that path under [Unit] with systemctl edit pacemaker.service",
	})
	DataDirSetting = register(ocf.Reason{
		Name: "data-directory-setting", Code: ocf.ErrArgs,
		Text: "data_directory in PostgreSQL's configuration is %q, expected %q, as parameter datadir or pgdata says",
		Help: "set datadir to that directory, and pgdata to the one of postgresql.conf, or correct data_directory",
	})
	DataDirPerm = register(ocf.Reason{
		Name: "data-directory-permissions", Code: ocf.ErrPerm,
		Text: "the data directory has the wrong owner or mode",
		Help: "if no link leads to another directory, give it the owner system_user and the mode 0700 or 0750, as " +
			"PostgreSQL itself demands",
	})
	PidFile = register(ocf.Reason{
		Name: "postmaster-pid", Code: ocf.ErrArgs,
		Text: "%s is not a regular file, expected a regular file or none",
		Help: "remove it: PostgreSQL does not start while it is there",
	})
	Control = register(ocf.Reason{
		Name: "pg-control", Code: ocf.ErrArgs,
		Text: ocf.AfterCause + "global/pg_control of %s is damaged or cannot be read",
		Help: "if pg_controldata cannot be run, correct bindir; if the file is damaged, restore the instance from a " +
			"backup or re-clone it from the primary",
	})
	RecoveryTemplate = register(ocf.Reason{
		Name: "recovery-template", Code: ocf.ErrArgs,
		Text: "parameter recovery_template: %s exists, and PostgreSQL %d does not know recovery.conf",
		Help: "remove the file and put its settings into postgresql.conf",
	})
	Settings = register(ocf.Reason{
		Name: "settings", Code: ocf.ErrArgs,
		Text: ocf.AfterCause + "PostgreSQL's settings cannot be read with postgres -C from %s",
		Help: "run the command as system_user, and repair what it reports",
	})
	ApplicationName = register(ocf.Reason{
		Name: "application-name", Code: ocf.ErrArgs,
		Text: "primary_conninfo has application_name %q, expected this node's name in the cluster, %q",
		Help: "set application_name in primary_conninfo to what crm_node -n prints on this node",
	})
	RecoveryTargetTimeline = register(ocf.Reason{
		Name: "recovery-target-timeline", Code: ocf.ErrArgs,
		Text: "recovery_target_timeline is %q, expected latest",
		Help: "set recovery_target_timeline to latest: without it a standby cannot follow a new primary",
	})
	RecoveryTarget = register(ocf.Reason{
		Name: "recovery-target", Code: ocf.ErrArgs,
		Text: "%s is set to %q, expected it not to be set",
		Help: "remove the recovery target: a standby must replay all it receives",
	})
	HotStandby = register(ocf.Reason{
		Name: "hot-standby", Code: ocf.ErrArgs,
		Text: "hot_standby is %q, expected on",
		Help: "set hot_standby to on: the agent asks a standby for its position by SQL",
	})
	WALLevel = register(ocf.Reason{
		Name: "wal-level", Code: ocf.ErrArgs,
		Text: "wal_level is %q, expected replica or logical",
		Help: "set wal_level to replica: minimal cannot be streamed",
	})
	NoWALSenders = register(ocf.Reason{
		Name: "wal-senders", Code: ocf.ErrArgs,
		Text: "max_wal_senders is 0, expected at least the number of nodes",
		Help: "raise max_wal_senders: with 0 no standby can stream, and commits wait for none",
	})
	CheckTimedOut = register(ocf.Reason{
		Name: "late", Code: ocf.ErrGeneric,
		Text: "the configuration could not be checked within %s",
		Help: "check for an overloaded machine, and for storage that hangs; if the machine is always this slow, " +
			"raise the timeout of the operation",
	})
	CheckNotRun = register(ocf.Reason{
		Name: "unchecked", Code: ocf.ErrGeneric,
		Text: ocf.AfterCause + "the configuration could not be checked",
		Help: "check the kernel's log for a lack of memory or processes, and check with getent passwd that " +
			"system_user is known; then crm_resource --cleanup -r RESOURCE --node NODE",
	})
	StandbySignalDenied = register(ocf.Reason{
		Name: "standby-signal", Code: ocf.ErrPerm,
		Text: ocf.AfterCause + "the instance cannot be set up as a standby",
		Help: "give system_user the right to write to the data directory",
	})
	Start = register(ocf.Reason{
		Name: "start", Code: ocf.ErrGeneric,
		Text: ocf.AfterCause + "PostgreSQL did not start as a standby from %s",
		Help: "repair what PostgreSQL names, then crm_resource --cleanup -r RESOURCE --node NODE; the first messages " +
			"of a start are in the file that the reason names, later ones in PostgreSQL's own log",
	})
	TablespaceDirectory = register(ocf.Reason{
		Name: "tablespace-directory", Code: ocf.ErrGeneric,
		Text: "a new tablespace lacks its directory",
		Help: "on this node, mount its volume if it has one, and create that directory with PostgreSQL's user as " +
			"its owner; then crm_resource --cleanup -r RESOURCE --node NODE",
	})
	StartOnPrimary = register(ocf.Reason{
		Name: "start-on-primary", Code: ocf.ErrGeneric,
		Text: "the instance in %s already runs as a primary, expected a stopped instance or a standby",
		Help: "demote it, or let Pacemaker find it: crm_resource --refresh",
	})
	StartOnPromoting = register(ocf.Reason{
		Name: "start-on-promoting", Code: ocf.ErrGeneric,
		Text: "the instance in %s already runs and is being promoted, expected a stopped instance or a standby",
		Help: "demote it, or let Pacemaker find it: crm_resource --refresh",
	})
	Stop = register(ocf.Reason{
		Name: "stop", Code: ocf.ErrGeneric,
		Text: "the instance in %s is not down: %s",
		Help: "end the processes named; otherwise Pacemaker fences the node",
	})
	UncleanShutdown = register(ocf.Reason{
		Name: "demote-state", Code: ocf.ErrGeneric,
		Text: "after the shutdown of a demotion pg_control says %q, expected %q",
		Help: "read PostgreSQL's log: it says what disturbed the shutdown",
	})
	Orphans = register(ocf.Reason{
		Name: "orphans", Code: ocf.ErrGeneric,
		Text: "the postmaster of %s is gone, but some of its processes still run: %s",
		Help: "the agent's stop ends them; without Pacemaker, end the processes named",
	})
	OrphansPromoted = register(ocf.Reason{
		Name: "orphans-primary", Code: ocf.FailedPromoted,
		Text: "the postmaster of the primary in %s is gone, but some of its processes still run: %s",
		Help: "the agent's stop ends them; without Pacemaker, end the processes named",
	})
	CrashedPrimary = register(ocf.Reason{
		Name: "crashed-primary", Code: ocf.FailedPromoted,
		Text: "the primary in %s crashed: it does not run, and pg_control says %q",
		Help: "Pacemaker recovers it; read PostgreSQL's log for the cause",
	})
	LongReplay = register(ocf.Reason{
		Name: "long-replay", Code: ocf.FailedPromoted,
		Text: "a process of PostgreSQL crashed, and %d MB of WAL are left to replay: a standby takes over",
		Help: "nothing to do: Pacemaker promotes another node; read PostgreSQL's log for the cause of the crash",
	})
	CrashedStandby = register(ocf.Reason{
		Name: "crashed-standby", Code: ocf.ErrGeneric,
		Text: "the standby in %s crashed: it does not run, and pg_control says %q",
		Help: "Pacemaker recovers it; read PostgreSQL's log for the cause",
	})
	Unreachable = register(ocf.Reason{
		Name: "unreachable", Code: ocf.Degraded,
		Text: "the agent cannot ask PostgreSQL (postmaster %d): it does not answer at %s",
		Help: "if its socket was removed, restart PostgreSQL at a quiet time; until then it goes on running, and " +
			"clients over TCP notice nothing",
	})
	WrongAddress = register(ocf.Reason{
		Name: "elsewhere", Code: ocf.Degraded,
		Text: "PostgreSQL listens at %s, not at %s",
		Help: "set pghost and pgport to where it listens: crm_resource -r RESOURCE -p pghost -v DIRECTORY",
	})
	LoginRefused = register(ocf.Reason{
		Name: "kept-out", Code: ocf.Degraded,
		Text: "PostgreSQL refuses the agent's connection",
		Help: "repair the cause that PostgreSQL names; the agent connects to the database postgres as system_user, " +
			"whose role there needs superuser rights",
	})
	Hung = register(ocf.Reason{
		Name: "hung", Code: ocf.ErrGeneric,
		Text: "PostgreSQL does not answer (postmaster %d, %s)",
		Help: "Pacemaker recovers it; check for a stopped process, a full disk, or storage that hangs",
	})
	StorageHangs = register(ocf.Reason{
		Name: "storage-hangs", Code: ocf.ErrArgs,
		Text: election.StatusStorageHangs.Text(
			": the primary wrote no WAL for %s while process %d waited for its disk"),
		Help: RepairStorageHelp + "; then crm_resource --cleanup -r RESOURCE --node NODE",
	})
	StorageStillHangs = register(ocf.Reason{
		Name: "storage-still-hangs", Code: ocf.ErrGeneric,
		Text: "PostgreSQL cannot run while its storage hangs: %s",
		Help: RepairStorageHelp + ", or reboot the node; then crm_resource --cleanup -r RESOURCE --node NODE",
	})
	StillStarting = register(ocf.Reason{
		Name: "starting", Code: ocf.ErrGeneric,
		Text: "PostgreSQL (postmaster %d) still refuses connections after %s",
		Help: "crash recovery takes longer than the timeout of the operation: raise that timeout",
	})
	RoleUnknown = register(ocf.Reason{
		Name: "state", Code: ocf.ErrGeneric,
		Text: ocf.AfterCause + "PostgreSQL (postmaster %d) cannot be asked for its role, and pg_control says %q",
		Help: "read PostgreSQL's log",
	})
	ActionTimedOut = register(ocf.Reason{
		Name: "overdue", Code: ocf.ErrGeneric,
		Text: "%s gave up after its timeout of %s: the operating system did not answer",
		Help: "check for storage that hangs, in the kernel's log and with ps for processes in state D",
	})
	Internal = register(ocf.Reason{
		Name: "internal-error", Code: ocf.ErrGeneric,
		Text: "a bug in the agent: %v",
		Help: "report it as pgsqlms --help says, with the stack from the log; PostgreSQL itself may be healthy",
	})
	NotRunning = register(ocf.Reason{
		Name: "not-running", Code: ocf.NotRunning,
		Text: "the instance in %s does not run, expected a running standby to %s",
		Help: "let Pacemaker start it: crm_resource --cleanup -r RESOURCE --node NODE; or, by hand, crm_resource " +
			"--force-start -r RESOURCE on this node",
	})
	StateUnknown = register(ocf.Reason{
		Name: "ask", Code: ocf.ErrGeneric,
		Text: ocf.AfterCause + "the instance in %s cannot be asked for its state",
		Help: "read PostgreSQL's log",
	})
	NotifyLists = register(ocf.Reason{
		Name: "notify-lists", Code: ocf.ErrGeneric,
		Text: "Pacemaker's list of nodes cannot be used, so no node can be asked for its vote",
		Help: "check the names of the nodes: crm_node -l",
	})
	NotifyDisabled = register(ocf.Reason{
		Name: "promote-notify", Code: ocf.ErrGeneric,
		Text: "Pacemaker does not say which nodes can vote: meta attribute notify of the clone is %q, expected true",
		Help: "set it: crm_resource --meta -r RESOURCE -p notify -v true; a standby's " +
			"monitor then finds out which node to promote",
	})
	ManualPromotion = register(ocf.Reason{
		Name: "promote-by-hand", Code: ocf.ErrGeneric,
		Text: "the standby in %s receives WAL from a primary, so a promotion by hand would make a second one",
		Help: "switch over instead: pgsqlms switchover NODE",
	})
	OwnPositionUnknown = register(ocf.Reason{
		Name: "own-vote", Code: ocf.ErrGeneric,
		Text: ocf.AfterCause + "this node cannot tell how much WAL it holds",
		Help: "read PostgreSQL's log, and check pacemaker-based on this node; no node is promoted until a standby's " +
			"monitor has collected the votes",
	})
	VotesUnavailable = register(ocf.Reason{
		Name: "votes", Code: ocf.ErrGeneric,
		Text: ocf.AfterCause + "the other nodes cannot be asked how much WAL they hold",
		Help: "check pacemaker-attrd on this node; Pacemaker tries the promotion again",
	})
	BetterCandidate = register(ocf.Reason{
		Name: "better-candidate", Code: ocf.ErrGeneric,
		Text: "%s holds more WAL (%s) than this node (%s): promoting it instead",
		Help: "nothing to do: Pacemaker promotes the other node next. If pgsqlms status shows a rule that prevents " +
			"that, remove the rule, or stop the other instance, which gives up the WAL that only it has",
	})
	PrimaryRuns = register(ocf.Reason{
		Name: "primary-runs", Code: ocf.ErrGeneric,
		Text: "%s runs as the primary, and remains the primary",
		Help: "nothing to do: Pacemaker had mistaken that node for a standby, and promotes it again",
	})
	OldPrimaryStillSends = register(ocf.Reason{
		Name: "old-primary-lives", Code: ocf.ErrGeneric,
		Text: "not promoted: the old primary still sends WAL, from %s, though Pacemaker says that it is stopped or " +
			"fenced",
		Help: "if this lasts, switch the old primary's node off by hand; then find out why its fence device reports " +
			"success while the node runs (stonith_admin --history '*', and its delay and power_wait parameters)",
	})
	PrimaryAnswers = register(ocf.Reason{
		Name: "primary-answers", Code: ocf.ErrGeneric,
		Text: "not promoted: a primary, or its standby, answers at %s, where primary_conninfo leads; expected none",
		Help: "if the cluster is to follow another site: pgsqlms site follow HOST. To take over, stop that primary, " +
			"and then: pgsqlms site promote",
	})
	FollowsForeignPrimary = register(ocf.Reason{
		Name: "follows-outside", Code: ocf.ErrGeneric,
		Text: "not promoted: %s",
		Help: "declare that site: pgsqlms site follow HOST; then, if its primary is stopped permanently: pgsqlms " +
			"site promote",
	})
	NoQuorum = register(ocf.Reason{
		Name: "no-quorum", Code: ocf.ErrGeneric,
		Text: "not promoted: this partition has no quorum, and the other nodes may be promoting one of theirs; " +
			"expected a quorum",
		Help: "repair the network between the nodes (corosync-quorumtool -s); then pgsqlms status",
	})
	QuorumUnknown = register(ocf.Reason{
		Name: "quorum-unknown", Code: ocf.ErrGeneric,
		Text: ocf.AfterCause + "not promoted: the CIB does not say whether this partition has a quorum",
		Help: "check pacemaker-based on this node; Pacemaker tries the promotion again",
	})
	Superseded = register(ocf.Reason{
		Name: "superseded", Code: ocf.FailedPromoted,
		Text: "%s was promoted while this primary ran on timeline %d: it is shut down",
		Help: "find out why this node was not fenced (stonith_admin --history NODE); " +
			"if the two nodes never ran at the same time, compare their clocks and agent versions; then pgsqlms status",
	})
	OldPrimaryAnswers = register(ocf.Reason{
		Name: "old-primary-answers", Code: ocf.ErrGeneric,
		Text: "an old primary answers at %s, on timeline %d, which the cluster has left: this standby does not connect",
		Help: "switch that node off by hand, and find out why its fencing did not; then crm_resource --cleanup -r " +
			"RESOURCE --node NODE",
	})
	VoteNotStored = register(ocf.Reason{
		Name: "vote-not-stored", Code: ocf.ErrGeneric,
		Text: "not promoted: %s has not stored a vote for this promotion, or has a newer promotion record " +
			"than the CIB",
		Help: "the promotion is tried again; if it is refused again, check that PostgreSQL runs on the named node, " +
			"and read that node's log",
	})
	ReceivedAfterVote = register(ocf.Reason{
		Name: "moved-after-vote", Code: ocf.ErrGeneric,
		Text: "not promoted: this node voted with WAL up to %s, and has received WAL up to %s since: a primary still " +
			"sends it",
		Help: "make sure that the old primary's node is off; Pacemaker tries the promotion again",
	})
	OutsiderUnfetched = register(ocf.Reason{
		Name: "outsider-unfetched", Code: ocf.ErrGeneric,
		Text: "not promoted: %s cannot be fetched",
		Help: "repair restore_command or the server behind it, or bring the last primary back; the promotion then " +
			"goes on automatically; if it is only slow, raise the timeout of promote",
	})
	AwaitsVotes = register(ocf.Reason{
		Name: "awaits-votes", Code: ocf.ErrGeneric,
		Text: election.NotPromoted + "%s",
		Help: "start that node, the promotion then goes on automatically; if it is lost permanently, and what only " +
			"it held may be lost: pgsqlms failover",
	})
	CatchUpFailed = register(ocf.Reason{
		Name: "catch-up-failed", Code: ocf.ErrGeneric,
		Text: "not promoted: this node has to fetch and replay WAL first",
		Help: "it is tried again automatically; the user of primary_conninfo must be able to connect to the other " +
			"standbys by their node names",
	})
	NeverPrimary = register(ocf.Reason{
		Name: "never-primary", Code: ocf.ErrGeneric,
		Text: "not promoted: %s is a delayed standby, or is banned from the promoted role",
		Help: "promote another node, or remove recovery_min_apply_delay or the constraint",
	})
	Inconsistent = register(ocf.Reason{
		Name: "inconsistent", Code: ocf.ErrGeneric,
		Text: "not promoted: the WAL in %s ends before the data are consistent",
		Help: "nothing to do if another node is promoted; otherwise start the last primary, which has the rest of " +
			"that WAL",
	})
	AwaitsReplay = register(ocf.Reason{
		Name: "awaits-replay", Code: ocf.ErrGeneric,
		Text: election.NotPromoted + "%s",
		Help: "nothing to do: the promotion goes on when that node has replayed its WAL, and pgsqlms status shows " +
			"how far it is",
	})
	UnrecordedPrimary = register(ocf.Reason{
		Name: "not-the-clusters", Code: ocf.ErrGeneric,
		Text: "the instance in %s is a primary on timeline %d, but the cluster did not promote it: the cluster's " +
			"last promotion was of %s, to timeline %d",
		Help: "nothing to do if it was promoted by mistake: Pacemaker stops it and promotes another node",
	})
	ForeignHistory = register(ocf.Reason{
		Name: "no-lineage", Code: ocf.ErrGeneric,
		Text: "not promoted: %s",
		Help: "pgsqlms explain; only if the data was restored on purpose: disable the resource, then pgsqlms adopt " +
			"on that node",
	})
	Diverged = register(ocf.Reason{
		Name: "diverged", Code: ocf.ErrGeneric,
		Text: election.StatusDiverged.Text(
			": left timeline %d at %s, %d bytes of WAL beyond it are not the primary's, in %s"),
		Help: "run pgsqlms rejoin on this node; first save its rows if pgsqlms status says that it may hold " +
			"acknowledged commits",
	})
	StaleTargetTimeline = register(ocf.Reason{
		Name: "astray", Code: ocf.ErrGeneric,
		Text: "this standby waits for timeline %d, but the primary's timeline %d does not descend from it: " +
			"PostgreSQL must be restarted, in %s",
		Help: "nothing to do: Pacemaker stops and starts the instance; crm_resource --cleanup -r RESOURCE --node " +
			"NODE clears the failed monitor",
	})
	CutRecord = register(ocf.Reason{
		Name: "half-segment", Code: ocf.ErrGeneric,
		Text: "this standby waits for the end of a WAL record that the primary's timeline %d does not have: " +
			"PostgreSQL must be restarted, in %s",
		Help: "nothing to do: Pacemaker stops and starts the instance; crm_resource --cleanup -r RESOURCE --node " +
			"NODE clears the failed monitor",
	})
	SwitchoverCancelled = register(ocf.Reason{
		Name: "switchover-cancelled", Code: ocf.ErrGeneric,
		Text: "switchover cancelled: this node has WAL up to %s, the old primary %s wrote up to %s",
		Help: "nothing was lost: the old primary is promoted again; before you try again, find out why this node " +
			"does not receive WAL; then crm_resource --cleanup -r RESOURCE --node NODE",
	})
	SwitchoverUnproved = register(ocf.Reason{
		Name: "switchover-unproved", Code: ocf.ErrGeneric,
		Text: "switchover cancelled: the old primary %s did not say where its WAL ends within %s, and nothing proves " +
			"that the WAL of this node, up to %s, is complete",
		Help: "read the log of the old primary's demotion, and check pacemaker-attrd on both nodes",
	})
	SwitchoverOrFenced = register(ocf.Reason{
		Name: "switchover-or-fenced", Code: ocf.ErrGeneric,
		Text: "switchover cancelled: the old primary %s did not say where its WAL ends, and may have been fenced: " +
			"the state file in %s lacks Pacemaker's notification of the demotion",
		Help: "if the old primary is lost, an election follows automatically. Check with df that the directory of " +
			"the state file has free space",
	})
	RecordNotWritten = register(ocf.Reason{
		Name: "record", Code: ocf.ErrGeneric,
		Text: ocf.AfterCause + "the promotion cannot be written into the cluster's configuration",
		Help: "check pacemaker-based on this node; Pacemaker tries the promotion again",
	})
	SyncNames = register(ocf.Reason{
		Name: "synchronous-standby-names", Code: ocf.ErrGeneric,
		Text: "not promoted: synchronous_standby_names of %s is not understood: a later election would not know " +
			"whose vote it needs",
		Help: "write the setting in a simpler form on every node and reload; or crm_resource -r RESOURCE -p " +
			"sync_guard -v false, and back to true as soon as there is a primary",
	})
	Delayed = register(ocf.Reason{
		Name: "delayed", Code: ocf.ErrGeneric,
		Text: "this standby has a recovery_min_apply_delay of %s, expected 0: a delayed standby is never promoted",
		Help: "promote another node; or set recovery_min_apply_delay = 0 here, and reload",
	})
	Promote = register(ocf.Reason{
		Name: "promote", Code: ocf.ErrGeneric,
		Text: "the instance in %s was told to promote and does not accept writes yet",
		Help: "read PostgreSQL's log",
	})
	Reload = register(ocf.Reason{
		Name: "reload", Code: ocf.ErrGeneric,
		Text: ocf.AfterCause + "the instance in %s could not be told to reload",
		Help: "read PostgreSQL's log",
	})
	ClusterTools = register(ocf.Reason{
		Name: "cluster-tools", Code: ocf.ErrInstalled,
		Text: ocf.AfterCause + "Pacemaker's tools cannot be used on this node",
		Help: "install pacemaker-cli-utils (pacemaker-cli), and check that crm_node -n works",
	})
	StandbySignalNotRegular = register(ocf.Reason{
		Name: "standby-signal-file", Code: ocf.ErrArgs,
		Text: ocf.AfterCause + "the instance cannot be set up as a standby",
		Help: "remove standby.signal in the data directory: it is not a regular file",
	})
)

// WrongValue returns the reason for refusing the value of a parameter that has a metadata.IfWrong.
func WrongValue(p metadata.Parameter) ocf.Reason {
	return ocf.Reason{
		Name: strings.ReplaceAll(p.Name, "_", "-"), Code: ocf.ErrConfigured,
		Text: "parameter " + p.Name + ": found %q, expected " + p.IfWrong.Expected,
		Help: p.IfWrong.Advice,
	}
}

// All returns all reasons for the reference page: those of the parameters, and then the table above.
func All() (all []ocf.Reason) {
	for _, p := range metadata.Parameters() {
		if p.IfWrong != nil {
			all = append(all, WrongValue(p))
		}
	}
	return append(all, reasons...)
}

var reasons []ocf.Reason

// register adds a reason to those that All returns.
func register(r ocf.Reason) ocf.Reason {
	reasons = append(reasons, r)
	return r
}
