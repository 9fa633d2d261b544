package agent

import (
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/wal"
)

// memory is what one action remembers for the next one on this node. All of it can
// be lost at any time: it saves questions to the cluster, and decides nothing that
// could cost data. What must not be lost is in stored.go.
type memory struct {
	scoreboard

	// The last promotion on this node, and who voted in it. Voters keep a score until
	// they have had the time to connect.
	Promoted time.Time `json:"promoted,omitzero"`
	Voters   []string  `json:"voters,omitempty"`

	// The last switchover to another node, and the nodes that ran an instance then; see cutCascade.
	Switched time.Time `json:"switched,omitzero"`
	Peers    []string  `json:"peers,omitempty"`

	// This primary may still write to the WAL segment in which it has left another node's log; see leaveFork.
	AtFork bool `json:"atFork,omitempty"`
	AtHalf bool `json:"atHalf,omitempty"` // and the other standbys may wait for the next one

	// What PostgreSQL was doing for a promotion that goes on after its action, and since when;
	// see promotes.
	Promoting      string       `json:"promoting,omitempty"`
	PromotingSince time.Time    `json:"progressed,omitzero"`
	PromotingFrom  wal.Timeline `json:"promotingFrom,omitempty"`

	// The cluster's durable record as last seen or written, and when.
	Record   string    `json:"record,omitempty"`
	Recorded time.Time `json:"recorded,omitzero"`

	// A place in the WAL that was reached after the rule in the record had come into
	// force; zero while none is known.
	RuleHeldAt wal.LSN `json:"since,omitempty"`

	// Monitors in a row that PostgreSQL did not answer, and those that it refused for the time
	// being.
	Misses  int `json:"misses,omitempty"`
	Refused int `json:"refused,omitempty"`

	Stall stall `json:"stall,omitzero"` // of a primary's storage

	// The replay of a server that lets nobody in yet: its file of the log and since when it is at that file;
	// when a monitor first saw it replay, and how many bytes were left then.
	Replays         string    `json:"replays,omitempty"`
	ReplayFileSince time.Time `json:"moved,omitzero"`
	ReplayFirstSeen time.Time `json:"began,omitzero"`
	ReplayLeftFirst uint64    `json:"leftOnce,omitempty"`

	Yielded  time.Time `json:"yielded,omitzero"`   // when this node gave its role away after a crash
	LogEnd   string    `json:"logEnd,omitempty"`   // where the log ends that it replays, and
	LogEndOf int       `json:"logEndOf,omitempty"` // the startup process that replays it

	// What the last monitors found of a standby that does not stream. Each count is of monitors
	// in a row. The JSON names stay, because an older agent on this node reads them.
	NotStreaming            bool    `json:"lonely,omitempty"`    // the last monitor did not find it streaming
	NoPrimaryCount          int     `json:"alone,omitempty"`     // there was no primary
	Undecided               int     `json:"undecided,omitempty"` // the cluster did not answer in time whom to promote
	NotStreamingCount       int     `json:"mute,omitempty"`      // there was a primary, and it did not stream from it
	LastReplayLSN           wal.LSN `json:"stood,omitempty"`     // how far it had replayed then
	SameReplayCount         int     `json:"stands,omitempty"`    // it had replayed no further than that
	PrimaryUnreachableCount int     `json:"silent,omitempty"`    // nobody answered at the primary's address
	PrimaryAcceptsCount     int     `json:"willing,omitempty"`   // the primary would have let it stream

	Summoned    time.Time     `json:"summoned,omitzero"`      // when it asked stopped standbys where their WAL ends
	SummonedFor time.Duration `json:"summoned_for,omitempty"` // how long their answers count
	Testified   bool          `json:"testified,omitempty"`    // it is such a standby, and has answered

	WasPrimary bool `json:"wasPrimary,omitempty"` // before it was started
	Voted      bool `json:"voted,omitempty"`      // this node's vote may still be published

	// What this node's status in the cluster says of its instance, and when that was written.
	Trouble string    `json:"trouble,omitempty"`
	Subject string    `json:"subject,omitempty"` // of notice
	Shown   time.Time `json:"shown,omitzero"`

	RepairBegun time.Time `json:"repairBegun,omitzero"` // when a process was last started to repair a lost standby

	// The reason that a monitor has given for the result "degraded", see degrade.
	Degraded string `json:"degraded,omitempty"`

	// The clone whose promoted role a constraint keeps from this node, see stepBack.
	SteppedBack string `json:"steppedBack,omitempty"`

	// The primary's timeline for which this instance was to be started again; see
	// restartHelps.
	Restarted wal.Timeline `json:"restarted,omitempty"`

	// The parameter after_crash and those of startsWith, for the watcher, which may be older than their present values.
	AfterCrash string `json:"afterCrash,omitempty"`
	StartsWith string `json:"startsWith,omitempty"`

	// The version of this program that the other nodes were told.
	Version string `json:"version,omitempty"`

	// What the other nodes were told of the next start, and when it was last looked for, see tellNextStart.
	NextStart       string    `json:"nextStart,omitempty"`
	NextStartLooked time.Time `json:"nextStartLooked,omitzero"`
	NextProgram     string    `json:"nextProgram,omitempty"` // the installed file of which NextStart has the version

	archiveMemory
	knowledgeMemory
	listMemory
	slotsMemory
}

// archiveMemory is what is remembered of the archive, see followArchive.
type archiveMemory struct {
	ArchiveSeen   time.Time    `json:"archiveSeen,omitzero"` // by a primary's monitor
	ArchiveTold   string       `json:"archiveTold,omitempty"`
	ArchiveToldAt time.Time    `json:"archiveToldAt,omitzero"`
	ArchiveOf     wal.Timeline `json:"archiveOf,omitempty"`    // begun here, and what the archive may lack from before is marked
	ArchiveGap    string       `json:"archiveGap,omitempty"`   // the first file after what it lacks, whichever node has told that
	ArchiveFailed time.Time    `json:"archiveFailed,omitzero"` // when it last took nothing, also of another timeline
}

// scoreboard is what a primary's monitors remember of the promotion scores.
type scoreboard struct {
	// The scores as last seen or written, and when they were last read from the cluster.
	Scores   map[string]int `json:"scores,omitempty"`
	Nodes    []string       `json:"nodes,omitempty"`
	Verified time.Time      `json:"verified,omitzero"`
	Ordered  time.Time      `json:"ordered,omitzero"` // when the standbys' order among themselves was last changed

	// Who could be promoted at the last monitor: when that changes, a node may have been
	// lost and come back without its score.
	Ready []string `json:"ready,omitempty"`

	// The votes of the last promotion are still to be taken back.
	Published bool      `json:"published,omitempty"`
	CutShort  time.Time `json:"cutShort,omitzero"` // when a monitor had too little time for that
}

// keptByStart is the part of it that a start does not forget.
func (m memory) keptByStart() memory {
	return memory{
		Trouble: m.Trouble, Subject: m.Subject, Shown: m.Shown, Restarted: m.Restarted, SteppedBack: m.SteppedBack, NextStart: m.NextStart,
		Version:       m.Version,
		archiveMemory: archiveMemory{ArchiveOf: m.ArchiveOf, ArchiveGap: m.ArchiveGap}, listMemory: listMemory{InTouch: m.InTouch},
	}
}

// within says whether t lies in the last d.
func (a *agent) within(t time.Time, d time.Duration) bool { return system.Within(a.host, t, d) }
