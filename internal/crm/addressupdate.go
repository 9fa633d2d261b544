package crm

import (
	"slices"

	"github.com/beevik/etree"
)

// ColocationUpdate returns the update that ties a resource's virtual IP to the primary, if it has no colocation at all.
// A member of a group is the administrator's.
func (c CIB) ColocationUpdate(of Resource) Update {
	names := []string{addressName(of.Name)}
	for _, o := range c.Orders {
		names = append(names, o.Then)
	}
	at := slices.IndexFunc(names, func(name string) bool {
		return of.Clone != "" && c.isAddress(name) && c.isMeantFor(of, name) && !c.mayBeColocated(name, of)
	})
	if at < 0 {
		return Update{}
	}
	return c.update(names[at], func(u *updater, primitive *etree.Element, address Resource) {
		if primitive.Parent().Tag == "resources" {
			c.addColocation(part(u.configuration, "constraints"), of.Clone, address.Name)
			u.lacks = append(u.lacks, "the colocation with the primary")
		}
	})
}

// isMeantFor reports whether an address belongs with a resource's primary. It has the name that init gives it, or else
// it starts after the promotion, and the administrator has not placed it by a location constraint.
func (c CIB) isMeantFor(of Resource, address string) bool {
	_, ordered := c.OrderOf(of, address, "promote", "start")
	placed := slices.ContainsFunc(c.allLocationsOf(Resource{Name: address}), func(l Location) bool {
		return !l.NeedsLink()
	})
	return address == addressName(of.Name) || ordered && !placed
}

// mayBeColocated is true beside any colocation with resource sets, since those are not read.
func (c CIB) mayBeColocated(address string, of Resource) bool {
	return len(c.ColocationSets) > 0 || c.HasID(colocationID(address)) ||
		slices.ContainsFunc(c.Colocations, func(l Colocation) bool {
			return l.Resource == address || l.With == address && l.Resource == of.Clone
		})
}

func (c CIB) isAddress(name string) bool {
	return slices.Contains([]string{AddressType, IPaddr2}, c.TypeOf(name))
}

// IntendedFollowers returns the MandatoryFollowers that a resource has after its ColocationUpdate.
func (c CIB) IntendedFollowers(of Resource) []string {
	if u := c.ColocationUpdate(of); len(u.Lacks) > 0 {
		return append(c.MandatoryFollowers(of), u.Resource)
	}
	return c.MandatoryFollowers(of)
}

func (c CIB) virtualIPs(of Resource) []string {
	return slices.DeleteFunc(c.IntendedFollowers(of), func(name string) bool { return !c.isAddress(name) })
}

// AddressUpdates returns the updates of all virtual IPs of a resource that init has not made.
func (c CIB) AddressUpdates(of Resource) (all []Update) {
	for _, name := range c.virtualIPs(of) {
		all = append(all, c.update(name, func(u *updater, primitive *etree.Element, address Resource) {
			u.completeAddress(primitive, address)
			u.setOperation(primitive, address, addressMonitor)
			u.setOrders(of, name)
		}))
	}
	return all
}

// AddressUpdate returns the update of the virtual IP that `pgsqlms init` has made for a resource. It keeps an order
// that has been replaced, and an interval other than the one that init has set before.
func (c CIB) AddressUpdate(of Resource) Update {
	const formerInterval = "10s"
	name := addressName(of.Name)
	if !c.NeedsJoin(of) || !c.HasID(colocationID(name)) || !slices.Contains(c.MandatoryFollowers(of), name) {
		return Update{Resource: name}
	}
	return c.update(name, func(u *updater, primitive *etree.Element, address Resource) {
		u.completeAddress(primitive, address)
		if op, _ := address.Operation("monitor", ""); op.Interval == formerInterval {
			u.setOperation(primitive, address, Op{Name: op.Name, Interval: addressMonitor.Interval})
		}
		if slices.ContainsFunc(c.Orders, func(o Order) bool { return o.ID == stopOrderID(name) && o.Mandatory }) {
			addElement(part(u.configuration, "constraints"), "rsc_order", "id", stopOrderID(name), "kind", "Optional")
			u.lacks = append(u.lacks, "kind=Optional in "+stopOrderID(name))
		}
	})
}

// completeAddress keeps an administrator's failure-timeout, also a default one, and any rule about the link. A member
// of a group gets neither, since they would move the group's other members too.
func (u *updater) completeAddress(primitive *etree.Element, address Resource) {
	if primitive.Parent().Tag != "resources" {
		return
	}
	if _, set := address.Meta["failure-timeout"]; !set {
		u.setMeta(primitive, primitive, "failure-timeout", addressFailureTimeout)
	}
	if !u.UsesAttribute(LinkAttribute(address.Name)) {
		addLinkRule(part(u.configuration, "constraints"), address.Name)
		u.lacks = append(u.lacks, "a rule that keeps it off nodes without a link")
	}
}

// setOrders adds or corrects the two orders of addVirtualIP. Orders with resource sets are not read, and may have them.
func (u *updater) setOrders(of Resource, address string) {
	for _, want := range addressOrders(of.Clone, u.GroupOf(address)) {
		have, found := u.OrderOf(of, address, want.FirstAction, want.ThenAction)
		switch {
		case !found && len(u.OrderSets) > 0,
			found && (u.keeps || have.Mandatory == want.Mandatory && !have.Symmetrical):
			continue
		case found:
			if e := byID(u.root.FindElements("./configuration/constraints/*"), have.ID); e.SelectAttr("score") != nil {
				continue // the schema allows no kind beside it
			}
			want.ID, want.First, want.Then = have.ID, have.First, have.Then
		}
		want.addTo(part(u.configuration, "constraints"))
		u.lacks = append(u.lacks, "the order "+want.FirstAction+" then "+want.ThenAction+" with kind="+want.kind()+
			" and symmetrical=false")
	}
}
