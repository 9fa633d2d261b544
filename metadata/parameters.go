package metadata

import "slices"

// The names of the parameters. Code that reads one uses these, so that a wrong name does not compile.
const (
	SystemUser       = "system_user"
	BinDir           = "bindir"
	PGData           = "pgdata"
	DataDir          = "datadir"
	PGHost           = "pghost"
	PGPort           = "pgport"
	RecoveryTemplate = "recovery_template"
	StartOpts        = "start_opts"
	MaxLag           = "maxlag"
	SyncGuard        = "sync_guard"
	AfterCrash       = "after_crash"
	Sync             = "sync"
	SyncStandbys     = "sync_standbys"
	Repair           = "repair"
	RepairAttempts   = "repair_attempts"
	RepairKeep       = "repair_keep"
	RepairInPlace    = "repair_in_place"
	Slots            = "slots"
	PermanentSlots   = "permanent_slots"
	SyncOutsiders    = "sync_outsiders"
	LogicalFailover  = "logical_failover"
	Settings         = "settings"
	RemotePrimary    = "remote_primary"

	PauseRestoreCommand = "pause_restore_command"
)

// The values of after_crash.
const (
	AfterCrashAuto     = "auto"
	AfterCrashRecover  = "recover"
	AfterCrashFailover = "failover"
)

// The values of sync, besides none.
const (
	SyncStrict = "strict"
	SyncPrefer = "prefer"
)

// The values of repair.
const (
	RepairOff    = "off"
	RepairRewind = "rewind"
	RepairCopy   = "copy"
)

// RepairProcess is the first argument of the process that repairs a node's data without a person. The agent leaves it
// behind, and the code of `pgsqlms rejoin` does the work.
const RepairProcess = "repair-standby"

// Parameters returns the agent's parameters in the order in which they are shown.
func Parameters() []Parameter { return slices.Clone(parameters) }

// Names, types and defaults are those of PAF, so that an existing resource keeps its meaning; those from sync_guard to
// settings are new.
var parameters = []Parameter{
	{
		Name: SystemUser, Type: TypeString, Default: "postgres",
		Short: "Operating system user that owns the instance",
		Long: `The owner of the data directory. As this user the agent runs PostgreSQL's binaries, reads and writes ` +
			`the files of the data directory, and connects to the database. A database role of the same name with ` +
			`superuser rights must exist.`,
	},
	{
		Name: BinDir, Type: TypeString, Default: "/usr/bin",
		Short: "Directory of the PostgreSQL binaries",
		Long: `The directory of pg_ctl, postgres and pg_controldata, for example /usr/lib/postgresql/15/bin on ` +
			`Debian or /usr/pgsql-15/bin with the packages of the PGDG.`,
	},
	{
		Name: PGData, Type: TypeString, Default: "/var/lib/pgsql/data", Unique: true,
		Short: "Data directory, or directory of postgresql.conf",
		Long: `The directory that is given to pg_ctl with -D: the data directory, or the directory of ` +
			`postgresql.conf if that is kept elsewhere, as on Debian. Then set datadir as well.`,
	},
	{
		Name: DataDir, Type: TypeString, DefaultFrom: "the value of `pgdata`", Unique: true,
		Short: "Data directory, if postgresql.conf is kept elsewhere",
		Long: `The value of data_directory in postgresql.conf. It is needed only if postgresql.conf lies outside ` +
			`the data directory.`,
	},
	{
		Name: PGHost, Type: TypeString, Default: "/tmp",
		Short: "Socket directory or host name to connect to",
		Long: `The directory of the instance's Unix socket, or a host name or address of this node at which the ` +
			`instance listens. The packages of Debian and of the PGDG place the socket in /var/run/postgresql. The ` +
			`agent accepts no answer from another instance, from a virtual IP on another node, or from a connection ` +
			`pooler.`,
	},
	{
		Name: PGPort, Type: TypeInteger, Default: "5432",
		Short: "Port of the instance",
		Long:  `The port the instance listens on. The name of its unix socket contains it as well.`,
	},
	{
		Name: MaxLag, Type: TypeInteger, Default: "0",
		Short: "Do not promote a standby that lags by more than this number of bytes",
		Long: `If a standby's WAL is behind the primary's by more than this number of bytes, the standby gets a ` +
			`negative promotion score and is not promoted. 0 sets no limit. PostgreSQL's units can be used, as in ` +
			`16MB. If the primary is lost and no standby was within the limit, no standby is promoted. ` +
			`To promote the best one anyway, set the parameter to 0. ` +
			`The limit does not apply if nothing can be lost: the votes prove that the standby holds every ` +
			`acknowledged commit, or the primary was shut down and the standby holds all its WAL.`,
	},
	{
		Name: SyncGuard, Type: TypeBoolean, Default: "true",
		Short: "Promote a standby only if it is proved to hold every acknowledged commit",
		Long: `With synchronous replication, a commit is acknowledged when it is on the primary and on as many ` +
			`standbys as synchronous_standby_names asks for. If the primary is lost, true makes the promotion wait ` +
			`until enough nodes have voted to prove that no acknowledged commit is missing. The status names the ` +
			`nodes it waits for, and the promotion continues automatically when they are back. The command pgsqlms ` +
			`failover ends one such wait. With false, the best available standby is promoted at once, and ` +
			`acknowledged commits may be lost. Without synchronous replication the parameter has no effect.`,
	},
	{
		Name: AfterCrash, Type: TypeString, Default: AfterCrashAuto,
		Short: "After a crash of the primary: auto, recover or failover",
		Long: `If PostgreSQL crashes on the primary and its node survives, it has to replay the WAL since its last ` +
			`checkpoint. No client can write until the replay ends or a standby is promoted. ` +
			`The agent restarts the primary in place only if its WAL reaches what the standbys have flushed; it asks ` +
			`them as pgsqlms status does. If the monitor has an on-fail other than restart, the crash is left to ` +
			`that monitor. After a failover the crashed node may hold WAL that the new primary does not have, and ` +
			`then needs an automatic repair or pgsqlms rejoin.`,
		Cases: []Case{
			{AfterCrashAuto, "with up to 200 MB to replay, or without a standby",
				"The agent restarts PostgreSQL in place. After a second crash within 5 minutes, Pacemaker restarts " +
					"it."},
			{AfterCrashAuto, "with more to replay",
				"A standby that is known to hold every acknowledged commit is promoted. Without such a standby, the " +
					"cluster waits for the replay."},
			{AfterCrashAuto, "with asynchronous replication, or too few standbys to elect a primary and acknowledge " +
				"its commits, as with two nodes",
				"The limit is 500 MB instead of 200 MB."},
			{AfterCrashRecover, "with any amount to replay",
				"PostgreSQL is restarted in place. After a second crash within 5 minutes, Pacemaker restarts it."},
			{AfterCrashFailover, "with synchronous replication",
				"A standby is promoted at once if it is proved to hold every acknowledged commit."},
			{AfterCrashFailover, "with asynchronous replication",
				"A standby is promoted at once. Commits that no standby has received are lost."},
			{AfterCrashFailover, "if only a backend has crashed, and the postmaster runs on",
				"As with auto, a standby is promoted only with more than 500 MB to replay."},
		},
	},
	{
		Name: Sync, Type: TypeString,
		Short: "Managed synchronous_standby_names: strict or prefer",
		Long: `If the parameter is not set, the agent does not change that setting. With strict or prefer it manages ` +
			`synchronous_standby_names, with ALTER SYSTEM and a reload: commits wait for any one of the standbys ` +
			`that stream, and not for one that was stopped or lost. ` +
			`If no standby is left, commits wait with strict until one is back. With prefer the primary runs without ` +
			`a synchronous standby as soon as the others are stopped, fenced or far behind, and waits for a standby ` +
			`again when one has caught up. No acknowledged commit is lost by that. But such a primary is the only ` +
			`node that can be promoted until a standby has caught up. ` +
			`prefer needs fencing, and in a cluster of two nodes Corosync's wait_for_all. true means strict, and ` +
			`false is the same as not set. A value that cannot be read leaves synchronous_standby_names as it is, ` +
			`unless the primary runs without a synchronous standby.`,
	},
	{
		Name: SyncStandbys, Type: TypeString,
		Short: "With sync: for how many standbys commits wait, and for which",
		Long: `Written as synchronous_standby_names, with names of nodes: ANY 2 (*), or FIRST 1 (n1, n2, n3). If it ` +
			`is not set, it is ANY 1 (*). The agent leaves out the primary, and standbys that were stopped or lost. ` +
			`If fewer are left than the number, commits wait with strict, and go on with prefer: with other ` +
			`standbys, or with fewer. If it names fewer nodes than that beside the primary, all nodes ` +
			`count. The number is at most that of the other nodes. A value that cannot be read leaves ` +
			`synchronous_standby_names as it is, unless the primary runs without a synchronous standby.`,
	},
	{
		Name: SyncOutsiders, Type: TypeString,
		Short: "Standbys outside the cluster whose WAL restore_command reaches",
		Long: `Values of application_name, separated by commas, such as barman_receive_wal. With it you declare that ` +
			`restore_command, on every node, reaches all WAL that this standby has flushed, and exits with 1 only ` +
			`for a file that does not exist. The last segment may have the suffix .partial: the agent asks for that ` +
			`name, too. If an election needs the vote of such a standby, the candidate fetches that WAL instead. If ` +
			`it cannot, the promotion waits. Name the standby in synchronous_standby_names, or in sync_standbys, ` +
			`too. If the declaration is not true, acknowledged commits may be lost; pgsqlms check tries it.`,
	},
	{
		Name: Repair, Type: TypeString, Default: RepairOff,
		Short: "Automatic repair of a standby that cannot follow: off, rewind or copy",
		Long: `A standby that holds WAL which the primary does not have, or lacks WAL that the primary has removed, ` +
			`can never follow again. With off, it waits for pgsqlms rejoin. rewind: the agent runs pg_rewind as that ` +
			`command does. copy: it also re-clones the node with pg_basebackup if pg_rewind cannot help. It repairs ` +
			`one node of the cluster at a time, and only if there is disk space for the old data beside the new ` +
			`data, unless repair_in_place is set. It never repairs a node that may hold acknowledged commits, such ` +
			`as a primary that ran without a standby: pgsqlms status reports that as an error. Asynchronous commits ` +
			`that a failover has lost do not usually prevent a repair. repair_attempts limits how often it tries, ` +
			`and repair_keep how many old data directories stay. With rewind or copy, the agent also clears the ` +
			`failures that keep PostgreSQL off a node whose data needs no repair. true means rewind, and false means ` +
			`off.`,
	},
	{
		Name: RepairAttempts, Type: TypeInteger, Default: "3",
		Short: "With repair: the most repairs of one node from one primary in 24 hours",
		Long: `At least 1. Repairs that have failed count, too, but not one that has failed as the one before, was ` +
			`interrupted, or has lost the primary. If a node needs more, the agent gives up, and the standby waits ` +
			`for pgsqlms rejoin, or for the next promotion. It also gives up after ten repairs that were interrupted ` +
			`or lost the primary.`,
	},
	{
		Name: RepairKeep, Type: TypeInteger, Default: "2",
		Short: "With repair: how many old data directories a node keeps",
		Long: `At least 1: the old data of the last repair always stays. After a repair the agent removes those ` +
			`beyond this number, with what only that node had. It removes first those without WAL of their own, then ` +
			`the oldest. Data that pgsqlms rejoin has kept after a manual run stays, and does not count. If the ` +
			`value cannot be read, nothing is removed.`,
	},
	{
		Name: RepairInPlace, Type: TypeBoolean, Default: "false",
		Short: "With repair: work in the data directory, and keep only the diverged WAL",
		Long: `With true, a repair does what pgsqlms rejoin --in-place does. It works with a data ` +
			`directory that is a mount point, with tablespaces, and with a linked pg_wal. Of the old data only the ` +
			`diverged WAL is kept; with a base backup it gives the lost rows back. If the primary and another ` +
			`standby hold the WAL up to the fork, it makes no copy. An interrupted pg_rewind then leaves the data ` +
			`unusable, and the next repair re-clones the node, even with repair=rewind. Without such a standby, the ` +
			`repair keeps a copy of the data until the node streams, and waits if there is no disk space for that.`,
	},
	{
		Name: Slots, Type: TypeBoolean, Default: "false",
		Short: "Keep WAL for standbys that are away, on every node",
		Long: `With true, each node has a physical replication slot for every other node that has streamed, and ` +
			`advances it as that node receives WAL. So a standby that was away finds its WAL again, also after a ` +
			`failover. The setting max_slot_wal_keep_size limits the WAL that is kept; without it, and before ` +
			`PostgreSQL 13, no slot is made. The agent sets primary_slot_name on each node by ALTER SYSTEM, unless ` +
			`you have set it. The slots of a node that has left the cluster are dropped.`,
	},
	{
		Name: PermanentSlots, Type: TypeString,
		Short: "Replication slots of servers outside the cluster, kept on every node",
		Long: `Names of slots, separated by commas, such as that of Barman. Each node has them. On the primary only ` +
			`their consumer moves them; the standbys follow once a minute. So the consumer finds its WAL after a ` +
			`failover, and an old primary releases WAL like any standby. It works without the parameter slots. Set ` +
			`max_slot_wal_keep_size, or a consumer that stays away fills the disks of all nodes. If you remove a ` +
			`name, the standbys drop that slot, and the primary keeps it.`,
	},
	{
		Name: LogicalFailover, Type: TypeBoolean, Default: "false",
		Short: "Let the consumers of logical slots go on after a failover",
		Long: `With true, the agent sets synchronized_standby_slots on each node by ALTER SYSTEM. A slot with ` +
			`failover=true then delivers only what is as safe as an acknowledged commit, and does not wait for a ` +
			`lost standby that commits do not need. A former primary drops such a slot if the new primary has it, so ` +
			`that PostgreSQL can copy it from there. It needs PostgreSQL 17 or newer, and slots=true. "pgsqlms ` +
			`check" names the settings that PostgreSQL needs to copy slots.`,
	},
	{
		Name: PauseRestoreCommand, Type: TypeBoolean, Default: "false",
		Short: "Do not wait for restore_command while the primary changes",
		Long: `With true, the standbys do not call restore_command during a switchover or failover, or while commits ` +
			`wait for them and the primary has their WAL. The candidate asks the archive once, for the next timeline ` +
			`and, in a failover, for more WAL. For that, each instance gets the agent as its restore_command ` +
			`at its next start, ` +
			`and the agent runs the command in your configuration files. SHOW restore_command then shows the ` +
			`agent; "pgsqlms config show" and pg_file_settings show your command.`,
	},
	{
		Name: Settings, Type: TypeString,
		Short: "PostgreSQL settings for all nodes",
		Long: `Change it with "pgsqlms config set" and "pgsqlms config unset", which validate first. It has words of ` +
			`the form name=value, quoted as for a shell. The agent keeps them in postgresql.auto.conf on every node, ` +
			`and reloads. It leaves out a setting with which PostgreSQL would not start; "pgsqlms status" shows ` +
			`that. The word pgsqlms.hba holds the rules of "pgsqlms config hba".`,
	},
	{
		Name: RemotePrimary, Type: TypeString,
		Short: "Address of the primary at another site",
		Long: `"pgsqlms site follow" sets it, and "pgsqlms site promote" removes it; do not change it by hand. ` +
			`While it is set, the standbys stream from this host, or from the primary among several with commas ` +
			`between them, and hold no election.`,
	},
	{
		Name: RecoveryTemplate, Type: TypeString, DefaultFrom: "`recovery.conf.pcmk` in the directory `pgdata`",
		Unique: true,
		Short:  "Template of recovery.conf, which must not exist",
		Long: `PAF copies this file to recovery.conf for PostgreSQL 11 and older, which this agent does not support. ` +
			`PostgreSQL 12 and newer take these settings from postgresql.conf. If the file exists, the agent refuses ` +
			`to start the instance.`,
	},
	{
		Name: StartOpts, Type: TypeString,
		Short: "Additional options of the postgres process",
		Long: `Options of postgres at its next start. On Debian, which keeps the configuration apart from the data, ` +
			`set for example: -c config_file=/etc/postgresql/15/main/postgresql.conf.`,
	},
}
