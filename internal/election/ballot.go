package election

import (
	"fmt"
	"strings"

	"pgsqlms/internal/wal"
)

// Vote is what a node reports about itself before a promotion: where its WAL ends, and the history of that timeline.
type Vote struct {
	Node string

	// Position is the end of the WAL on the node's disk: the received or the replayed position, whichever is further.
	Position wal.Position

	// History is the history of Position's timeline. It is zero in a vote from PAF's agent, which publishes only the
	// position.
	History wal.History

	// Known is the furthest that the primary of this timeline is known to have written, or zero if unknown. It comes from
	// pg_stat_wal_receiver.latest_end_lsn, the end of WAL that the sender names in each message (walreceiver.c).
	Known wal.LSN

	// Serial is the serial of the record that the voter read, or zero if there was none. A vote whose serial differs from
	// the record's is left over from before the last promotion.
	Serial uint64

	// System is the system identifier of the node's data. It is empty in a vote from an older agent.
	System string

	// LacksWAL marks a node whose data was replaced, or has less WAL than before. See Under.
	LacksWAL bool

	// Offline marks a node whose instance is down, but whose end of WAL is known. Its vote counts; it cannot be promoted.
	Offline bool

	// IsPrimary marks a node whose instance runs as a primary. Pacemaker may not know this: after an interrupted reload it
	// takes a primary for a standby.
	IsPrimary bool

	// Replays marks a node whose server is still replaying its WAL. It can be promoted once the replay has finished.
	Replays bool

	// Inconsistent marks such a node whose replay cannot finish until a primary has sent it more WAL.
	Inconsistent bool

	// Closed marks a consistent standby that accepts no connections. It can be promoted, but no node can fetch WAL from it.
	Closed bool

	// Unreplayed marks a node that has fetched WAL, and must replay it before its promotion. It is not published.
	Unreplayed bool

	// StoredSummary describes what the node has stored on its disk. It is nil in a vote from an older agent, and where nothing
	// depends on it.
	StoredSummary *StoredSummary
}

// Ballot returns the text in which the vote is published as a node attribute. The node's name is not part of it:
//
//	serial=17 timeline=5 lsn=0/7000000 from=4@0/5000060,3@0/4000028 known=0/7000F00
func (v Vote) Ballot() string {
	var b strings.Builder
	fmt.Fprintf(&b, "serial=%d timeline=%d lsn=%s", v.Serial, v.Position.Timeline, v.Position.LSN)
	writeHistory(&b, v.History.Latest(MaxAncestors))
	if v.Known != 0 {
		fmt.Fprintf(&b, " known=%s", v.Known)
	}
	writeSystem(&b, v.System)
	if v.LacksWAL {
		b.WriteString(" lacks=yes")
	}
	if v.Offline || v.Replays { // an agent that does not know replays=yes does not promote the node either
		b.WriteString(" witness=yes")
	}
	if v.Replays {
		b.WriteString(" replays=yes")
	}
	if v.Inconsistent {
		b.WriteString(" inconsistent=yes")
	}
	if v.Closed {
		b.WriteString(" closed=yes")
	}
	if v.IsPrimary {
		b.WriteString(" primary=yes")
	}
	if v.StoredSummary != nil {
		b.WriteString(" " + v.StoredSummary.String())
	}
	return b.String()
}

// ParseBallot parses the text that Ballot returns. It ignores unknown labels.
func ParseBallot(node, s string) (Vote, error) {
	l := readLabels(s)
	v := Vote{Node: node, Serial: l.number("serial", true), History: l.history(), Known: l.lsn("known", false)}
	v.Position = wal.Position{Timeline: v.History.Timeline, LSN: l.lsn("lsn", true)}
	if witness, found := l.text("witness", false); found {
		if v.Offline = witness == "yes"; !v.Offline {
			l.fail("witness=%s: expected yes", clip(witness))
		}
	}
	if replays, _ := l.text("replays", false); replays == "yes" {
		inconsistent, _ := l.text("inconsistent", false)
		v.Replays, v.Offline, v.Inconsistent = true, false, inconsistent == "yes"
	}
	primary, _ := l.text("primary", false)
	lacks, _ := l.text("lacks", false)
	closed, _ := l.text("closed", false)
	v.IsPrimary, v.LacksWAL, v.Closed, v.System = primary == "yes", lacks == "yes", closed == "yes", l.system()
	if _, found := l.text("stored", false); found {
		k := l.knowledge()
		v.StoredSummary = &k
	}
	if l.err != nil {
		return Vote{}, fmt.Errorf("the ballot of %s, %q: %w", node, clip(s), l.err)
	}
	return v, nil
}

// Verdict is the result of comparing a candidate's position with the old primary's position at shutdown.
type Verdict int

const (
	// Unknown: the position that the old primary published belongs to an earlier demotion.
	Unknown Verdict = iota
	// Complete: the candidate holds everything the old primary wrote.
	Complete
	// Incomplete: the candidate lacks WAL, so the old primary could not follow it.
	Incomplete
)

// Compare compares the candidate's position with the end of the old primary's WAL, including its shutdown checkpoint.
// Every promotion begins a new timeline, so an end on a lower one than the candidate's was published before an earlier
// switchover.
func Compare(candidate, end wal.Position) Verdict {
	switch {
	case end.Timeline < candidate.Timeline:
		return Unknown
	case candidate.Compare(end) < 0:
		return Incomplete
	default:
		return Complete
	}
}
