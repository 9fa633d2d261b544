package metadata

import (
	"path/filepath"
	"slices"
)

// Values are the parameters, parsed. Each field is set by a row of the table below.
type Values struct {
	SystemUser string
	Superuser  string
	BinDir     string
	PGData     string
	DataDir    string
	Host       string
	Port       int
	Template   string
	StartOpts  string
	MaxLag     uint64
	SyncGuard  bool
	AfterCrash string // a value of the parameter after_crash
	// a value of the parameter sync, or SyncUnknown; empty if it is false
	Sync           string
	SyncStandbys   string
	Repair         string // a value of the parameter repair
	RepairAttempts int
	RepairKeep     int
	RepairInPlace  bool
	CloneMaxRate   uint64 // in bytes per second; 0 for no limit
	Slots          bool
	PermanentSlots []string
	SyncOutsiders  []string // application names
	Settings       string   // as settings.Parse reads it
	RemotePrimary  string   // the hosts of the site that this cluster follows; empty if there is none

	LogicalFailover     bool
	LogicalFailoverSet  bool // it is true by the administrator's choice, and not by default
	PauseRestoreCommand bool
	FollowConfiguration bool
}

// The values of after_crash.
const (
	AfterCrashAuto     = "auto"
	AfterCrashRecover  = "recover"
	AfterCrashFailover = "failover"
)

// The values of sync, besides false.
const (
	SyncAuto   = "auto"
	SyncStrict = "strict"
	SyncPrefer = "prefer"
)

// SyncUnknown stands for an invalid value of the parameter sync. That differs from "not set", because it may have been
// strict or prefer before.
const SyncUnknown = "unknown"

// The values of repair.
const (
	RepairAuto   = "auto"
	RepairOff    = "off"
	RepairRewind = "rewind"
	RepairCopy   = "copy"
)

// RepairProcess is the first argument of the process that repairs a node's data without a person. The agent leaves it
// behind, and the code of `pgsqlms rejoin` does the work.
const RepairProcess = "repair-standby"

// Parameters returns the agent's parameters in the order in which they are shown.
func Parameters() []Parameter { return slices.Clone(parameters) }

var parameters []Parameter

// addParameter adds a row to the table, and returns its name.
func addParameter(p Parameter) string {
	parameters = append(parameters, p)
	return p.Name
}

const (
	trueOrFalse = "true or false"
	atLeastOne  = "a whole number, at least 1"
)

const unparsedSync = "If the value cannot be parsed, the agent leaves `synchronous_standby_names` as it is. The " +
	"exception is a primary that runs without a synchronous standby: the agent then manages the setting with default " +
	"values, so that a returning standby becomes synchronous again."

// The table of the parameters. Each variable holds the name of its parameter, so that a wrong name does not compile.
// Names, types and defaults are those of PAF, so that an existing resource keeps its meaning; those from sync_guard to
// remote_primary are new.
var (
	SystemUser = addParameter(Parameter{
		Name: "system_user", Type: TypeString, Default: "postgres",
		Short: "Operating system user that owns the instance",
		Long: "The owner of the data directory. As this user, the agent runs PostgreSQL's binaries, reads and " +
			"writes the files of the data directory, and connects to the database. Unless `superuser` is set, " +
			"a database role of the same name must exist, and be a superuser.",
		Read: func(v *Values, in Input) { v.SystemUser = in.Text() },
	})
	BinDir = addParameter(Parameter{
		Name: "bindir", Type: TypeString, Default: "/usr/bin",
		Short: "Directory of the PostgreSQL binaries",
		Long: "The directory of `pg_ctl`, `postgres` and `pg_controldata`, for example " +
			"`/usr/lib/postgresql/15/bin` on Debian, or `/usr/pgsql-15/bin` with the packages of the PGDG.",
		Read: func(v *Values, in Input) { v.BinDir = in.Path("") },
	})
	PGData = addParameter(Parameter{
		Name: "pgdata", Type: TypeString, Default: "/var/lib/pgsql/data", Unique: true,
		Short: "Data directory, or directory of postgresql.conf",
		Long: "The directory that is given to `pg_ctl -D`, which is usually the data directory. If " +
			"`postgresql.conf` is kept elsewhere, as on Debian, give the directory of that file, and set `datadir` " +
			"as well.",
		Read: func(v *Values, in Input) { v.PGData = in.Path("") },
	})
	DataDir = addParameter(Parameter{
		Name: "datadir", Type: TypeString, DefaultFrom: "the value of `pgdata`", Unique: true,
		Short: "Data directory, if postgresql.conf is kept elsewhere",
		Long: "The value of `data_directory` in `postgresql.conf`. It is needed only if `postgresql.conf` lies " +
			"outside the data directory.",
		Read: func(v *Values, in Input) { v.DataDir = in.Path(v.PGData) },
	})
	PGHost = addParameter(Parameter{
		Name: "pghost", Type: TypeString, Default: "/tmp",
		Short: "Socket directory or host name to connect to",
		Long: "The directory of the instance's Unix socket, or a host name or address of this node at which the " +
			"instance listens. The packages of Debian and of the PGDG place the socket in `/var/run/postgresql`. The " +
			"agent verifies that it is connected to this node's own instance, so do not name a virtual IP or a " +
			"connection pooler.",
		Read: func(v *Values, in Input) { v.Host = in.Text() },
	})
	PGPort = addParameter(Parameter{
		Name: "pgport", Type: TypeInteger, Default: "5432",
		Short: "Port of the instance",
		Long:  "The port on which the instance listens. The port is also part of the name of the Unix socket.",
		Read:  func(v *Values, in Input) { v.Port = in.Positive(16) },
		IfWrong: &IfWrong{
			Expected:  "a number from 1 to 65535",
			Meanwhile: "the agent looks for PostgreSQL at port 5432",
			Advice:    "set pgport to the port PostgreSQL listens on",
		},
	})
	MaxLag = addParameter(Parameter{
		Name: "maxlag", Type: TypeInteger, Default: "0",
		Short: "Do not promote a standby that lags by more than this number of bytes",
		Long: "If a standby's WAL is behind the primary's by more than this number of bytes, the standby gets a " +
			"negative promotion score and is not promoted. PostgreSQL's units can be used, as in `16MB`. `0` sets no " +
			"limit.",
		Limits: []string{
			"If the primary is lost and no standby was within the limit, no standby is promoted. To promote the best " +
				"standby anyway, set the parameter to 0.",
			"The limit does not apply if nothing can be lost. That is the case if the election proves that the " +
				"standby holds every acknowledged commit, or if the primary was shut down and the standby holds all " +
				"its WAL.",
		},
		Read: func(v *Values, in Input) { v.MaxLag = in.Size() },
		IfWrong: &IfWrong{
			Expected:  "a number of bytes or a size such as 16MB, 0 for no limit",
			Meanwhile: "a standby can be promoted however far it lags",
			Advice:    "set maxlag to a whole number of bytes, or to a number with one of the units kB, MB, GB and TB",
		},
	})
	SyncGuard = addParameter(Parameter{
		Name: "sync_guard", Type: TypeBoolean, Default: "true",
		Short: "Promote a standby only if it is proved to hold every acknowledged commit",
		Long: "Decides whether a failover waits for proof that no acknowledged commit is missing. With synchronous " +
			"replication, a commit is acknowledged when it is on the primary and on as many standbys as " +
			"`synchronous_standby_names` asks for.",
		Cases: []Case{
			{"true", "", "If the primary is lost, the promotion waits until enough nodes have voted, that is, " +
				"reported how much WAL they hold. `pgsqlms status` names the nodes that are missing, and the " +
				"promotion continues automatically when they are back. `pgsqlms failover` forces a single promotion " +
				"without them."},
			{"false", "", "The best available standby is promoted at once, and acknowledged commits may be lost."},
		},
		Limits: []string{
			"Without synchronous replication, the parameter has no effect.",
		},
		Read: func(v *Values, in Input) { v.SyncGuard = in.Flag() },
		IfWrong: &IfWrong{
			Expected:  trueOrFalse,
			Meanwhile: "it counts as true",
			Advice:    "set sync_guard to true, or leave it out",
		},
	})
	AfterCrash = addParameter(Parameter{
		Name: "after_crash", Type: TypeString, Default: AfterCrashAuto,
		Short: "After a crash of the primary: auto, recover or failover",
		Long: "Decides what happens if the primary's PostgreSQL crashes while its node keeps running: PostgreSQL is " +
			"either restarted in place, or replaced by a standby. A restart has to replay the WAL since the last " +
			"checkpoint. No client can write until the replay ends or a standby is promoted.",
		Cases: []Case{
			{AfterCrashAuto, "with up to 200 MB to replay, or without a standby",
				"The agent restarts PostgreSQL in place. If it crashes again within 5 minutes, Pacemaker restarts it " +
					"as a standby, and an election chooses the primary."},
			{AfterCrashAuto, "with more to replay",
				"A standby that is known to hold every acknowledged commit is promoted. Without such a standby, the " +
					"cluster waits for the replay."},
			{AfterCrashRecover, "with any amount to replay",
				"PostgreSQL is restarted in place. If it crashes again within 5 minutes, Pacemaker restarts it as a " +
					"standby, and an election chooses the primary."},
			{AfterCrashFailover, "with synchronous replication",
				"A standby is promoted at once if it is proved to hold every acknowledged commit."},
			{AfterCrashFailover, "with asynchronous replication",
				"A standby is promoted at once. Commits that no standby has received are lost."},
			{AfterCrashFailover, "if only a backend has crashed and the postmaster still runs",
				"PostgreSQL recovers by itself, and a standby is promoted only if there is more than 500 MB to " +
					"replay. `auto` treats the crash of a backend in the same way."},
		},
		Limits: []string{
			"With `auto`, the threshold is 500 MB instead of 200 MB if replication is asynchronous. It is also 500 " +
				"MB if the standbys cannot do without the crashed node, as in a cluster of two nodes: they are too " +
				"few to elect a new primary, or to acknowledge its commits.",
			"The agent restarts the primary in place only if the primary still has all the WAL that the standbys " +
				"have flushed. To find that out, the agent connects to the standbys in the same way as `pgsqlms " +
				"status`.",
			"With synchronous replication, the agent does not restart the primary in place if " +
				"`synchronous_standby_names` is empty in its files, or if PostgreSQL is older than 13.21, or a " +
				"release of 14 before 14.18. Its first commits might then wait for no standby.",
			"If you have set the monitor's option `on-fail` to anything but `restart`, the agent does not handle the " +
				"crash itself. The next monitor reports the crash, and Pacemaker reacts as `on-fail` says.",
			"After a failover, the crashed node may hold WAL that the new primary lacks. The node then needs an " +
				"automatic repair or `pgsqlms rejoin`.",
		},
		Read: func(v *Values, in Input) {
			v.AfterCrash = in.Choice(AfterCrashAuto, AfterCrashRecover, AfterCrashFailover)
		},
		IfWrong: &IfWrong{
			Expected:  "auto, recover or failover",
			Meanwhile: "it counts as auto",
			Advice:    "set after_crash to an expected value, or leave it out",
		},
	})
	Sync = addParameter(Parameter{
		Name: "sync", Type: TypeString, Default: SyncAuto,
		Short: "Synchronous replication: auto, strict, prefer or false",
		Long: "The agent manages `synchronous_standby_names`, with `ALTER SYSTEM` and a reload. A commit waits for " +
			"any one of the streaming standbys, and the agent takes stopped or lost standbys out of the setting. The " +
			"values differ in what happens when no standby is left.",
		Cases: []Case{
			{SyncAuto, "with three or more database nodes",
				"As `strict`, so no commit is acknowledged that only one disk has. The exception is a last node that " +
					"you promote with `pgsqlms failover`."},
			{SyncAuto, "with one or two database nodes", "As `prefer`, since any failure would stop the writes."},
			{SyncAuto, "on a node where you have set `synchronous_standby_names`",
				"The agent leaves your list as it is."},
			{SyncStrict, "", "Commits wait until a standby is back. `true` means the same."},
			{SyncPrefer, "", "The primary runs without a synchronous standby as soon as all standbys are stopped, " +
				"fenced or far behind. Commits wait for a standby again when one has caught up."},
			{"false", "", "The agent removes its value of `synchronous_standby_names`. Without a list of your own, " +
				"replication is asynchronous, and a failover loses the commits that no standby has received."},
		},
		Limits: []string{
			"Running without a synchronous standby does not itself lose an acknowledged commit. But until a standby " +
				"has caught up, such a primary is the only node that can be promoted.",
			"A database node is one that has joined, and that no permanent constraint keeps PostgreSQL off. It " +
				"counts while it is off or in standby mode, too.",
			"`strict` and `prefer` replace a list of your own.",
			"`prefer` needs fencing. In a cluster of two nodes, it also needs Corosync's `wait_for_all`.",
			unparsedSync,
		},
		Read: func(v *Values, in Input) {
			v.Sync = in.Mode("", SyncStrict, SyncPrefer, SyncAuto)
			if in.IsWrong() {
				v.Sync = SyncUnknown
			}
		},
		IfWrong: &IfWrong{
			Expected:  "auto, strict, prefer or false",
			Meanwhile: "synchronous_standby_names stays as it is, also if a standby is lost",
			Advice:    "set sync to prefer or strict, or leave it out",
		},
	})
	SyncStandbys = addParameter(Parameter{
		Name: "sync_standbys", Type: TypeString,
		Short: "How many standbys a commit waits for, and which",
		Long: "Where the agent manages the list, this says how many standbys a commit waits for, and which. Write it " +
			"like `synchronous_standby_names`, with the names of nodes: `ANY 2 (*)`, or `FIRST 1 (n1, n2, n3)`. If " +
			"it is not set, `ANY 1 (*)` applies. The agent leaves out the primary, and standbys that were stopped or " +
			"lost.",
		Limits: []string{
			"If fewer standbys are left than the list asks for, commits wait with `sync=strict`. With `sync=prefer`, " +
				"commits continue: they wait for standbys that the list does not name, or for fewer standbys.",
			"If the list names too few nodes besides the primary, any standby may acknowledge a commit. For example, " +
				"after `n2` is promoted, `ANY 1 (n2)` makes commits wait for any one of the other nodes.",
			"Commits never wait for more standbys than there are other nodes.",
			unparsedSync,
		},
		Read: func(v *Values, in Input) { v.SyncStandbys = in.Text() },
	})
	SyncOutsiders = addParameter(Parameter{
		Name: "sync_outsiders", Type: TypeString,
		Short: "Synchronous standbys outside the cluster, such as Barman",
		Long: "Names synchronous standbys outside the cluster by their `application_name`, separated by commas, such " +
			"as `barman_receive_wal`. Such a standby cannot vote in an election. So if it may hold commits that the " +
			"nodes lack, the node that is to be promoted fetches that standby's WAL with `restore_command`. If the " +
			"node cannot fetch the WAL, the promotion waits.",
		Limits: []string{
			"On every node, `restore_command` must be able to fetch all WAL that the standby has flushed, and must " +
				"exit with 1 for a file that does not exist, and only then. Otherwise acknowledged commits may be " +
				"lost. WAL-G needs a wrapper for that. `pgsqlms check` tries the command.",
			"The last segment may have the suffix `.partial`: the agent asks for that name, too.",
			"The standby must also be named in `synchronous_standby_names` or in `sync_standbys`.",
		},
		Read: func(v *Values, in Input) { v.SyncOutsiders = in.ApplicationNames() },
		IfWrong: &IfWrong{
			Expected:  "application names without quotes, separated by commas",
			Meanwhile: "only the valid names count",
			Advice:    "set sync_outsiders to names such as barman_receive_wal, or leave it out",
		},
	})
	Repair = addParameter(Parameter{
		Name: "repair", Type: TypeString, Default: RepairAuto,
		Short: "Automatic repair of a standby: auto, rewind, copy or off",
		Long: "Decides whether the agent repairs a standby that can never follow the primary again. Such a standby " +
			"holds WAL that the primary lacks, or lacks WAL that the primary has removed. Unless it is `off`, " +
			"the agent also helps a node whose data needs no repair: if Pacemaker keeps PostgreSQL stopped there " +
			"because of earlier failures, the agent clears those failures.",
		Cases: []Case{
			{RepairAuto, "", "The agent rewinds a standby that has diverged, and re-clones one that only lacks WAL. " +
				"A node with asynchronous commits that the primary lacks waits for `pgsqlms rejoin`."},
			{RepairRewind, "", "The agent runs `pg_rewind`, as `pgsqlms rejoin` does. `true` means the same."},
			{RepairCopy, "", "As `rewind`, but if `pg_rewind` cannot help, the agent re-clones the node with " +
				"`pg_basebackup`."},
			{RepairOff, "", "The standby waits for `pgsqlms rejoin`. `false` means the same."},
		},
		Limits: []string{
			"The agent never repairs a node that may hold acknowledged commits which the primary lacks, such as a " +
				"former primary that ran without a standby. `pgsqlms status` reports such a node as an error. But " +
				"with `rewind` or `copy`, the agent usually does repair a node that holds only asynchronous commits " +
				"which were lost in a failover.",
			"`pg_rewind` needs `wal_log_hints` or data checksums.",
			"Only one node of the cluster is repaired at a time.",
			"With `repair_in_place=false`, a repair needs disk space for the old data beside the new data.",
			"`repair_attempts` limits how often the agent tries, and `repair_keep` limits how many old data " +
				"directories are kept.",
		},
		Read: func(v *Values, in Input) { v.Repair = in.Mode(RepairOff, RepairRewind, RepairCopy, RepairAuto) },
		IfWrong: &IfWrong{
			Expected:  "auto, rewind, copy or off",
			Meanwhile: "no standby is repaired automatically",
			Advice:    "set repair to rewind, copy or off, or leave it out",
		},
	})
	RepairAttempts = addParameter(Parameter{
		Name: "repair_attempts", Type: TypeInteger, Default: "3",
		Short: "With repair: how often a node may be repaired in 24 hours",
		Long: "How often the agent may repair one node within 24 hours; at least 1. Each promotion starts a new " +
			"count. If the node needs more, the agent gives up, and the standby waits for `pgsqlms rejoin` or for " +
			"the next promotion.",
		Limits: []string{
			"A failed repair counts, too, unless it has failed for the same reason as the repair before it.",
			"A repair does not count if it was interrupted, or if the primary was lost meanwhile. But the agent also " +
				"gives up after ten such repairs.",
		},
		Read: func(v *Values, in Input) { v.RepairAttempts = in.Positive(31) },
		IfWrong: &IfWrong{
			Expected:  atLeastOne,
			Meanwhile: "it counts as 3",
			Advice:    "set repair_attempts to a number such as 3, or leave it out",
		},
	})
	RepairKeep = addParameter(Parameter{
		Name: "repair_keep", Type: TypeInteger, Default: "2",
		Short: "With repair: how many old data directories a node keeps",
		Long: "The number of old data directories that a node keeps from automatic repairs; at least 1. After a " +
			"repair, the agent removes the directories beyond this number, and with them any commits that only this " +
			"node had. The agent first removes directories that had not diverged, because the primary has everything " +
			"in them, and then the oldest ones.",
		Limits: []string{
			"The old data of the last repair always stays.",
			"A directory also stays if its WAL branched off at a point that the primary's timeline history does not " +
				"contain, as after a forced promotion. The directory may hold the last copy of acknowledged commits.",
			"If you run `pgsqlms rejoin` yourself, the agent neither counts nor removes the old data that the " +
				"command keeps.",
			"If the value cannot be parsed, nothing is removed.",
		},
		Read: func(v *Values, in Input) { v.RepairKeep = in.Positive(31) },
		IfWrong: &IfWrong{
			Expected:  atLeastOne,
			Meanwhile: "no old data directory is removed",
			Advice:    "set repair_keep to a number such as 2, or leave it out",
		},
	})
	RepairInPlace = addParameter(Parameter{
		Name: "repair_in_place", Type: TypeBoolean, Default: "true",
		Short: "With repair: work in the data directory, and keep only the diverged WAL",
		Long: "With `true`, an automatic repair does what `pgsqlms rejoin --in-place` does. Such a repair also works " +
			"if the data directory is a mount point, has tablespaces, or has a symbolic link as `pg_wal`. Of the old " +
			"data, only the diverged WAL is kept. You can recover the lost rows from that WAL and a base backup.",
		Limits: []string{
			"If both the primary and another standby hold the WAL up to the point where this node diverged, the " +
				"repair makes no copy. An interrupted `pg_rewind` then leaves the data unusable, and the next repair " +
				"re-clones the node, even with `repair=rewind`.",
			"Without such a standby, the repair keeps a copy of the data until the node streams. If there is no disk " +
				"space for the copy, the repair waits.",
		},
		Read: func(v *Values, in Input) { v.RepairInPlace = in.Flag() && !in.IsWrong() },
		IfWrong: &IfWrong{
			Expected:  trueOrFalse,
			Meanwhile: "a repair keeps the old data",
			Advice:    "set repair_in_place to true, or leave it out",
		},
	})
	CloneMaxRate = addParameter(Parameter{
		Name: "clone_max_rate", Type: TypeString, Default: "0",
		Short: "How much a clone may read from the primary per second; 0 for no limit",
		Long: "Limits `pg_basebackup` in `pgsqlms join`, `pgsqlms rejoin` and the automatic repair, so that a clone " +
			"leaves the primary's disk and network to the applications. The value is a size from `32kB` to `1GB`, " +
			"such as `100MB`. The flag `--max-rate` of the two commands overrides the parameter.",
		Limits: []string{
			"A slower clone leaves the cluster longer without that standby: a terabyte takes three hours at `100MB`. " +
				"If commits wait for that standby, they wait as long.",
			"The limit does not apply to the WAL, to `pg_rewind`, or to a restore from a backup.",
			"A clone that has begun keeps its limit.",
		},
		Read: func(v *Values, in Input) { v.CloneMaxRate = in.Rate() },
		IfWrong: &IfWrong{
			Expected:  "a size from 32kB to 1GB with its unit, or 0 for no limit",
			Meanwhile: "a clone has no limit",
			Advice:    "set clone_max_rate to a size such as 100MB, or leave it out",
		},
	})
	Slots = addParameter(Parameter{
		Name: "slots", Type: TypeBoolean, Default: "true",
		Short: "On every node, keep WAL for standbys that are away",
		Long: "With `true`, each node has a physical replication slot for every other node that has streamed, and " +
			"advances the slot as that node receives WAL. So a standby that was away can still get the WAL that it " +
			"needs, even after a failover. The slots of a node that has left the cluster are dropped. With " +
			"`archive_mode=on`, each standby has one more slot, which keeps the WAL that the archive lacks.",
		Limits: []string{
			"Unless you set `max_slot_wal_keep_size`, the agent has it follow " +
				"[the free space of each node](operations.md#wal-for-absent-standbys). If you set it to -1, and " +
				"before PostgreSQL 13, no slot is made.",
			"The agent sets `primary_slot_name` on each node with `ALTER SYSTEM`, unless you have set it yourself.",
		},
		Read: func(v *Values, in Input) { v.Slots = in.Flag() },
		IfWrong: &IfWrong{
			Expected:  trueOrFalse,
			Meanwhile: "it counts as true",
			Advice:    "set slots to true, or leave it out",
		},
	})
	PermanentSlots = addParameter(Parameter{
		Name: "permanent_slots", Type: TypeString,
		Short: "Replication slots of servers outside the cluster, kept on every node",
		Long: "A comma-separated list of replication slots that every node keeps, such as the slot of Barman. On the " +
			"primary, such a slot advances only as its consumer reads. Once a minute, the standbys advance their own " +
			"slots to the same position. So the consumer can continue after a failover, and the slot of a former " +
			"primary does not pile up WAL. The parameter also works with `slots=false`.",
		Limits: []string{
			"Without a limit in `max_slot_wal_keep_size`, a consumer that stays away fills the disks of all nodes.",
			"If you remove a name, the standbys drop that slot, but the primary keeps it.",
		},
		Read: func(v *Values, in Input) { v.PermanentSlots = in.SlotNames() },
		IfWrong: &IfWrong{
			Expected:  "names of a to z, 0 to 9 and _, not beginning with pgsqlms_",
			Meanwhile: "only the valid names count, and no slot is dropped",
			Advice:    "set permanent_slots to names such as barman, or leave it out",
		},
	})
	LogicalFailover = addParameter(Parameter{
		Name: "logical_failover", Type: TypeBoolean, Default: "true",
		Short: "Let the consumers of logical slots go on after a failover",
		Long: "The agent gives `failover=true` to each logical slot of the primary. For that, " +
			"[a consumer that streams has to reconnect once](topologies.md#slots-without-the-failover-option). " +
			"On each node that has a logical slot with `failover=true`, the agent sets " +
			"`synchronized_standby_slots` with `ALTER SYSTEM`. Such a " +
			"slot then delivers only changes that are as safe as an acknowledged commit. If a " +
			"standby is lost and commits continue without it, the slot also continues to deliver changes. After a " +
			"failover or switchover, the former primary drops each such slot that the new primary has too, so that " +
			"PostgreSQL can copy the slot from the new primary. If a standby's copy is ahead of the new " +
			"primary's slot, that slot is advanced to the position that its consumer had confirmed.",
		Limits: []string{
			"The parameter has no effect before PostgreSQL 17, or with `slots=false`.",
			"By default, a `synchronized_standby_slots` of your own stays. If you set the parameter to `true` " +
				"yourself, the agent replaces that value, and does not wait for a logical slot to appear.",
			"While there is a logical slot to copy, the agent turns on `sync_replication_slots` and " +
				"`hot_standby_feedback`, unless you have set one of them to `off`. `pgsqlms check` names any setting " +
				"that is missing.",
		},
		Read: func(v *Values, in Input) {
			v.LogicalFailover = in.Flag()
			v.LogicalFailoverSet = v.LogicalFailover && in.IsSet() && !in.IsWrong()
		},
		IfWrong: &IfWrong{
			Expected:  trueOrFalse,
			Meanwhile: "it counts as not set",
			Advice:    "set logical_failover to true, or leave it out",
		},
	})
	PauseRestoreCommand = addParameter(Parameter{
		Name: "pause_restore_command", Type: TypeBoolean, Default: "true",
		Short: "Do not wait for restore_command while the primary changes",
		Long: "With `true`, the standbys do not call `restore_command` during a switchover or failover. A standby " +
			"also skips the command while commits wait for that standby, provided that the primary has the WAL that " +
			"the standby needs. A synchronous standby that loses its stream skips the command for up to a minute. " +
			"The node that is to be promoted still checks once whether the archive has the next " +
			"timeline's history file or, in a failover, more WAL.",
		Limits: []string{
			"The parameter takes effect at each instance's next start. PostgreSQL then calls the agent as its " +
				"`restore_command`, and the agent runs the `restore_command` that your configuration files set.",
			"`SHOW restore_command` therefore shows the agent. `pgsqlms config show` and `pg_file_settings` show " +
				"your command.",
		},
		Read: func(v *Values, in Input) { v.PauseRestoreCommand = in.Flag() },
		IfWrong: &IfWrong{
			Expected:  trueOrFalse,
			Meanwhile: "it counts as true",
			Advice:    "set pause_restore_command to true, or leave it out",
		},
	})
	Settings = addParameter(Parameter{
		Name: "settings", Type: TypeString,
		Short: "PostgreSQL settings for all nodes",
		Long: "The PostgreSQL settings for all nodes. Change them with `pgsqlms config set` and `pgsqlms config " +
			"unset`, which validate first. The agent keeps the settings in `postgresql.auto.conf` on every node, and " +
			"reloads. The value consists of words of the form `name=value`, quoted as for a shell. The entry named " +
			"`pgsqlms.hba` holds the rules of `pgsqlms config hba`. An `ALTER SYSTEM` on the primary removes its " +
			"setting from this parameter.",
		Limits: []string{
			"If a setting would keep PostgreSQL from starting, the agent does not apply that setting, and `pgsqlms " +
				"status` reports it.",
		},
		Read: func(v *Values, in Input) { v.Settings = in.Text() },
	})
	Superuser = addParameter(Parameter{
		Name: "superuser", Type: TypeString, DefaultFrom: "the value of `system_user`",
		Short: "Database superuser as which the agent logs in",
		Long: "The role as which the agent and the commands log in to this node's instance. It must be a superuser, " +
			"and `pg_hba.conf` must admit `system_user` as that role, for example by `peer` with a map. `pgsqlms " +
			"init` sets the parameter if the instance needs it.",
		Read: func(v *Values, in Input) { v.Superuser = in.Text() },
	})
	FollowConfiguration = addParameter(Parameter{
		Name: "follow_configuration", Type: TypeBoolean, Default: "true",
		Short: "Let all nodes follow the changes of the primary's configuration",
		Long: "With `true`, a change that `ALTER SYSTEM`, or an edit and a reload, makes on the primary is " +
			"[made on the other nodes, too](configuration.md). That covers settings, `pg_hba.conf` and " +
			"`pg_ident.conf`, with the files that they include. What is changed while the parameter is `false` stays " +
			"on its node.",
		Read: func(v *Values, in Input) { v.FollowConfiguration = in.Flag() },
		IfWrong: &IfWrong{
			Expected:  trueOrFalse,
			Meanwhile: "it counts as not set",
			Advice:    "set follow_configuration to true, or leave it out",
		},
	})
	RemotePrimary = addParameter(Parameter{
		Name: "remote_primary", Type: TypeString,
		Short: "Address of the primary at another site",
		Long: "While this parameter is set, the standbys stream from the host that it names, and hold no election. " +
			"If the parameter names several hosts, separated by commas, the standbys stream from the host that is " +
			"the primary. `pgsqlms site follow` sets the parameter, and `pgsqlms site promote` removes it; do not " +
			"change it by hand.",
		Read: func(v *Values, in Input) { v.RemotePrimary = in.Text() },
	})
	RecoveryTemplate = addParameter(Parameter{
		Name: "recovery_template", Type: TypeString, DefaultFrom: "`recovery.conf.pcmk` in the directory `pgdata`",
		Unique: true,
		Short:  "Template of recovery.conf, which must not exist",
		Long: "If this file exists, the agent refuses to start the instance. The parameter comes from PAF, the agent " +
			"that pgsqlms replaces, which copies the file to `recovery.conf` for PostgreSQL 11 and older. pgsqlms " +
			"supports only PostgreSQL 12 and newer, which take the recovery settings from `postgresql.conf`.",
		Read: func(v *Values, in Input) { v.Template = in.Path(filepath.Join(v.PGData, "recovery.conf.pcmk")) },
	})
	StartOpts = addParameter(Parameter{
		Name: "start_opts", Type: TypeString,
		Short: "Additional options of the postgres process",
		Long: "Options for `postgres`, which apply from its next start. For example, Debian keeps the " +
			"configuration apart from the data, so set `-c config_file=/etc/postgresql/15/main/postgresql.conf` there.",
		Read: func(v *Values, in Input) { v.StartOpts = in.Text() },
	})
)
