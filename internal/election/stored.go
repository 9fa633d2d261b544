package election

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The CIB carries the record from node to node, and is not trusted to keep it: a write may be lost, reach a minority, or be
// replaced by an older copy. So each node stores the newest record that it has seen, and tells the others what it has stored.

// Version orders the records of a cluster.
type Version struct{ Serial, Revision uint64 }

// Version is zero where there is no record.
func (r *Record) Version() Version {
	if r == nil {
		return Version{}
	}
	return Version{r.Serial, r.Revision}
}

// Before says whether v is older than o.
func (v Version) Before(o Version) bool {
	return cmp.Or(cmp.Compare(v.Serial, o.Serial), cmp.Compare(v.Revision, o.Revision)) < 0
}

// Stored is what a node keeps on its own disk.
type Stored struct {
	Record *Record // the newest one that it has seen; nil for none, and after the record was deleted

	System string // the system identifier of the node's data; empty until its instance is started

	// LastSerial is the highest serial that it has seen, also of a record that was deleted. The next record goes on from there,
	// so that a node which missed the deletion does not bring the old one back.
	LastSerial uint64

	// VotedFor are the candidates that it has voted for, and of whose promotion it has seen no record. Each may have been promoted.
	// Another node's record does not rule that out: it may be of an earlier election.
	VotedFor Backed

	// FollowsOutside says that under the record's serial it has received WAL from a primary that the cluster has not promoted.
	FollowsOutside bool
}

// InForce is the record to go by, given the one in the CIB, and whether the CIB's is out of date.
//
// A record without a revision is the first of its serial, or was written by an older agent, which drops the revision. Which
// of two is newer cannot be told then, and the rules of both count.
func (s Stored) InForce(cib Record) (r Record, outdated bool) {
	own := s.Record
	switch {
	case own.Supersedes(&cib):
		return *own, true
	case !own.SameReign(&cib) || own.Revision <= cib.Revision:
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

// Seeing is what the node stores once it has seen a record.
func (s Stored) Seeing(r Record) Stored {
	if _, outdated := s.InForce(r); outdated {
		return s
	}
	if s.Record == nil || s.Record.Serial != r.Serial {
		s.VotedFor, s.FollowsOutside = s.VotedFor.without(r.Successor()), false
	}
	s.Record, s.LastSerial = &r, max(s.LastSerial, r.Serial)
	return s
}

// Deleted is what the node stores once it has seen that the administrator has deleted the record.
func (s Stored) Deleted() Stored { return Stored{System: s.System, LastSerial: s.LastSerial} }

// Of is what the node stores for data with this system identifier. A record of other data is of another cluster, or of the time
// before a major upgrade.
func (s Stored) Of(system string) Stored {
	if s.System != "" && s.System != system {
		s = s.Deleted()
	}
	s.System = system
	return s
}

// Voting is what the node stores before it votes for candidates. known is what the nodes publish: each candidate is allowed a
// later term than any other one, so that all voters name the same.
func (s Stored) Voting(known map[string]Knowledge, candidates ...string) Stored {
	others := s.VotedFor
	for _, k := range known {
		others = others.with(k.VotedFor)
	}
	term := others.without(candidates...).highest(s.Record.Version().Term()) + 1
	for _, node := range candidates {
		s.VotedFor = s.VotedFor.with(Backed{node: term})
	}
	return s
}

// Confirmed is what the node stores once the record's primary is known to be the primary still: no candidate was promoted.
func (s Stored) Confirmed() Stored {
	s.VotedFor, s.FollowsOutside = nil, false
	return s
}

// Knowledge is what a node tells the others of what it has stored, in a node attribute and with its vote.
type Knowledge struct {
	Version        Version
	VotedFor       Backed
	FollowsOutside bool

	// Unbroken says that Pacemaker has not left the node's instance stopped since the primary last vouched for its record. No
	// primary goes past such a node without its confirmation: see Rule.MayChange and Record.Uninformed.
	Unbroken bool
}

// Knowledge is what the node tells.
func (s Stored) Knowledge(unbroken bool) Knowledge {
	return Knowledge{Version: s.Record.Version(), VotedFor: s.VotedFor, FollowsOutside: s.FollowsOutside, Unbroken: unbroken}
}

// VouchesFor says, of the record's primary, that a node which has stored this version has missed nothing.
func (k Knowledge) VouchesFor(stored Version) bool {
	return k.Unbroken && len(k.VotedFor) == 0 && k.Version.Serial == stored.Serial && !stored.Before(k.Version)
}

// HasVotedFor says that the node has stored a vote for a candidate.
func (k *Knowledge) HasVotedFor(candidate string) bool { return k != nil && k.VotedFor[candidate] != 0 }

// String is the form in which it is published, as in
//
//	stored=17.3 for=n2:1,n3:2 unbroken=yes
func (k Knowledge) String() string {
	text := fmt.Sprintf("stored=%d.%d", k.Version.Serial, k.Version.Revision)
	if len(k.VotedFor) > 0 {
		names := make([]string, len(k.VotedFor))
		for n, node := range k.VotedFor.Nodes() {
			names[n] = fmt.Sprintf("%s:%d", escape(node), k.VotedFor[node])
		}
		text += " for=" + strings.Join(names, ",")
	}
	if k.Unbroken {
		text += " unbroken=yes"
	}
	if k.FollowsOutside {
		text += " outside=yes"
	}
	return text
}

// ParseKnowledge reads what String wrote, and passes over labels that it does not know.
func ParseKnowledge(s string) (Knowledge, error) {
	l := readLabels(s)
	k := l.knowledge()
	if l.err != nil {
		return Knowledge{}, fmt.Errorf("what a node has stored, %q: %w", clip(s), l.err)
	}
	return k, nil
}

func (l *labels) knowledge() (k Knowledge) {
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
			k.VotedFor = k.VotedFor.with(Backed{l.name(name): Term(term)})
		}
	}
	unbroken, _ := l.text("unbroken", false)
	outside, _ := l.text("outside", false)
	k.Unbroken, k.FollowsOutside = unbroken == "yes", outside == "yes"
	return k
}
