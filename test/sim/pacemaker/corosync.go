package pacemaker

import (
	"slices"
	"time"

	"pgsqlms/test/sim/machine"
)

// corosync is one run of Corosync on a node.
type corosync struct {
	node     *node
	ring     *ring
	waits    bool // for all nodes, before it has a quorum
	suffices bool // its own vote is a quorum
	outbox   []message
	sending  *machine.Timer
}

// message is what a broadcast does on each node where Pacemaker runs, the sender included.
type message func(to *daemons)

// ring is a Corosync membership. While one of its members is silent, the token does not go round and nothing is
// delivered.
type ring struct {
	members []*corosync
	quorate bool
	timeout *machine.Timer // of the token and the consensus
	expired bool
}

func (s *corosync) running() bool { return s.node.corosync == s && s.node.Running() }

func (s *corosync) reaches(other *corosync) bool {
	return s.running() && other.running() && s.node.World.Corosync.Linked(s.node.Node, other.node.Node)
}

func (r *ring) intact() bool {
	return !r.expired && !slices.ContainsFunc(r.members, func(s *corosync) bool { return !r.members[0].reaches(s) })
}

func (r *ring) has(n *node) bool { return n.corosync != nil && n.corosync.ring == r }

// group returns the members on which Pacemaker runs.
func (r *ring) group() (group []*daemons) {
	for _, s := range r.members {
		if r.has(s.node) && s.node.daemons != nil {
			group = append(group, s.node.daemons)
		}
	}
	return group
}

// broadcast sends a message to the ring. If that is broken, the message goes to the next one, which may be a minority.
func (s *corosync) broadcast(m message) {
	s.outbox = append(s.outbox, m)
	s.sendSoon()
}

func (s *corosync) sendSoon() {
	if len(s.outbox) == 0 || s.sending.Pending() {
		return
	}
	s.sending = s.node.After(s.node.random.Between(300*time.Microsecond, 2*time.Millisecond), func() {
		for len(s.outbox) > 0 && s.running() && s.ring.intact() {
			m := s.outbox[0]
			s.outbox = s.outbox[1:]
			for _, to := range s.ring.group() {
				m(to)
			}
		}
	})
}

func (n *node) startCorosync() {
	n.corosync = &corosync{node: n, waits: n.cluster.config.WaitForAll}
	n.cluster.install([]*corosync{n.corosync})
	n.cluster.checkRings()
}

// stopCorosync leaves the ring in good order, so that the others need not wait for the token.
func (n *node) stopCorosync() {
	s := n.corosync
	rest, intact := slices.DeleteFunc(slices.Clone(s.ring.members), func(m *corosync) bool { return m == s }),
		s.ring.intact()
	n.corosync = nil
	if intact && len(rest) > 0 {
		n.cluster.install(rest)
	}
	n.cluster.checkRings()
}

// tokenTimeout returns the token timeout with token_coefficient, see corosync.conf(5).
func (c *Cluster) tokenTimeout() time.Duration {
	return c.config.Token + time.Duration(max(len(c.nodes)-2, 0))*650*time.Millisecond
}

// checkRings starts the timers that a change of the nodes or the network calls for.
func (c *Cluster) checkRings() {
	c.feedWatchdogs()
	for _, n := range c.nodes {
		s := n.corosync
		switch {
		case s == nil || s.ring.expired:
		case s.ring.intact():
			s.ring.timeout.Stop()
			s.sendSoon()
		case !s.ring.timeout.Pending():
			r := s.ring
			r.timeout = c.world.After(c.tokenTimeout(), func() { c.tokenLost(r) })
		}
	}
	c.reformAfter(c.random.Between(20*time.Millisecond, 400*time.Millisecond))
}

func (c *Cluster) consensusTimeout() time.Duration { return c.tokenTimeout() * 6 / 5 }

// tokenLost waits for the consensus timeout before it gives up on the silent members.
func (c *Cluster) tokenLost(r *ring) {
	r.expired = true
	r.timeout = c.world.After(c.consensusTimeout(), c.reform)
	c.reformAfter(c.random.Between(20*time.Millisecond, 400*time.Millisecond))
}

func (c *Cluster) reformAfter(d time.Duration) {
	if !c.reforming.Pending() {
		c.reforming = c.world.After(d, c.reform)
	}
}

// reform makes a ring of each set of nodes that reach each other, unless one of them still waits for a silent member.
func (c *Cluster) reform() {
	for _, n := range c.nodes {
		s := n.corosync
		if s == nil || !s.running() {
			continue
		}
		var members []*corosync
		for _, other := range c.nodes {
			if other.corosync != nil && s.reaches(other.corosync) {
				members = append(members, other.corosync)
			}
		}
		unchanged := s.ring.intact() && slices.Equal(members, s.ring.members)
		unaware := len(members) == 1 && n.unaware.Pending()
		if unchanged || unaware || slices.ContainsFunc(members, (*corosync).awaitsMember) {
			continue
		}
		// A node that the others have dropped, such as a frozen one, is alone before it joins them again.
		if dropped := slices.IndexFunc(members, (*corosync).wasDropped); dropped >= 0 && len(members) > 1 {
			c.install(members[dropped : dropped+1])
			c.reformAfter(c.random.Between(time.Millisecond,
				machine.Pick[time.Duration](c.random, 20, 20, 20, 300)*time.Millisecond))
			return
		}
		c.install(members)
	}
}

func (s *corosync) awaitsMember() bool {
	silent := slices.ContainsFunc(s.ring.members, func(m *corosync) bool { return !s.reaches(m) })
	return silent && s.ring.timeout.Pending()
}

func (s *corosync) wasDropped() bool {
	return slices.ContainsFunc(s.ring.members, func(m *corosync) bool {
		return m.ring != s.ring && s.reaches(m) && len(m.ring.members) > 1
	}) ||
		!slices.ContainsFunc(s.ring.members, func(m *corosync) bool {
			return m != s && m.ring == s.ring
		}) && len(s.ring.members) > 1
}

// install makes a ring, and counts its votes (are_we_quorate in votequorum.c).
func (c *Cluster) install(members []*corosync) {
	r := &ring{members: members}
	waits := len(members) < len(c.nodes) && !slices.ContainsFunc(members, func(s *corosync) bool { return !s.waits })
	r.quorate = len(members) >= c.votesNeeded() && !waits || len(members) == 1 && members[0].suffices
	for _, s := range members {
		s.ring, s.waits = r, c.config.WaitForAll && !r.quorate
		s.suffices = s.suffices && len(members) == 1
		s.node.Debugf("is in a ring of %d, quorate: %t", len(members), r.quorate)
	}
	c.feedWatchdogs()
	r.regroup()
	for _, s := range members {
		s.sendSoon()
	}
}

// ExpectOneVote is pcs quorum expected-votes 1 on a node that is alone. It lasts until another node joins, or Corosync
// ends.
func (c *Cluster) ExpectOneVote(on *machine.Node) {
	s := c.nodes[on.Index].corosync
	s.suffices = true
	c.install(s.ring.members)
}

func (c *Cluster) votesNeeded() int {
	if c.twoNode() {
		return 1
	}
	return len(c.nodes)/2 + 1
}
