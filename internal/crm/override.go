package crm

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/beevik/etree"
)

// Overrides are the meta attributes that resources have only during a switchover.
type Overrides struct {
	Sticky    []string // these get SwitchoverStickiness; see TooSticky
	Migrating []string // these get allow-migrate; see MayMigrate
}

// Any reports whether there is one.
func (o Overrides) Any() bool { return len(o.Sticky)+len(o.Migrating) > 0 }

// MayMigrate returns the virtual IPs of a resource that Pacemaker could add to the next primary before it removes them
// from the last one. While no node has an address, an attempt to connect gets no answer, and is repeated only after a
// second. The administrator's own allow-migrate stays as it is. So does an address that an order may stop before the
// demotion, since a migration stops it after the promotion.
//
// allow-migrate is not set for good. After a crash the old primary is a standby before the promotion, and would accept
// the clients at the address. And IPaddr2, to which an administrator may change the resource, cannot migrate.
func (c CIB) MayMigrate(r Resource, node string) (names []string) {
	for _, address := range c.OwnAddresses(r.Name, node) {
		if len(c.OrderSets) > 0 || slices.ContainsFunc(c.Orders, func(o Order) bool {
			name := c.GroupOf(address.Resource)
			return o.First == name || o.Then == name && o.Symmetrical
		}) {
			continue
		}
		c.withPrimitive(address.Resource, func(e, template *etree.Element) {
			if _, set := c.reader("").resource(e, template).Meta[allowMigrate]; !set {
				names = append(names, address.Resource)
			}
		})
	}
	return names
}

const allowMigrate = "allow-migrate"

// Migrates reports whether a switchover of r has allowed one of its virtual IPs to migrate.
func (c CIB) Migrates(r Resource) bool {
	return slices.ContainsFunc(c.Followers(r), func(name string) bool {
		return c.HasID(overrideID(r, name, allowMigrate))
	})
}

func overrideID(of Resource, resource, attribute string) string {
	return overridePrefix(MoveID(of.Clone)) + resource + "-" + attribute
}

// overridePrefix begins the ids of the attribute sets that belong to a constraint.
func overridePrefix(constraint string) string { return constraint + "-for-" }

// overridePath selects those sets.
func overridePath(constraint string) string {
	return fmt.Sprintf("//resources//meta_attributes[starts-with(@id, '%s')]", overridePrefix(constraint))
}

// Override sets the meta attributes until a time, by the DC's clock. Each resource gets an attribute set of its own for
// that, so the administrator's values and defaults stay as they are.
func (c *Cluster) Override(ctx context.Context, cib CIB, r Resource, o Overrides, until time.Time) error {
	u := &updater{CIB: cib, configuration: etree.NewElement("configuration")}
	add := func(resources []string, name, value string) {
		for _, resource := range resources {
			cib.withPrimitive(resource, func(e, _ *etree.Element) {
				id := overrideID(r, resource, name)
				set := addElement(u.mirror(e), "meta_attributes", "id", id, "score", "INFINITY")
				addElement(addElement(set, "rule", "id", id+"-rule", "score", "0"), "date_expression", "id", id+"-end",
					"operation", "lt", "end", until.UTC().Format(ruleTime))
				addElement(set, "nvpair", "id", id+"-value", "name", name, "value", value)
			})
		}
	}
	add(o.Sticky, "resource-stickiness", strconv.Itoa(SwitchoverStickiness))
	add(o.Migrating, allowMigrate, "true")
	return c.Apply(ctx, changeOf(u.configuration, "--modify", "--scope", "configuration"))
}

// EndOverrides removes what Override has added. It is no error if there is nothing.
func (c *Cluster) EndOverrides(ctx context.Context, clone string) error {
	if err := checkXPathSafe(clone); err != nil {
		return err
	}
	return c.deleteAll(ctx, overridePath(MoveID(clone)))
}
