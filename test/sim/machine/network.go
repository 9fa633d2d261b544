package machine

import "time"

// Network connects each two nodes by a link that can be cut. A cut drops packets in both directions, unless it
// leaks, and nobody is told.
type Network struct {
	world   *World
	random  *Rand
	cut     [][]bool
	leaks   func(from, to *Node) bool
	arrival [][]time.Duration // of the last message from one node to another
}

func newNetwork(w *World, name string) *Network {
	net := &Network{world: w, random: w.Rand("network " + name)}
	for range w.Nodes {
		net.cut = append(net.cut, make([]bool, len(w.Nodes)))
		net.arrival = append(net.arrival, make([]time.Duration, len(w.Nodes)))
	}
	return net
}

// Linked reports whether the link between two nodes is whole, whatever their own state.
func (net *Network) Linked(a, b *Node) bool { return !net.cut[a.Index][b.Index] }

// Reaches reports whether two nodes run and are linked.
func (net *Network) Reaches(a, b *Node) bool { return a.Running() && b.Running() && net.Linked(a, b) }

// SetCut cuts the links between each node of one side and each of the other, or mends them.
func (net *Network) SetCut(side, other []*Node, cut bool) {
	for _, a := range side {
		for _, b := range other {
			net.cut[a.Index][b.Index] = cut && a != b
			net.cut[b.Index][a.Index] = cut && a != b
		}
	}
	net.world.changed(LinksChanged, nil)
}

// SetCuts cuts the links of which the function says so, and mends all others, in one change.
func (net *Network) SetCuts(cut func(a, b *Node) bool) {
	for _, a := range net.world.Nodes {
		for _, b := range net.world.Nodes {
			net.cut[a.Index][b.Index] = a != b && (cut(a, b) || cut(b, a))
		}
	}
	net.world.changed(LinksChanged, nil)
}

// SetLeaks says in which directions packets pass a link although it is cut.
func (net *Network) SetLeaks(leaks func(from, to *Node) bool) { net.leaks = leaks }

// Leaks reports whether a link is cut, and still carries packets in this direction.
func (net *Network) Leaks(from, to *Node) bool {
	return !net.Linked(from, to) && net.leaks != nil && net.leaks(from, to)
}

// Send runs deliver on the node to, a fraction of a millisecond later. Messages between two nodes keep their order. One
// is lost if the link is cut or the receiver has no power when it is sent, and waits for a receiver that is frozen.
func (net *Network) Send(from, to *Node, deliver func()) {
	if !net.Linked(from, to) && !net.Leaks(from, to) {
		return
	}
	now, last := net.world.Elapsed(), &net.arrival[from.Index][to.Index]
	*last = max(*last, now+net.random.Between(50*time.Microsecond, 500*time.Microsecond))
	to.After(*last-now, deliver)
}
