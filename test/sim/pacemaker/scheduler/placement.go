package scheduler

import (
	"cmp"
	"slices"

	"pgsqlms/internal/crm"
)

// instance is one instance of the clone. Its number is not tied to a node: it is given anew in each transition.
type instance struct {
	Condition
	number   int
	from, to *NodeStatus // where it runs, and where it is to run; nil for nowhere
	next     Role
	placed   bool
	knownOn  []*NodeStatus
	weights  map[*NodeStatus]int
	priority int // its best promotion score at first, later that of its node
	rank     int // for promotion: sort_index
}

// plan is where everything is to run.
type plan struct {
	*Input
	nodes     []*NodeStatus
	instances []*instance
	weights   map[*NodeStatus]int // of the clone
	addresses []*NodeStatus       // where the virtual IP runs
	promoted  *NodeStatus         // where the promoted instance and the virtual IP are to run
}

func newPlan(in *Input) *plan {
	p := &plan{Input: in, nodes: Status(in), weights: map[*NodeStatus]int{}}
	for i, n := range p.nodes {
		p.instances = append(p.instances, &instance{number: i, Role: Stopped})
		if n.hasAddress() {
			p.addresses = append(p.addresses, n)
		}
	}
	for _, n := range p.nodes {
		p.numberInstance(n)
		p.weights[n] = p.cloneWeight(n)
	}
	if !in.Maintenance {
		p.place()
		p.chooseRoles()
	}
	return p
}

// numberInstance gives a node's history to the first instance that is not in use (find_anonymous_clone).
func (p *plan) numberInstance(n *NodeStatus) {
	c := n.Resources[Database]
	i := p.instances[slices.IndexFunc(p.instances, func(i *instance) bool { return i.from == nil && i.Pending == "" })]
	if c.Role != Unknown {
		i.knownOn = append(i.knownOn, n)
	}
	if i.Pending = c.Pending; c.Active() {
		i.Condition, i.from = c, n
	}
}

// cloneWeight returns the sum of what the constraints and the failures say of a node.
func (p *plan) cloneWeight(n *NodeStatus) int {
	fatal := slices.ContainsFunc(p.nodes, func(other *NodeStatus) bool { return other.Resources[Database].fatal })
	if fatal || n.Resources[Database].banned || p.MigrationThreshold > 0 && n.FailCount >= p.MigrationThreshold {
		return -crm.Infinity
	}
	return p.locationScore(n, false)
}

func (p *plan) locationScore(n *NodeStatus, promoted bool) (sum int) {
	for _, l := range p.Locations {
		if l.Node == n.Name && l.Promoted == promoted && l.InEffect(p.Now) && (n.Target || !l.IfTarget) {
			sum = addScores(sum, l.Score)
		}
	}
	return sum
}

// addressWeight returns what the virtual IP's stickiness adds to a node through the colocation.
func (p *plan) addressWeight(n *NodeStatus) int {
	if len(p.addresses) == 1 && p.addresses[0] == n && n.available() {
		return AddressStickiness
	}
	return 0
}

// score returns a node's promotion score if it counts for the instance (promotion_score_applies).
func (p *plan) score(i *instance, n *NodeStatus) (score int, ok bool) {
	applies := n.Resources[Database].Role == Stopped || len(i.knownOn) == 0 || slices.Contains(i.knownOn, n)
	if !applies || !n.HasScore || i.weights[n] < 0 {
		return 0, false
	}
	return n.Score, true
}

// weigh adds stickiness and promotion scores to an instance's weights (pcmk__add_promotion_scores).
func (p *plan) weigh(i *instance) {
	i.weights = make(map[*NodeStatus]int, len(p.nodes))
	for _, n := range p.nodes {
		i.weights[n] = p.weights[n]
		if n == i.from {
			i.weights[n] = addScores(i.weights[n], p.Stickiness)
		}
		if n == i.from && i.stopFailed {
			i.weights[n] = -crm.Infinity
		}
		if score, _ := p.score(i, n); score > 0 && n.available() {
			i.weights[n] = addScores(i.weights[n], score)
			i.priority = max(i.priority, score)
		}
	}
}

// place assigns instances to nodes: first the healthy ones that can stay, then all others (distribute_children).
func (p *plan) place() {
	for _, i := range p.instances {
		p.weigh(i)
	}
	slices.SortStableFunc(p.instances, p.compareInstances)
	for _, i := range p.instances {
		if i.from == nil || i.Failed || !p.mayTake(i, i.from) {
			continue
		}
		if i.weights[i.from] >= i.weights[p.bestNode(i)] {
			i.to, i.placed = i.from, true
		}
	}
	for _, i := range p.instances {
		if !i.placed {
			i.to, i.placed = p.bestNode(i), true
		}
	}
}

func (p *plan) mayTake(i *instance, n *NodeStatus) bool {
	return n.available() && i.weights[n] >= 0 &&
		!slices.ContainsFunc(p.instances, func(other *instance) bool { return other.to == n })
}

// bestNode returns the free node with the highest weight, or nil (assign_best_node).
func (p *plan) bestNode(i *instance) (best *NodeStatus) {
	for _, n := range p.nodes {
		if !p.mayTake(i, n) {
			continue
		}
		if best == nil || cmp.Or(cmp.Compare(i.weights[best], i.weights[n]), trueFirst(n == i.from, best == i.from),
			cmp.Compare(n.Name, best.Name)) < 0 {
			best = n
		}
	}
	return best
}

// compareInstances orders instances by their claim to a node or to promotion (pcmk__cmp_instance).
func (p *plan) compareInstances(a, b *instance) int {
	banned := func(i *instance) bool { return i.from != nil && i.weights[i.from] < 0 }
	stays := func(i *instance) bool { return i.from != nil && !banned(i) }
	order := cmp.Or(trueFirst(!banned(a), !banned(b)), cmp.Compare(b.priority, a.priority),
		trueFirst(stays(a), stays(b)))
	if order != 0 || !stays(a) {
		return order
	}
	return cmp.Or(trueFirst(a.from.available(), b.from.available()), trueFirst(!a.Failed, !b.Failed),
		trueFirst(a.from.Online && !a.from.Shutdown, b.from.Online && !b.from.Shutdown),
		cmp.Compare(p.addressWeight(b.from), p.addressWeight(a.from)), cmp.Compare(a.number, b.number))
}

// chooseRoles promotes the instance with the highest rank (pcmk__set_instance_roles).
func (p *plan) chooseRoles() {
	for _, i := range p.instances {
		p.rankInstance(i)
	}
	slices.SortStableFunc(p.instances, func(a, b *instance) int {
		return cmp.Or(cmp.Compare(b.rank, a.rank), cmp.Compare(b.Role, a.Role), p.compareInstances(a, b))
	})
	for _, i := range p.instances {
		frozen := i.Role < Promoted && p.lacksQuorum(crm.NoQuorumFreeze)
		switch {
		case i.to == nil:
			i.next = Stopped
		case i.rank < 0 || p.promoted != nil || frozen:
			i.next = Unpromoted
		default:
			i.next, p.promoted = Promoted, i.to
		}
	}
}

// rankInstance follows set_instance_priority and sort_promotable_instances. The virtual IP's stickiness counts twice:
// once from the placement of the clone, and once for the role.
func (p *plan) rankInstance(i *instance) {
	if i.to == nil {
		return
	}
	score, ok := p.score(i, i.to)
	switch {
	case i.promoteFailed:
		score = -crm.Infinity
	case !ok:
		score = -1
	}
	i.priority = addScores(score, p.locationScore(i.to, true))
	if i.rank = i.priority; i.rank >= 0 {
		i.rank = addScores(i.rank, addScores(p.weights[i.to], 2*p.addressWeight(i.to)))
	}
}

// lacksQuorum reports whether there is no quorum, and this policy says what to do.
func (p *plan) lacksQuorum(policy string) bool { return !p.Quorum && p.NoQuorumPolicy == policy }
