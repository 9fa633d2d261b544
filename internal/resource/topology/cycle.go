package topology

import "strings"

// breakCycles makes each upstream that leads back to its own node a mistake. Those nodes then stream from the primary.
func (t Topology) breakCycles(resource string) {
	cycles := make([]string, len(t))
	for i, n := range t {
		cycles[i] = t.cycleOf(n)
	}
	for i, cycle := range cycles {
		if n := &t[i]; cycle != "" {
			n.Mistakes = append(n.Mistakes, Mistake{
				Attribute: Upstream.Of(resource), Found: n.Upstream, Expected: "a node outside the cycle " + cycle,
			})
			n.Upstream = ""
		}
	}
}

// cycleOf returns the way from a node's upstreams back to it, such as "n2 from n3 from n2"; empty if there is none.
func (t Topology) cycleOf(n Node) string {
	way := []string{n.Name}
	for next := n.Upstream; next != "" && len(way) <= len(t); next = t.Node(next).Upstream {
		if way = append(way, next); next == n.Name {
			return strings.Join(way, " from ")
		}
	}
	return ""
}
