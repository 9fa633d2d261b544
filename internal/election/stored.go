package election

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/wal"
)

// The CIB carries the record from node to node, but is not trusted to keep it: a write may be lost, reach only a minority,
// or be replaced by an older copy. So each node stores the newest record that it has seen, and publishes what it has
// stored.

// Version orders the records of a cluster.
type Version struct{ Serial, Revision uint64 }

// Version returns the record's version, or zero if there is no record.
func (r *Record) Version() Version {
	if r == nil {
		return Version{}
	}
	return Version{r.Serial, r.Revision}
}

// Before reports whether v is older than o.
func (v Version) Before(o Version) bool {
	return cmp.Or(cmp.Compare(v.Serial, o.Serial), cmp.Compare(v.Revision, o.Revision)) < 0
}

// Stored is what a node keeps on its own disk.
type Stored struct {
	Record *Record // the newest record seen; nil if none, and after the record was deleted

	System string // the system identifier of the node's data; empty until its instance is started

	// FlushedLSN is an LSN that the node's WAL has reached, or FlushedLSNUnknown. A vote below it proves nothing: see Vote.Under.
	FlushedLSN wal.LSN

	// LastSerial is the highest serial that the node has seen, even of a deleted record. The next record continues from
	// there, so that a node which missed the deletion cannot bring the old one back.
	LastSerial uint64

	// VotedFor are the candidates that the node has voted for, and whose promotion it has not seen in a record. Each may
	// have been promoted. A record that names another node does not rule that out: it may come from an earlier election.
	VotedFor CandidateTerms

	// FollowsForeignPrimary means that, under the record's serial, the node has received WAL from a primary that the cluster did
	// not promote.
	FollowsForeignPrimary bool

	// InMajority means that the node counts for Record.Majority: a primary has confirmed its record, and it was not Released since.
	// Unlike StoredSummary.RecordIsCurrent, it outlasts a power loss and the loss of the quorum.
	InMajority bool
}

// InForce returns the record to use, given the one in the CIB, and whether the CIB's is out of date. A record without a
// revision is either the first of its serial, or was written by an older agent, which drops the revision. In that case it
// is unknown which of the two is newer, and the rules of both count.
func (s Stored) InForce(cib Record) (r Record, outdated bool) {
	own := s.Record
	switch {
	case own.Supersedes(&cib):
		return *own, true
	case !own.SamePromotion(&cib) || own.Revision <= cib.Revision:
		return cib, false
	}
	r = own.clone()
	for _, rule := range cib.Sync {
		if cib.Revision == 0 && !slices.ContainsFunc(r.Sync, rule.Same) {
			r.Sync = append(r.Sync, rule)
		}
	}
	return r, true
}

// AfterSeeing returns what the node stores after it has seen record r.
func (s Stored) AfterSeeing(r Record) Stored {
	if _, outdated := s.InForce(r); outdated {
		return s
	}
	if s.IsEmpty() && r.System != "" { // it may have lost its system disk; under older agents, it may never have had the file
		s.FlushedLSN = FlushedLSNUnknown
	}
	if s.Record == nil || s.Record.Serial != r.Serial {
		s.VotedFor, s.FollowsForeignPrimary = s.VotedFor.without(r.LastToldToPromote()), false
	}
	s.Record, s.LastSerial, s.InMajority = &r, max(s.LastSerial, r.Serial), s.InMajority && r.Majority > 0
	return s
}

// Deleted returns what the node stores after it has seen that the administrator deleted the record.
func (s Stored) Deleted() Stored { return Stored{System: s.System, LastSerial: s.LastSerial} }

// ForSystem returns what the node stores for data with this system identifier. A record for other data is dropped: it belongs to
// another cluster, or predates a major upgrade.
func (s Stored) ForSystem(system string) Stored {
	if !s.IsAbout(system) {
		s = s.Deleted()
	}
	s.System = system
	return s
}

// Voting returns what the node stores before it votes for candidates. known is what the nodes publish. The candidates are
// allowed a later term than any other candidate in there, so that all voters name the same term.
func (s Stored) Voting(known map[string]StoredSummary, candidates ...string) Stored {
	others := s.VotedFor
	for _, k := range known {
		others = others.with(k.VotedFor)
	}
	term := others.without(candidates...).highest(s.Record.Version().Term()) + 1
	for _, node := range candidates {
		s.VotedFor = s.VotedFor.with(CandidateTerms{node: term})
	}
	return s
}

// Confirmed returns what the node stores once it knows that the record's primary is still the primary, so no candidate was
// promoted.
func (s Stored) Confirmed() Stored {
	s.VotedFor, s.FollowsForeignPrimary, s.InMajority = nil, false, s.Record != nil && s.Record.Majority > 0
	return s
}

// MayHaveLeft reports whether a successor of the primary on timeline t may have been promoted: the record shows one, or the node has
// voted for one and has not seen what came of it. During an unfinished promotion the replaced primary may be on any later timeline.
func (s Stored) MayHaveLeft(t wal.Timeline) bool {
	r := s.Record
	if r == nil {
		return false
	}
	voted := len(s.VotedFor.without(r.Node)) > 0 && t <= r.History.Timeline ||
		len(r.Next) > 0 && len(s.VotedFor.without(r.LastToldToPromote())) > 0
	return voted || r.HasLeft(t, r.Successors()...)
}

// StoredSummary is the summary of its stored state that a node publishes, in a node attribute and with its vote.
type StoredSummary struct {
	Version               Version
	VotedFor              CandidateTerms
	FollowsForeignPrimary bool
	InMajority            bool

	// RecordIsCurrent means that Pacemaker has not left the node's instance stopped since the primary last confirmed that its
	// record is current, or since the cluster's first election. Such a node cannot have missed a change, because no primary
	// proceeds without its confirmation: see Rule.MayChange and Record.BlockingNodes.
	RecordIsCurrent bool
}

// StoredSummary returns the summary that the node publishes.
func (s Stored) StoredSummary(recordIsCurrent bool) StoredSummary {
	return StoredSummary{Version: s.Record.Version(), VotedFor: s.VotedFor, FollowsForeignPrimary: s.FollowsForeignPrimary, InMajority: s.InMajority, RecordIsCurrent: recordIsCurrent}
}

// VouchesFor reports whether k, published by the record's primary, shows that a node which has stored this version has
// missed nothing.
func (k StoredSummary) VouchesFor(stored Version) bool {
	return k.RecordIsCurrent && len(k.VotedFor) == 0 && k.Version.Serial == stored.Serial && !stored.Before(k.Version)
}

// HasVotedFor reports whether the node has stored a vote for a candidate.
func (k *StoredSummary) HasVotedFor(candidate string) bool {
	return k != nil && k.VotedFor[candidate] != 0
}

// String returns the text in which it is published:
//
//	stored=17.3 for=n2:1,n3:2 unbroken=yes
func (k StoredSummary) String() string {
	text := fmt.Sprintf("stored=%d.%d", k.Version.Serial, k.Version.Revision)
	if len(k.VotedFor) > 0 {
		names := make([]string, len(k.VotedFor))
		for n, node := range k.VotedFor.Nodes() {
			names[n] = fmt.Sprintf("%s:%d", escape(node), k.VotedFor[node])
		}
		text += " for=" + strings.Join(names, ",")
	}
	if k.RecordIsCurrent {
		text += " unbroken=yes"
	}
	if k.InMajority {
		text += " majority=yes"
	}
	if k.FollowsForeignPrimary {
		text += " outside=yes"
	}
	return text
}

// ParseStoredSummary parses the text that String returns. It ignores unknown labels.
func ParseStoredSummary(s string) (StoredSummary, error) {
	l := readLabels(s)
	k := l.knowledge()
	if l.err != nil {
		return StoredSummary{}, fmt.Errorf("what a node has stored, %q: %w", clip(s), l.err)
	}
	return k, nil
}

func (l *labels) knowledge() (k StoredSummary) {
	version, _ := l.text("stored", true)
	serial, revision, _ := strings.Cut(version, ".")
	var bad, alsoBad error
	k.Version.Serial, bad = strconv.ParseUint(serial, 10, 64)
	k.Version.Revision, alsoBad = strconv.ParseUint(revision, 10, 64)
	if bad != nil || alsoBad != nil {
		l.fail("stored=%s: expected serial.revision", clip(version))
	}
	if names, found := l.text("for", false); found {
		for vote := range strings.SplitSeq(names, ",") {
			name, number, _ := strings.Cut(vote, ":")
			term, err := strconv.ParseUint(number, 10, 32)
			if err != nil || term == 0 {
				l.fail("for: %q: expected name:term", clip(vote))
			}
			k.VotedFor = k.VotedFor.with(CandidateTerms{l.name(name): Term(term)})
		}
	}
	recordIsCurrent, _ := l.text("unbroken", false)
	outside, _ := l.text("outside", false)
	majority, _ := l.text("majority", false)
	k.RecordIsCurrent, k.FollowsForeignPrimary, k.InMajority = recordIsCurrent == "yes", outside == "yes", majority == "yes"
	return k
}
