package rolechanges

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/store/journal"
)

// Risk explains why a diverged node may have acknowledged commits that the primary lacks. It is empty if nothing
// suggests that.
type Risk string

// RiskOf returns the risk of a node that is diverged now, from what it has published.
func (s Sources) RiskOf(node string) Risk {
	d, told := s.Diverged[node]
	if !told {
		return s.majorityRisk(node, s.DivergedNow())
	}
	return s.Risk(node, d)
}

// Risk returns the risk of a node that is diverged now, with the divergence d.
func (s Sources) Risk(node string, d journal.Divergence) Risk {
	return s.risk(node, d, s.CountAsDiverged(node, d))
}

func (s Sources) risk(node string, d journal.Divergence, diverged []string) Risk {
	switch d.Alone {
	case journal.NotAlone:
	case journal.WasAlone:
		return "it ran without a standby (its synchronous_standby_names is empty)"
	default:
		return "it may have run without a standby (its synchronous_standby_names cannot be read)"
	}
	if risk, proved := s.riskByRecord(node, d); risk != "" || proved {
		return risk
	}
	return s.majorityRisk(node, diverged)
}

// IsProvedHarmless reports whether votes have proved that the WAL beyond a divergence has no acknowledged commit. It
// does not matter then how many other nodes have diverged.
func (s Sources) IsProvedHarmless(node string, d journal.Divergence) bool {
	_, proved := s.riskByRecord(node, d)
	return proved && d.Alone == journal.NotAlone
}

// riskByRecord returns a risk unless the record has a promotion that explains the divergence and was proved to lose no
// acknowledged commit. It returns neither a risk nor a proof if the record cannot tell.
func (s Sources) riskByRecord(node string, d journal.Divergence) (risk Risk, proved bool) {
	r, err := s.Record()
	if err != nil {
		return "", false
	}
	if p, found := abandonedWithoutProof(r, node, d.Left.Timeline); found {
		return unprovedRisk(p), false
	}
	continuous := sinceLastAbandoned(r)
	if gaveUpWithProof(continuous, node, d) {
		return "", true
	}
	if d.Left.Timeline == r.History.Timeline && len(r.Next) == 0 { // a promotion that is under way may still explain it
		return unexplainedRisk(d), false
	}
	return riskByPromotion(r, node, d, continuous)
}

// riskByPromotion goes by the promotion with which the lineage has left the node's timeline. Only one of continuous can
// give a proof.
func riskByPromotion(
	r election.Record, node string, d journal.Divergence, continuous []election.Promotion,
) (risk Risk, proved bool) {
	p, fork, found := promotionFrom(r, d.Left.Timeline)
	switch {
	case !found:
		return "", false
	case p.Timeline != 0 && mayHaveLost(r, p):
		return unprovedRisk(p), false
	case d.Left.LSN < fork && p.Lost.Settled && p.GaveUpUnrecorded(node, d.Left.Timeline):
		// That promotion explains the divergence.
	case fork != d.Left.LSN:
		return unexplainedRisk(d), false
	case p.From != "" && p.From == p.To: // a primary sends only what it has flushed
		return Risk(fmt.Sprintf("the primary %s was promoted again without that WAL, which it may have lost", p.To)),
			false
	}
	return "", p.Lost.Settled && slices.ContainsFunc(continuous, func(q election.Promotion) bool {
		return q.Timeline == p.Timeline
	})
}

// mayHaveLost reports whether a promotion may have given up commits that were meant to be safe. After a forced one, the
// administrator may have had to turn synchronous replication off.
func mayHaveLost(r election.Record, p election.Promotion) bool {
	return p.Forced || !p.Lost.Settled && r.Synchronous()
}

func unexplainedRisk(d journal.Divergence) Risk {
	return Risk(
		fmt.Sprintf(
			"no promotion left timeline %d at %s, so the primary has lost WAL, or this node was promoted by hand",
			d.Left.Timeline, d.Left.LSN))
}

func unprovedRisk(p election.Promotion) Risk {
	return Risk(fmt.Sprintf("no votes proved that %s had them all when it was promoted to timeline %d", p.To,
		p.Timeline))
}

// abandonedWithoutProof returns a promotion of another node that no votes have proved, between timeline t and the
// lineage's next one. The election that has abandoned it went by its record, so it proves nothing of the commits that
// were given up before.
func abandonedWithoutProof(r election.Record, node string, t wal.Timeline) (election.Promotion, bool) {
	next, _, _ := promotionFrom(r, t)
	for _, p := range r.Past {
		if t < p.Timeline && p.Timeline < next.Timeline && p.To != node && mayHaveLost(r, p) {
			return p, true
		}
	}
	return election.Promotion{}, false
}

// gaveUpWithProof reports whether one of the promotions was proved, and gave up the unfinished one by which the node
// has diverged.
func gaveUpWithProof(promotions []election.Promotion, node string, d journal.Divergence) bool {
	return slices.ContainsFunc(promotions, func(p election.Promotion) bool {
		return p.Lost.Settled && slices.ContainsFunc(p.GivenUp, func(g election.GivenUp) bool {
			return g.Explains(node, d.Left)
		})
	})
}

// sinceLastAbandoned returns the promotions after the last one whose timeline the lineage has abandoned without a
// proof, as a forced promotion does. Only their votes prove anything of a diverged node: it may be on that timeline, on
// which commits were acknowledged.
func sinceLastAbandoned(r election.Record) []election.Promotion {
	proved := true // all later promotions have kept every acknowledged commit
	for n, p := range r.Past {
		if !proved && p.Timeline != 0 && p.Timeline != r.History.Timeline && !r.History.IsAncestor(p.Timeline) {
			return r.Past[:n]
		}
		proved = proved && p.Lost.Settled
	}
	return r.Past
}

// promotionFrom returns the promotion with which the record's lineage left timeline t, and the switch point. p is zero
// if the record has no entry for it.
func promotionFrom(r election.Record, t wal.Timeline) (p election.Promotion, fork wal.LSN, found bool) {
	eachBeginning(r.History, func(b beginning) {
		if b.parent.Timeline != t {
			return
		}
		fork, found = b.parent.End, true
		if n := slices.IndexFunc(r.Past, func(told election.Promotion) bool {
			return told.Timeline == b.timeline
		}); n >= 0 {
			p = r.Past[n]
		}
	})
	return p, fork, found
}

// majorityRisk returns a risk if most nodes have diverged: then the primary may be the one that is wrong.
func (s Sources) majorityRisk(node string, others []string) Risk {
	all := distinct(append([]string{node}, others...))
	if len(all) < 2 || !s.AreMost(all) {
		return ""
	}
	return Risk(fmt.Sprintf("%d of the %d nodes that run PostgreSQL have diverged (%s)", len(all), len(s.Servers),
		strings.Join(all, ", ")))
}

// AreMost reports whether these nodes are more than half of those that run PostgreSQL.
func (s Sources) AreMost(nodes []string) bool {
	return 2*len(slices.DeleteFunc(distinct(nodes), func(n string) bool {
		return !slices.Contains(s.Servers, n)
	})) > len(s.Servers)
}

// CountAsDiverged returns node together with the others that are diverged now, or once diverged at the same point.
func (s Sources) CountAsDiverged(node string, d journal.Divergence) []string {
	return distinct(slices.Concat([]string{node}, s.DivergedNow(), s.divergedAtSamePoint(d)))
}

// DivergedNow returns the nodes whose status is "diverged".
func (s Sources) DivergedNow() []string {
	return slices.DeleteFunc(slices.Clone(s.CIB.NodeNames), func(node string) bool {
		return election.StatusCodeOf(s.CIB.Status(node, s.Resource.Name)) != election.StatusDiverged
	})
}

// divergedAtSamePoint returns the nodes that diverged at the same point as d. It includes those repaired since, because
// the first may be repaired before the second is found.
func (s Sources) divergedAtSamePoint(d journal.Divergence) (nodes []string) {
	for _, e := range s.divergences() {
		if e.Diverged.Left == d.Left {
			nodes = append(nodes, e.Node)
		}
	}
	return nodes
}

// divergences returns all known divergences as entries: from the repair notes, this node's journal, and what the nodes
// report now.
func (s Sources) divergences() (all []journal.Entry) {
	add := func(node string, d *journal.Divergence) {
		if d != nil {
			all = append(all, journal.Entry{Node: node, Diverged: d})
		}
	}
	for _, e := range journal.KnownRepairs(s.CIB, s.Resource.Name, nil) {
		add(e.Node, e.Diverged)
	}
	for _, e := range s.Journal {
		add(s.Node, e.Diverged)
	}
	for _, node := range slices.Sorted(maps.Keys(s.Diverged)) {
		d := s.Diverged[node]
		add(node, &d)
	}
	return all
}

// markRisks withdraws the record's claim that a promotion lost nothing, if a diverged node contradicts it. A node that
// has left the timeline before the switch point, and not by a promotion of the cluster, does so only until it is
// rejoined. Otherwise the next promotion would be blamed for it, however much later that is.
func (h *builder) markRisks(promotions []Promotion) {
	for _, e := range h.divergences() {
		d, diverged := *e.Diverged, h.divergedAtSamePoint(*e.Diverged)
		lasts := h.Diverged[e.Node] == d && slices.Contains(h.DivergedNow(), e.Node)
		if lasts {
			diverged = h.CountAsDiverged(e.Node, d)
		}
		risk := h.risk(e.Node, d, diverged)
		for n := range promotions {
			p := &promotions[n]
			if risk == "" || p.Belongs == NotInHistory || p.Parent.Timeline != d.Left.Timeline {
				continue
			}
			if !lasts && d.Left.LSN < p.Parent.End && risk == unexplainedRisk(d) {
				continue
			}
			p.Lost.Settled, p.Lost.Known = false, p.Lost.Bytes > 0
			p.Risk, p.RiskOn = risk, e.Node
		}
	}
}

func distinct(nodes []string) []string { return slices.Compact(slices.Sorted(slices.Values(nodes))) }
