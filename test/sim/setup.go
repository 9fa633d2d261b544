package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
)

// Setup is how the administrator has configured the cluster.
type Setup struct {
	Nodes int
	// Init says that pgsqlms init has made the cluster, and that nobody repairs it.
	Init bool `json:",omitempty"`
	// Watchdog says that the nodes are fenced by their watchdogs, as in the quick start, and not by a fence device.
	Watchdog bool `json:",omitempty"`
	// FirstLevel says that a first level of fencing precedes the watchdog; see confirmsEarly.
	FirstLevel bool `json:",omitempty"`
	// List is a fixed synchronous_standby_names. Without it and without Sync, replication is asynchronous.
	List string
	// The agent's parameters. Sync and Repair are empty for off, and the others for their default.
	Sync, SyncStandbys, SyncGuard, AfterCrash, Repair string
	// Defaults says that slots, pause_restore_command and repair_in_place are not set, nor is sync beside a List.
	Defaults bool `json:",omitempty"`
	// HostList says that primary_conninfo names all nodes instead of the virtual IP.
	HostList bool
	// KeptHosts says that it names them also beside a virtual IP, and that the agent keeps that list, as after init.
	KeptHosts bool `json:",omitempty"`
	// Upstreams has the node attribute upstream for each node, if any has one.
	Upstreams []string `json:",omitempty"`
	// Archive says that archive_mode is on.
	Archive bool
	// ArchiveRefuses says that archive_command fails for a file that the archive has.
	ArchiveRefuses bool `json:",omitempty"`
	// ArchiveRestores says that the agent can ask the archive for a file.
	ArchiveRestores bool `json:",omitempty"`
	// Outsider says that a receiver outside the cluster streams, and that sync_outsiders and permanent_slots name it.
	Outsider bool `json:",omitempty"`
	// NoQuorumFreeze says that no-quorum-policy is freeze instead of stop: a minority runs on until it is fenced.
	NoQuorumFreeze bool `json:",omitempty"`
	// LogicalFailover says that the parameters slots and logical_failover are true, and that a consumer reads a logical
	// slot.
	LogicalFailover bool `json:",omitempty"`
	// LongTransactions says that the primary runs batch jobs, during which a standby that is started accepts no
	// connections.
	LongTransactions bool `json:",omitempty"`
	// BusyRewinds says that the primary writes while pg_rewind copies it, so that a rewound node is not consistent
	// until it has streamed.
	BusyRewinds bool `json:",omitempty"`
	// Unequal are the nodes of other kinds.
	Unequal Unequal `json:",omitzero"`
	// Ranks are the bans of the promoted role, and the priorities.
	Ranks Ranks `json:",omitzero"`
	// The intervals of the monitors.
	PrimaryMonitor, StandbyMonitor time.Duration
	// CommitEvery is the longest pause between two commits of a client.
	CommitEvery time.Duration
}

// DefaultSetup returns the cluster of the manual setup, with ANY 1 of three nodes.
func DefaultSetup() Setup {
	return Setup{
		Nodes: 3, List: "ANY 1 (n1, n2, n3)",
		PrimaryMonitor: time.Second, StandbyMonitor: 2 * time.Second, CommitEvery: 100 * time.Millisecond,
	}
}

func randomSetup(r *machine.Rand) Setup {
	s := Setup{
		Nodes:       machine.Pick(r, 2, 2, 3, 3, 3, 3, 3, 4, 5, 5),
		AfterCrash:  machine.Pick(r, "", "", metadata.AfterCrashRecover, metadata.AfterCrashFailover),
		Repair:      machine.Pick(r, "", metadata.RepairRewind, metadata.RepairCopy),
		HostList:    r.Chance(0.5),
		Archive:     r.Chance(0.15),
		CommitEvery: machine.Pick(r, 100*time.Millisecond, 400*time.Millisecond, 2*time.Second),
	}
	s.PrimaryMonitor = machine.Pick(r, time.Second, 3*time.Second, 3*time.Second, 5*time.Second, 15*time.Second)
	s.StandbyMonitor = s.PrimaryMonitor + time.Second
	method := "ANY 1"
	if r.Chance(0.3) {
		method = fmt.Sprintf("%s %d", machine.Pick(r, "ANY", "FIRST"), 1+r.IntN(min(2, s.Nodes-1)))
	}
	switch r.IntN(8) {
	case 0:
	case 1, 2:
		s.List = fmt.Sprintf("%s (%s)", method, strings.Join(s.nodeNames(), ", "))
	default:
		s.Sync = machine.Pick(r, metadata.SyncStrict, metadata.SyncPrefer, metadata.SyncPrefer)
		if method != "ANY 1" {
			s.SyncStandbys = fmt.Sprintf("%s (%s)", method, strings.Join(s.nodeNames(), ", "))
		}
	}
	s.NoQuorumFreeze = r.Chance(0.4)
	s.LogicalFailover = r.Chance(0.2)
	if r.Chance(0.2) {
		s.PrimaryMonitor, s.StandbyMonitor = time.Minute, time.Minute+time.Second
	}
	return s
}

func (s Setup) nodeNames() (names []string) {
	for i := range s.Nodes {
		names = append(names, fmt.Sprintf("n%d", i+1))
	}
	return names
}

func (s Setup) synchronous() bool { return s.List != "" || s.Sync != "" }

// parameters returns the resource's parameters that differ from their defaults, as names and values.
func (s Setup) parameters() (set [][2]string) {
	sync := s.Sync
	if sync == "" && (!s.Defaults || s.List == "") {
		sync = "false"
	}
	all := [][2]string{
		{metadata.Sync, sync}, {metadata.SyncStandbys, s.SyncStandbys}, {metadata.SyncGuard, s.SyncGuard},
		{metadata.AfterCrash, s.AfterCrash}, {metadata.Repair, cmp.Or(s.Repair, metadata.RepairOff)},
		{metadata.SyncOutsiders, s.outsider()}, {metadata.PermanentSlots, s.outsider()},
	}
	if !s.Defaults {
		all = append(all, [2]string{metadata.Slots, strconv.FormatBool(s.LogicalFailover || s.Init)},
			[2]string{metadata.PauseRestoreCommand, strconv.FormatBool(s.Init)})
	}
	set = slices.DeleteFunc(all, func(p [2]string) bool { return p[1] == "" || p[1] == metadata.Default(p[0]) })
	if s.LogicalFailover { // by default it waits for a logical slot, which the model lacks
		set = append(set, [2]string{metadata.LogicalFailover, "true"})
	}
	return set
}

func (s Setup) describeFencing() (parts []string) {
	if s.Watchdog {
		parts = append(parts, "watchdog")
	}
	if s.FirstLevel {
		parts = append(parts, "first level of fencing")
	}
	if s.NoQuorumFreeze {
		parts = append(parts, "no-quorum-policy=freeze")
	}
	return parts
}

func (s Setup) String() string {
	parts := []string{fmt.Sprintf("%d nodes", s.Nodes)}
	switch {
	case s.Init:
		parts = append(parts, "made by init")
	case s.List != "":
		parts = append(parts, s.List)
	case s.Sync == "":
		parts = append(parts, "asynchronous")
	}
	for _, p := range s.parameters() {
		parts = append(parts, p[0]+"="+p[1])
	}
	parts = append(parts, s.Unequal.describe()...)
	parts = append(parts, s.Ranks.describe()...)
	if len(s.Upstreams) > 0 {
		parts = append(parts, fmt.Sprintf("upstreams %q", s.Upstreams))
	}
	if s.ArchiveRefuses {
		parts = append(parts, "archive that refuses copies")
	} else if s.Archive {
		parts = append(parts, "archive")
	}
	if s.ArchiveRestores {
		parts = append(parts, "restore_command")
	}
	if s.LongTransactions {
		parts = append(parts, "long transactions")
	}
	if s.BusyRewinds {
		parts = append(parts, "writes during rewinds")
	}
	parts = append(parts, s.describeFencing()...)
	address := "virtual IP"
	if s.HostList {
		address = "host list"
	} else if s.KeptHosts {
		address += " and host list"
	}
	return strings.Join(
		append(parts, address, fmt.Sprintf("monitors every %s and %s", s.PrimaryMonitor, s.StandbyMonitor)), "; ")
}

func (s Setup) streamsThroughAddress() bool { return !s.HostList && !s.KeptHosts }
