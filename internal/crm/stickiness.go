package crm

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/beevik/etree"
)

// Pacemaker adds the stickiness of each colocated resource to its node's promotion score, and does so twice. Once that
// sum is INFINITY, the constraint of a switchover can only equal it, and a tie leaves the role where it is.

// SwitchoverStickiness is the most that a colocated resource has during a switchover. It still outweighs the promotion
// scores, and the sum for dozens of resources is finite.
const SwitchoverStickiness = 10_000

// stickinessPrefix begins the ids of the attribute sets that belong to a constraint.
func stickinessPrefix(constraint string) string { return constraint + "-stickiness-of-" }

// stickinessPath selects those sets.
func stickinessPath(constraint string) string {
	return fmt.Sprintf("//resources//meta_attributes[starts-with(@id, '%s')]", stickinessPrefix(constraint))
}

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

// LimitStickiness gives the TooSticky resources SwitchoverStickiness until a time, by the DC's clock. Each gets an
// attribute set of its own for that, so the administrator's values and defaults stay as they are.
func (c *Cluster) LimitStickiness(ctx context.Context, cib CIB, r Resource, until time.Time) error {
	u := &updater{CIB: cib, configuration: etree.NewElement("configuration")}
	for _, name := range cib.TooSticky(r) {
		cib.withPrimitive(name, func(e, _ *etree.Element) {
			id := stickinessPrefix(MoveID(r.Clone)) + name
			set := addElement(u.mirror(e), "meta_attributes", "id", id, "score", "INFINITY")
			addElement(addElement(set, "rule", "id", id+"-rule", "score", "0"), "date_expression", "id", id+"-end",
				"operation", "lt", "end", until.UTC().Format(ruleTime))
			addElement(set, "nvpair", "id", id+"-value", "name", "resource-stickiness",
				"value", strconv.Itoa(SwitchoverStickiness))
		})
	}
	return c.Apply(ctx, changeOf(u.configuration, "--modify", "--scope", "configuration"))
}

// RestoreStickiness removes what LimitStickiness has added. It is no error if there is nothing.
func (c *Cluster) RestoreStickiness(ctx context.Context, clone string) error {
	if err := checkXPathSafe(clone); err != nil {
		return err
	}
	return c.deleteAll(ctx, stickinessPath(MoveID(clone)))
}
