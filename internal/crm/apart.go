package crm

import (
	"maps"
	"slices"

	"github.com/beevik/etree"
)

// Apart returns the primitives that do not concern r: the other resources of this agent, and what is tied only to them,
// such as their virtual IPs. A resource that a constraint ties to r itself is not among them.
func (c CIB) Apart(r Resource) (names []string) {
	if len(c.Resources) < 2 {
		return nil
	}
	own, others := c.tiedTo(r), map[string]bool{}
	for _, other := range c.Resources {
		if !own[other.Name] {
			maps.Copy(others, c.tiedTo(other))
		}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(others)), func(name string) bool { return own[name] })
}

// tiedTo returns r, and all that ties lead to from there. They lead to another resource of this agent only from r
// itself, and not beyond it: a file system that two instances share does not make them depend on each other.
func (c CIB) tiedTo(r Resource) map[string]bool {
	found, ties := map[string]bool{r.Name: true}, c.ties()
	for next := []string{r.Name}; len(next) > 0; next = next[1:] {
		for _, name := range ties[next[0]] {
			_, isInstance := c.Resource(name)
			switch {
			case found[name]:
			case !isInstance:
				found[name], next = true, append(next, name)
			case next[0] == r.Name:
				found[name] = true
			}
		}
	}
	return found
}

// ties returns, for each primitive, those that share a group, an order or an attracting colocation with it.
func (c CIB) ties() map[string][]string {
	ties := map[string][]string{}
	tie := func(a, b string) {
		all := slices.Concat(c.primitivesIn(a), c.primitivesIn(b))
		for _, name := range all {
			ties[name] = append(ties[name], all...)
		}
	}
	for group := range c.groups {
		tie(group, group)
	}
	for _, l := range c.Colocations {
		if l.Score > 0 {
			tie(l.Resource, l.With)
		}
	}
	for _, o := range c.Orders {
		tie(o.First, o.Then)
	}
	return ties
}

// primitivesIn returns the primitive with that id, or those in the group or clone with that id.
func (c CIB) primitivesIn(id string) (names []string) {
	eachPrimitive(c.root, func(e, _ *etree.Element) {
		for up := e; up != nil; up = up.Parent() {
			if attr(up, "id") == id {
				names = append(names, attr(e, "id"))
			}
		}
	})
	return names
}
