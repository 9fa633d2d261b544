package crm

import (
	"maps"
	"slices"

	"github.com/beevik/etree"
)

// Pacemaker adds the stickiness of each colocated resource to its node's promotion score, and does so twice. Once that
// sum is INFINITY, the constraint of a switchover can only equal it, and a tie leaves the role where it is.

// SwitchoverStickiness is the most that a colocated resource has during a switchover. It still outweighs the promotion
// scores, and the sum for dozens of resources is finite.
const SwitchoverStickiness = 10_000

// TooSticky returns the resources whose stickiness could keep the primary of r from moving. They include those for
// which an interrupted switchover has limited it.
func (c CIB) TooSticky(r Resource) []string {
	return slices.DeleteFunc(c.dependents(r), func(name string) (harmless bool) {
		c.withPrimitive(name, func(e, template *etree.Element) {
			harmless = c.reader("").resource(e, template).Stickiness() < SwitchoverStickiness
		})
		return harmless
	})
}

// dependents returns the primitives that are colocated with r, directly or through others.
func (c CIB) dependents(r Resource) []string {
	if c.root == nil {
		return nil
	}
	found := map[string]bool{r.Name: true}
	isFound := func(id string) bool {
		return slices.ContainsFunc(c.primitivesIn(id), func(name string) bool { return found[name] })
	}
	for before := 0; before < len(found); {
		before = len(found)
		for _, l := range c.Colocations {
			if l.Score < 0 || !isFound(l.With) {
				continue
			}
			for _, name := range c.primitivesIn(c.GroupOf(l.Resource)) {
				found[name] = true
			}
		}
	}
	delete(found, r.Name)
	return slices.Sorted(maps.Keys(found))
}
