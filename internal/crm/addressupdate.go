package crm

import (
	"slices"

	"github.com/beevik/etree"
)

// Addresses are the virtual IPs that follow a resource's primary, or are meant to.
type Addresses struct {
	cib CIB
	of  Resource
}

// AddressesOf returns the virtual IPs of a resource.
func (c CIB) AddressesOf(of Resource) Addresses { return Addresses{c, of} }

// ColocationUpdate returns the update that ties a resource's virtual IP to the primary, if it has no colocation at all.
// A member of a group is the administrator's.
func (a Addresses) ColocationUpdate() Update {
	names := []string{addressName(a.of.Name)}
	for _, o := range a.cib.Orders {
		names = append(names, o.Then)
	}
	at := slices.IndexFunc(names, func(name string) bool {
		return a.of.Clone != "" && a.isAddress(name) && a.isMeantForPrimary(name) && !a.isColocated(name)
	})
	if at < 0 {
		return Update{}
	}
	return a.cib.update(names[at], func(u *updater, primitive *etree.Element, address Resource) {
		if primitive.Parent().Tag == "resources" {
			a.cib.addColocation(part(u.configuration, "constraints"), a.of.Clone, address.Name)
			u.lacks = append(u.lacks, "the colocation with the primary")
		}
	})
}

// isMeantForPrimary reports whether an address belongs with a resource's primary. It has the name that init gives it,
// or else it starts after the promotion, and the administrator has not placed it by a location constraint.
func (a Addresses) isMeantForPrimary(address string) bool {
	_, ordered := a.cib.OrderOf(a.of, address, "promote", "start")
	placed := slices.ContainsFunc(a.cib.allLocationsOf(Resource{Name: address}), func(l Location) bool {
		return !l.NeedsLink()
	})
	return address == addressName(a.of.Name) || ordered && !placed
}

func (a Addresses) isColocated(address string) bool {
	return a.cib.HasID(colocationID(address)) ||
		slices.ContainsFunc(a.cib.Colocations, func(l Colocation) bool {
			return l.Resource == address || l.With == address && l.Resource == a.of.Clone
		})
}

func (a Addresses) isAddress(name string) bool {
	return slices.Contains([]string{AddressType, IPaddr2}, a.cib.TypeOf(name))
}

// IntendedFollowers returns the MandatoryFollowers that a resource has after its ColocationUpdate.
func (a Addresses) IntendedFollowers() []string {
	if u := a.ColocationUpdate(); len(u.Lacks) > 0 {
		return append(a.cib.MandatoryFollowers(a.of), u.Resource)
	}
	return a.cib.MandatoryFollowers(a.of)
}

func (a Addresses) names() []string {
	return slices.DeleteFunc(a.IntendedFollowers(), func(name string) bool { return !a.isAddress(name) })
}

// Replaceable returns those with the agent IPaddr2 whose parameters the agent AddressType has, too.
func (a Addresses) Replaceable() []string {
	return slices.DeleteFunc(a.names(), func(name string) (stays bool) {
		a.cib.withPrimitive(name, func(e, template *etree.Element) {
			params := a.cib.reader("").resource(e, template).Params
			delete(params, "ip")
			delete(params, "cidr_netmask")
			stays = attr(e, "type") != IPaddr2 || len(params) > 0
		})
		return stays
	})
}

// Completions returns the updates of all virtual IPs of a resource that init has not made.
func (a Addresses) Completions() (all []Update) {
	for _, name := range a.names() {
		all = append(all, a.cib.update(name, func(u *updater, primitive *etree.Element, address Resource) {
			u.completeAddress(primitive, address)
			u.setOperation(primitive, address, addressMonitor)
			u.setOrders(a.of, name)
		}))
	}
	return all
}

// UpdateOfOwn returns the update of the virtual IP that `pgsqlms init` has made for a resource. It keeps an order
// that has been replaced, and an interval other than the one that init has set before.
func (a Addresses) UpdateOfOwn() Update {
	const formerInterval = "10s"
	name := addressName(a.of.Name)
	if !a.cib.NeedsJoin(a.of) || !a.cib.HasID(colocationID(name)) ||
		!slices.Contains(a.cib.MandatoryFollowers(a.of), name) {
		return Update{Resource: name}
	}
	return a.cib.update(name, func(u *updater, primitive *etree.Element, address Resource) {
		u.completeAddress(primitive, address)
		if op, _ := address.Operation("monitor", ""); op.Interval == formerInterval {
			u.setOperation(primitive, address, Op{Name: op.Name, Interval: addressMonitor.Interval})
		}
		if slices.ContainsFunc(a.cib.Orders, func(o Order) bool { return o.ID == stopOrderID(name) && o.Mandatory }) {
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
