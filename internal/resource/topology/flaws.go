package topology

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/election"
)

// Flaw is a kind of reason to promote another node, if one can be.
type Flaw int

// The flaws, the worst first.
const (
	FullVolume     Flaw = iota
	RefusedStandby      // it would not let another standby log in
	MissingLocale
	MissingLibrary
	MissingSlot // no ready copy of one of the primary's failover slots
	UnfollowedConfiguration
	NearlyFullVolume
	flawKinds
)

// flawWords has each flaw's name in the attribute, which stays, and its text for people.
var flawWords = [flawKinds]struct{ name, text string }{
	FullVolume:              {"full-volume", "a full volume"},
	RefusedStandby:          {"login", "a refusal of another standby's login"},
	MissingLocale:           {"locale", "a missing locale"},
	MissingLibrary:          {"library", "a missing library"},
	MissingSlot:             {"slot", "no ready copy of a logical slot"},
	UnfollowedConfiguration: {"configuration", "a configuration that it could not follow"},
	NearlyFullVolume:        {"nearly-full-volume", "a nearly full volume"},
}

// Flaws counts a node's flaws of each kind.
type Flaws [flawKinds]int

// String returns the value of the attribute, such as "library:1,slot:2". It is empty for a sound node.
func (f Flaws) String() string {
	var parts []string
	for kind, count := range f {
		if count > 0 {
			parts = append(parts, flawWords[kind].name+":"+strconv.Itoa(count))
		}
	}
	return strings.Join(parts, ",")
}

// Texts names the kinds for people.
func (f Flaws) Texts() (texts []string) {
	for kind, count := range f {
		if count > 0 {
			texts = append(texts, flawWords[kind].text)
		}
	}
	return texts
}

// parseFlaws ignores what it does not know, which may come from a newer agent.
func parseFlaws(text string) (f Flaws) {
	for part := range strings.SplitSeq(text, ",") {
		name, number, _ := strings.Cut(part, ":")
		for kind, words := range flawWords {
			if count, err := strconv.Atoi(number); err == nil && count > 0 && name == words.name {
				f[kind] = count
			}
		}
	}
	return f
}

func compareFlaws(a, b Node) int { return slices.Compare(a.Flaws[:], b.Flaws[:]) }

// Priorities returns the order of the nodes for a promotion: the highest number first, and zero for a node that is left
// out. Flaws weigh more than the administrator's priorities, unless all nodes have the same.
func (t Topology) Priorities() map[string]int {
	flawsDiffer := slices.ContainsFunc(t, t.IsOutranked)
	found := map[string]int{}
	for _, n := range t {
		priority := n.Priority
		if flawsDiffer {
			priority = -t.countBetter(n)
		}
		if priority != 0 {
			found[n.Name] = priority
		}
	}
	return found
}

// IsOutranked reports whether n has worse flaws than another node that could be promoted.
func (t Topology) IsOutranked(n Node) bool {
	return n.HasDatabase() && slices.ContainsFunc(t, func(other Node) bool {
		return other.HasDatabase() && other.MayBePrimary() && compareFlaws(other, n) < 0
	})
}

// OutranksDirectStandbys reports whether a cascading standby has lesser flaws than each standby that streams from the
// primary and could be promoted. Only those get a promotion score. It is false if there is no such standby, or the node
// is never to confirm commits. Its own missing slots do not count, because it copies them once it is on the primary.
func (t Topology) OutranksDirectStandbys(name, primary string) bool {
	node, cascading := t.Node(name), t.Cascading(primary)
	node.Flaws[MissingSlot] = 0
	direct := slices.DeleteFunc(slices.Clone(t), func(n Node) bool {
		isCandidate := n.HasDatabase() && n.MayBePrimary()
		return !isCandidate || n.Name == primary || slices.Contains(cascading, n.Name)
	})
	if node.NoSync || !node.MayBePrimary() || len(direct) == 0 {
		return false
	}
	return compareFlaws(node, slices.MinFunc(direct, compareFlaws)) < 0
}

// countBetter returns how many nodes come before n.
func (t Topology) countBetter(n Node) (count int) {
	for _, other := range t {
		if cmp.Or(compareFlaws(other, n), cmp.Compare(n.Priority, other.Priority)) < 0 {
			count++
		}
	}
	return count
}

// HealthyRanks returns the topology in which the nodes that lagged, did not stream, or were refused have no advantage:
// no priority above the default, and the flaws of the worst node.
//
// Example: replication is asynchronous, n2 lacks a library, and n3 lags by more than maxlag. If n3 came first, it would
// be nominated and then refused for its lag, and no node would be promoted.
func (t Topology) HealthyRanks(scores map[string]int) (kept Topology) {
	for _, n := range t {
		if election.Lagged(scores[n.Name]) {
			n.Priority, n.Flaws = min(n.Priority, 0), slices.MaxFunc(t, compareFlaws).Flaws
		}
		kept = append(kept, n)
	}
	return kept
}
