package election

import (
	"fmt"
	"strings"

	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/text/excerpt"
)

// Vote is what a node reports about itself before a promotion: where its WAL ends, and the history of that timeline.
type Vote struct {
	Node string

	// Position is the end of the WAL on the node's disk: the received or the replayed position, whichever is further.
	//
	// Neither will do alone. A standby confirms a commit before it has replayed it, and after a restart it does not
	// report what it had received before.
	Position wal.Position

	// History is the history of Position's timeline. It is zero in a vote from PAF's agent, which publishes only the
	// position.
	History wal.History

	// Known is the furthest that the primary of this timeline is known to have written, or zero if unknown. It comes
	// from pg_stat_wal_receiver.latest_end_lsn, the end of WAL that the sender names in each message (walreceiver.c).
	// It exposes a timeline that was begun by hand while the primary continued: see tally.extend.
	Known wal.LSN

	// Serial is the serial of the record that the voter read, or zero if there was none. A vote whose serial differs
	// from the record's is left over from before the last promotion.
	Serial uint64

	// System is the system identifier of the node's data. It is empty in a vote of PAF's.
	System string

	// LacksWAL marks a node whose data was replaced, or may have less WAL than before. See Under.
	LacksWAL bool

	// Offline marks a node whose instance is down, but whose end of WAL is known. Its vote counts; it cannot be
	// promoted.
	Offline bool

	// IsPrimary marks a node whose instance runs as a primary. Pacemaker may not know this: after an interrupted reload
	// it takes a primary for a standby.
	IsPrimary bool

	// Replays marks a node whose server is still replaying its WAL. It can be promoted once the replay has finished.
	Replays bool

	// Inconsistent marks a replaying node whose replay cannot finish until a primary has sent it more WAL.
	Inconsistent bool

	// Closed marks a consistent standby that accepts no connections. It can be promoted, but no node can fetch WAL from
	// it.
	Closed bool

	// Unreplayed marks a node that has fetched WAL, and must replay it before its promotion. It is not published.
	Unreplayed bool

	// StoredSummary describes what the node has stored on its disk. It is nil in a vote of PAF's, and where no decision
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
	if v.Offline {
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

// ParseBallot parses the text that Ballot returns. It ignores unknown labels, which may come from a newer agent.
func ParseBallot(node, text string) (Vote, error) {
	fields := readLabels(text)
	vote := Vote{
		Node: node, Serial: fields.number("serial", true), History: fields.history(), Known: fields.lsn("known", false),
	}
	vote.Position = wal.Position{Timeline: vote.History.Timeline, LSN: fields.lsn("lsn", true)}
	if offline, found := fields.text("witness", false); found {
		if vote.Offline = offline == "yes"; !vote.Offline {
			fields.fail("witness=%s: expected yes", excerpt.Of(offline))
		}
	}
	if replays, _ := fields.text("replays", false); replays == "yes" {
		inconsistent, _ := fields.text("inconsistent", false)
		vote.Replays, vote.Offline, vote.Inconsistent = true, false, inconsistent == "yes" // see docs/dev/upgrade.md
	}
	primary, _ := fields.text("primary", false)
	lacks, _ := fields.text("lacks", false)
	closed, _ := fields.text("closed", false)
	vote.IsPrimary, vote.LacksWAL, vote.Closed = primary == "yes", lacks == "yes", closed == "yes"
	vote.System = fields.system()
	if _, found := fields.text("stored", false); found {
		summary := fields.storedSummary()
		vote.StoredSummary = &summary
	}
	if fields.err != nil {
		return Vote{}, fmt.Errorf("the ballot of %s, %q: %w", node, excerpt.Of(text), fields.err)
	}
	return vote, nil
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
func Compare(candidate, end wal.Position) Verdict {
	switch {
	// Every promotion begins a new timeline, so this end was published before an earlier switchover. Example: n1
	// published an end on timeline 3, and has since become the primary again, on timeline 5. n2 is on timeline 5 and
	// lags. Compared with the old end, n2 would seem to have all WAL of n1.
	case end.Timeline < candidate.Timeline:
		return Unknown
	case candidate.Compare(end) < 0:
		return Incomplete
	default:
		return Complete
	}
}
