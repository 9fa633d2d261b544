package crm

import (
	"cmp"
	"slices"

	"github.com/beevik/etree"
)

// Update is what an existing resource lacks of the configuration that `pgsqlms init` gives a new one.
type Update struct {
	Resource string
	Lacks    []string // for people; empty if there is nothing to change
	Change   Change   // restarts no resource; a ColocationUpdate needs the address stopped or with the primary
}

// updater collects the parts of an Update.
type updater struct {
	CIB
	keeps         bool // only what is absent is added
	lacks         []string
	configuration *etree.Element // what cibadmin merges into the CIB's
}

// update returns the Update of a primitive. One that is made from a template is the administrator's.
func (c CIB) update(name string, fill func(u *updater, primitive *etree.Element, r Resource)) Update {
	u := &updater{CIB: c, configuration: etree.NewElement("configuration")}
	c.withPrimitive(name, func(e, template *etree.Element) {
		if template == nil {
			fill(u, e, c.reader("").resource(e, nil))
		}
	})
	return Update{name, u.lacks, changeOf(u.configuration, "--modify", "--scope", "configuration")}
}

// mirror returns the element of the change that cibadmin merges into an element of the CIB's configuration.
func (u *updater) mirror(e *etree.Element) *etree.Element {
	if e.Tag == "configuration" {
		return u.configuration
	}
	parent, id := u.mirror(e.Parent()), attr(e, "id")
	for _, child := range parent.SelectElements(e.Tag) {
		if attr(child, "id") == id {
			return child
		}
	}
	if id == "" {
		return parent.CreateElement(e.Tag)
	}
	return addElement(parent, e.Tag, "id", id)
}

// part returns the child of an element of the change that has this tag, such as the constraints.
func part(e *etree.Element, tag string) *etree.Element {
	if child := e.SelectElement(tag); child != nil {
		return child
	}
	return e.CreateElement(tag)
}

// setMeta sets a meta attribute where the primitive or its owner has it, and otherwise for the owner.
func (u *updater) setMeta(primitive, owner *etree.Element, name, value string) {
	u.lacks = append(u.lacks, name+"="+value)
	for _, e := range []*etree.Element{primitive, owner} {
		if pair := e.FindElement("./meta_attributes/nvpair[@name='" + name + "']"); pair != nil {
			u.mirror(pair).CreateAttr("value", value)
			return
		}
	}
	id, set := attr(owner, "id"), owner.SelectElement("meta_attributes")
	if set == nil || set.SelectElement("rule") != nil || attr(set, "id") == "" {
		set = part(u.mirror(owner), "meta_attributes")
		set.CreateAttr("id", id+"-meta")
	} else {
		set = u.mirror(set)
	}
	addElement(set, "nvpair", "id", id+"-"+name, "name", name, "value", value)
}

// setOperation adds an operation, or gives it the wanted interval, and a timeout that is no shorter.
func (u *updater) setOperation(primitive *etree.Element, r Resource, want Op) {
	name := want.Title()
	at := r.operationIndex(want.Name, want.Role)
	if at < 0 {
		want.Timeout = u.longerTimeout(primitive, want)
		list := primitive.SelectElement("operations")
		if list == nil {
			u.addOperation(part(u.mirror(primitive), "operations"), r.Name, want)
		} else {
			u.addOperation(u.mirror(list), r.Name, want)
		}
		u.lacks = append(u.lacks, "the operation "+name)
		return
	}
	if u.keeps {
		return
	}
	have, e := r.Ops[at], u.reader("").operations(primitive, nil)[at]
	interval, _ := Interval(have.Interval)
	// Pacemaker tells the two monitors apart by their intervals, so even a shorter one cannot stay.
	if wanted, _ := Interval(want.Interval); wanted > 0 && interval != wanted {
		u.mirror(e).CreateAttr("interval", want.Interval)
		u.lacks = append(u.lacks, "interval="+want.Interval+" for "+name)
	}
	timeout, _ := Duration(have.Timeout)
	if shortest, _ := Duration(want.Timeout); timeout < shortest {
		u.mirror(e).CreateAttr("timeout", want.Timeout)
		u.lacks = append(u.lacks, "timeout="+want.Timeout+" for "+name)
	}
}

// longerTimeout returns the timeout for an operation that is added. Until then, the one of op_defaults has applied.
func (u *updater) longerTimeout(primitive *etree.Element, want Op) string {
	absent := addElement(&etree.Element{}, "op", "name", want.Name, "interval", cmp.Or(want.Interval, "0s"))
	inherited := u.reader("").operation(absent, primitive, nil).Timeout
	have, _ := Duration(inherited)
	if shortest, _ := Duration(want.Timeout); have > shortest {
		return inherited
	}
	return want.Timeout
}

// CloneUpdate returns the update of a promotable clone that init has not made.
func (c CIB) CloneUpdate(of Resource, ops []Op, leastStickiness int) Update {
	return c.update(of.Name, func(u *updater, primitive *etree.Element, r Resource) {
		clone := byID(c.root.FindElements("./configuration/resources/*"), r.Clone)
		if clone == nil {
			return
		}
		if r.Stickiness() < leastStickiness {
			u.setMeta(primitive, clone, "resource-stickiness", cloneStickiness)
		}
		if _, set := r.Meta["migration-threshold"]; !set && !c.hasFailed(r) {
			u.setMeta(primitive, clone, "migration-threshold", migrationThreshold)
		}
		for _, op := range ops {
			u.setOperation(primitive, r, op)
		}
	})
}

// hasFailed reports whether a node has a fail count, which could reach a new migration-threshold at once.
func (c CIB) hasFailed(r Resource) bool {
	return slices.ContainsFunc(c.NodeNames, func(node string) bool { return c.FailCount(node, r.Name) > 0 })
}

// Restorations returns the updates that bring back the operations and orders of a resource and its virtual IPs.
func (c CIB) Restorations(of Resource, ops []Op) []Update {
	all := []Update{c.update(of.Name, func(u *updater, primitive *etree.Element, r Resource) {
		u.keeps = true
		for _, op := range ops {
			u.setOperation(primitive, r, op)
		}
	})}
	for _, name := range c.AddressesOf(of).names() {
		all = append(all, c.update(name, func(u *updater, primitive *etree.Element, address Resource) {
			u.keeps = true
			u.setOperation(primitive, address, addressMonitor)
			u.setOrders(of, name)
		}))
	}
	return all
}

// JoinAll returns the change after which a clone runs on these nodes, and on a further one only once that has joined.
func JoinAll(clone string, nodes []string) Change {
	constraints := etree.NewElement("constraints")
	for _, node := range nodes {
		constraints.AddChild(joinedLocation(clone, node))
	}
	return changeOf(constraints, "--modify", "--scope", "constraints")
}
