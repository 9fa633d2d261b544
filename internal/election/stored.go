package election

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/text/excerpt"
)

// The CIB carries the record from node to node, but is not trusted to keep it: a write may be lost, reach only a
// minority, or be replaced by an older copy. So each node stores the newest record that it has seen, and publishes what
// it has stored.

// Version orders the records of a cluster.
type Version struct{ Serial, Revision uint64 }

// Version returns the record's version, or zero if there is no record.
func (r *Record) Version() Version {
	if r == nil {
		return Version{}
	}
	return Version{r.Serial, r.Revision}
}

// Before reports whether v is older than other.
func (v Version) Before(other Version) bool {
	return cmp.Or(cmp.Compare(v.Serial, other.Serial), cmp.Compare(v.Revision, other.Revision)) < 0
}

// Stored is what a node keeps on its own disk.
type Stored struct {
	Record *Record // the newest record seen; nil if none, and after the record was deleted

	System string // the system identifier of the node's data; empty until its instance is started

	// FlushedLSN is an LSN that the node's WAL must reach, or FlushedLSNUnknown. A vote below it proves nothing: see
	// Vote.Under.
	FlushedLSN wal.LSN

	// LastSerial is the highest serial that the node has seen, even of a deleted record. The next record continues from
	// there. Example: the record with serial 17 is deleted while n3 is off. If the serials began again at 1, the next
	// failover would reach serial 3. n3 would return with the higher serial, and bring the old record back.
	LastSerial uint64

	// VotedFor are the candidates that the node has voted for, and whose promotion it has not seen in a record. Each
	// may have been promoted. A record that names another node does not rule that out: it may come from an earlier
	// election.
	VotedFor CandidateTerms

	// FollowsForeignPrimary means that, under the record's serial, the node has received WAL from a foreign primary,
	// that is, a primary which the cluster did not promote.
	FollowsForeignPrimary bool

	// InMajority means that the node counts for Record.Majority: a primary has vouched for its record, and it was not
	// Released since. Unlike StoredSummary.RecordIsCurrent, it outlasts a power loss and the loss of the quorum.
	InMajority bool
}

// InForce returns the record to use, given the record in the CIB, and whether the CIB's record is outdated.
func (s Stored) InForce(cib Record) (inForce Record, outdated bool) {
	own := s.Record
	switch {
	case own.Supersedes(&cib):
		// The CIB has lost a promotion. Example: n2 replaces n1. Then n1 returns, and its older copy of the CIB wins.
		// By that record n1 is the last primary, and its vote would settle an election without the commits of n2.
		return *own, true
	case !own.SamePromotion(&cib) || own.Revision <= cib.Revision:
		return cib, false
	}
	// The CIB has lost a change of the rules. Example: revision 2 says that n1 is alone, and the CIB falls back to
	// revision 1, "n1 needs 1 of n2". The vote of n2 would settle that rule.
	return own.clone(), true
}

// AfterSeeing returns what the node stores after it has seen a record.
func (s Stored) AfterSeeing(seen Record) Stored {
	if _, outdated := s.InForce(seen); outdated {
		return s
	}
	// A node that has stored nothing may have lost its system disk. Example: only n3 confirms a commit. n3 is then
	// restored from an older backup, without its record file, and n1 is lost. The votes of n2 and n3 would settle the
	// record, although neither has the commit. The system identifier is optional in the record's format, and a
	// record without one does not show that the node has ever had the file.
	if s.IsEmpty() && seen.System != "" {
		s.FlushedLSN = FlushedLSNUnknown
	}
	// The vote for the node that the record shows as promoted is no longer needed. Any other vote stays. Example: n1
	// votes for n2, later for n3, and only then sees the record of n2's promotion. n3 may have been promoted since.
	if s.Record == nil || s.Record.Serial != seen.Serial {
		s.VotedFor, s.FollowsForeignPrimary = s.VotedFor.without(seen.LastToldToPromote()), false
	}
	s.Record, s.LastSerial = &seen, max(s.LastSerial, seen.Serial)

	// Under a record without Majority, the primary may continue alone without telling this node.
	s.InMajority = s.InMajority && seen.Majority > 0
	return s
}

// Deleted returns what the node stores after it has seen that the administrator deleted the record.
func (s Stored) Deleted() Stored { return Stored{System: s.System, LastSerial: s.LastSerial} }

// ForSystem returns what the node stores for data with this system identifier. A record for other data is dropped: it
// belongs to another cluster, or predates a major upgrade.
func (s Stored) ForSystem(system string) Stored {
	if !s.IsAbout(system) {
		s = s.Deleted()
	}
	s.System = system
	return s
}

// Voting returns what the node stores before it votes for candidates. known is what the nodes publish.
//
// The candidates are allowed a later term than any other candidate. Example: n1 votes for n3 with term 1. n3 stores its
// promotion, and is lost. n1 now votes for n2 with term 2, so the record of n3 does not win when n3 returns.
func (s Stored) Voting(known map[string]StoredSummary, candidates ...string) Stored {
	// The other nodes' votes count, too, so that all voters name the same term. Suppose that n2 has never voted for n3.
	// By its own votes it would allow itself only term 1, and DecideToPromote would make it wait for n3.
	allVotes := s.VotedFor
	for _, summary := range known {
		allVotes = allVotes.with(summary.VotedFor)
	}
	term := allVotes.without(candidates...).highest(s.Record.Version().Term()) + 1
	for _, node := range candidates {
		s.VotedFor = s.VotedFor.with(CandidateTerms{node: term})
	}
	return s
}

// Vouched returns what the node stores once it knows that the record's primary is still the primary, so no candidate
// was promoted.
//
// Example: n3 votes for n2, but the switchover is cancelled, and n1 stays the primary. If n3 kept that vote, a later
// election without n2 might have to allow for a promotion of n2 that never happened.
func (s Stored) Vouched() Stored {
	s.VotedFor, s.FollowsForeignPrimary, s.InMajority = nil, false, s.Record != nil && s.Record.Majority > 0
	return s
}

// MayHaveLeft reports whether the cluster may have left a timeline, that is, whether a successor of the primary on that
// timeline may have been promoted. A standby must then not stream from that primary: it would confirm commits that the
// successor lacks.
//
// A stored vote raises only a doubt, which the CIB's record can end. So the callers ask again with that record and
// without the votes, and a vote decides only if the CIB cannot be read.
func (s Stored) MayHaveLeft(timeline wal.Timeline) bool {
	record := s.Record
	if record == nil {
		return false
	}
	// This node has not seen what came of its vote. The candidate may be the primary by now, although the record still
	// names the old one, and that one runs (wrong fencing, invariant 5).
	votedAgainstPrimary := len(s.VotedFor.without(record.Node)) > 0 && timeline <= record.History.Timeline

	// During an unfinished promotion the replaced primary may be on any later timeline. If this node has voted against
	// the node that was told to promote, that node's timeline may have been left, too.
	votedAgainstSuccessor := len(record.Next) > 0 && len(s.VotedFor.without(record.LastToldToPromote())) > 0

	return votedAgainstPrimary || votedAgainstSuccessor || record.HasLeft(timeline, record.Successors()...)
}

// StoredSummary is the summary of its stored state that a node publishes, in a node attribute and with its vote.
type StoredSummary struct {
	Version               Version
	VotedFor              CandidateTerms
	FollowsForeignPrimary bool
	InMajority            bool

	// RecordIsCurrent means that Pacemaker has not left the node's instance stopped since the primary last vouched that
	// the node's record is current, or since the cluster's first election. The node then cannot have missed a change,
	// because no primary proceeds until the node has stored the change: see Rule.MayChange and Record.BlockingNodes.
	//
	// Otherwise its record may be outdated. Example: n2 is stopped, so n1 continues alone without waiting for n2 to
	// store that. When n2 is started again, its record still says that n1 needs 1 of n2.
	RecordIsCurrent bool
}

// StoredSummary returns the summary that the node publishes.
func (s Stored) StoredSummary(recordIsCurrent bool) StoredSummary {
	return StoredSummary{
		Version: s.Record.Version(), VotedFor: s.VotedFor, FollowsForeignPrimary: s.FollowsForeignPrimary,
		InMajority: s.InMajority, RecordIsCurrent: recordIsCurrent,
	}
}

// VouchesFor reports whether this summary, which the record's primary has published, shows that a standby with the
// stored version has missed nothing. The standby's record then counts as current, and elections trust it.
func (summary StoredSummary) VouchesFor(stored Version) bool {
	// The primary must have missed nothing itself, and must not have voted. Example: n1 hands over, and votes for n2.
	// n2 may be the primary by now, although n1 and the standby n3 have the same record.
	isStillPrimary := summary.RecordIsCurrent && len(summary.VotedFor) == 0

	// Example: n1 is alone by revision 2, and n3 has stored only revision 1, "n1 needs 1 of n3". If the record of n3
	// counted as current and n1 were lost, n3 would be elected without the commits that n1 has acknowledged alone.
	hasPrimarysRecord := summary.Version.Serial == stored.Serial && !stored.Before(summary.Version)
	return isStillPrimary && hasPrimarysRecord
}

// HasVotedFor reports whether the node has stored a vote for a candidate.
func (summary *StoredSummary) HasVotedFor(candidate string) bool {
	return summary != nil && summary.VotedFor[candidate] != 0
}

// String returns the text in which the summary is published. The label unbroken stands for RecordIsCurrent, majority
// for InMajority, and outside for FollowsForeignPrimary:
//
//	stored=17.3 for=n2:1,n3:2 unbroken=yes
func (summary StoredSummary) String() string {
	text := fmt.Sprintf("stored=%d.%d", summary.Version.Serial, summary.Version.Revision)
	if len(summary.VotedFor) > 0 {
		names := make([]string, len(summary.VotedFor))
		for n, node := range summary.VotedFor.Nodes() {
			names[n] = fmt.Sprintf("%s:%d", escape(node), summary.VotedFor[node])
		}
		text += " for=" + strings.Join(names, ",")
	}
	if summary.RecordIsCurrent {
		text += " unbroken=yes"
	}
	if summary.InMajority {
		text += " majority=yes"
	}
	if summary.FollowsForeignPrimary {
		text += " outside=yes"
	}
	return text
}

// ParseStoredSummary parses the text that String or Published returns. It ignores unknown labels.
func ParseStoredSummary(text string) (StoredSummary, error) {
	text, _, _ = strings.Cut(text, writtenBy)
	fields := readLabels(text)
	summary := fields.storedSummary()
	if fields.err != nil {
		return StoredSummary{}, fmt.Errorf("what a node has stored, %q: %w", excerpt.Of(text), fields.err)
	}
	return summary, nil
}

// writtenBy precedes the agent's version in the attribute: see docs/dev/upgrade.md.
const writtenBy = " agent="

// Published returns the value of the node attribute in which an agent of that version publishes the summary.
func (summary StoredSummary) Published(version string) string {
	return summary.String() + writtenBy + version
}

// ParsePublishedSummaries returns the valid summaries among the attributes. Both maps are by node.
func ParsePublishedSummaries(texts map[string]string) map[string]StoredSummary {
	summaries := map[string]StoredSummary{}
	for node, text := range texts {
		if summary, err := ParseStoredSummary(text); err == nil {
			summaries[node] = summary
		}
	}
	return summaries
}

// storedSummary parses the labels of a stored summary, which a ballot has, too. In stored=17.3 for=n2:1 the node has
// stored serial 17 with revision 3, and a vote that lets n2 begin term 1.
func (l *labels) storedSummary() (summary StoredSummary) {
	version, _ := l.text("stored", true)
	serial, revision, _ := strings.Cut(version, ".")
	var serialErr, revisionErr error
	summary.Version.Serial, serialErr = strconv.ParseUint(serial, 10, 64)
	summary.Version.Revision, revisionErr = strconv.ParseUint(revision, 10, 64)
	if serialErr != nil || revisionErr != nil {
		l.fail("stored=%s: expected serial.revision", excerpt.Of(version))
	}
	if names, found := l.text("for", false); found {
		for vote := range strings.SplitSeq(names, ",") {
			name, number, _ := strings.Cut(vote, ":")
			term, err := strconv.ParseUint(number, 10, 32)
			if err != nil || term == 0 { // term 0 would mean no vote: see HasVotedFor
				l.fail("for: %q: expected name:term", excerpt.Of(vote))
			}
			summary.VotedFor = summary.VotedFor.with(CandidateTerms{l.name(name): Term(term)})
		}
	}
	recordIsCurrent, _ := l.text("unbroken", false)
	followsForeignPrimary, _ := l.text("outside", false)
	inMajority, _ := l.text("majority", false)
	summary.RecordIsCurrent = recordIsCurrent == "yes"
	summary.FollowsForeignPrimary = followsForeignPrimary == "yes"
	summary.InMajority = inMajority == "yes"
	return summary
}
