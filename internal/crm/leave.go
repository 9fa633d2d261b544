package crm

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/beevik/etree"
)

// leaveBan is the constraint of `pgsqlms leave`. Its id names the node that keeps the data.
const leaveBan banKind = "pgsqlms-leave-"

// LeaveID returns the id of the constraint of PinForLeave and StopForLeave.
func LeaveID(clone, node string) string { return leaveBan.id(clone, node) }

// PinForLeave returns the change after which no other node is promoted.
func (c CIB) PinForLeave(clone, node string) Change {
	location := leaveLocation(clone, node, "operation", "ne", "value", node)
	location.SelectElement("rule").CreateAttr("role", c.roleName(RolePromoted))
	return changeOf(location, "--modify", "--allow-create", "--scope", "constraints")
}

// StopForLeave returns the change that turns the constraint of PinForLeave into a ban of all nodes. It fails without
// that constraint.
func StopForLeave(clone, node string) Change {
	return changeOf(leaveLocation(clone, node, "operation", "defined"), "--replace", "--scope", "constraints")
}

// leaveLocation returns a ban of the nodes whose name passes a test.
func leaveLocation(clone, node string, test ...string) *etree.Element {
	id := LeaveID(clone, node)
	location := addElement(&etree.Element{}, "rsc_location", "id", id, "rsc", clone)
	rule := addElement(location, "rule", "id", id+"-rule", "score", "-INFINITY")
	addElement(rule, "expression", append([]string{"id", id + "-nodes", "attribute", "#uname"}, test...)...)
	return location
}

// IsStoppedForLeave reports whether the CIB has the constraint of StopForLeave.
func (c CIB) IsStoppedForLeave(clone, node string) bool {
	return slices.ContainsFunc(c.Locations, func(l Location) bool {
		return l.ID == LeaveID(clone, node) && l.Role == ""
	})
}

// VirtualIP returns the parameters ip, cidr_netmask and nic of a virtual IP on a node.
func (c CIB) VirtualIP(resource, node string) (ip, netmask, nic string) {
	r, params := c.reader(node), values{}
	c.withPrimitive(resource, func(e, template *etree.Element) { r.add(params, "instance_attributes", template, e) })
	return params["ip"], params["cidr_netmask"], params["nic"]
}

// Deletion is what is deleted together with a resource.
type Deletion struct {
	VirtualIPs []string // the resources of AddressType or IPaddr2 that run with the primary, outside a group
	Devices    []string // the LeaseDevice, if it is the resource's
	// ids of the constraints, sets and tags that tie something else to the resource or its virtual IPs
	Obstacles []string

	ids []string
}

// DeletionOf returns the deletion of a clone with its virtual IPs and the device of its lease, their constraints and
// fencing levels, and its cluster properties.
func (c CIB) DeletionOf(r Resource) (d Deletion) {
	addresses := slices.DeleteFunc(c.root.FindElements("./configuration/resources/primitive"),
		func(e *etree.Element) bool {
			return attr(e, "type") != AddressType && attr(e, "type") != IPaddr2
		})
	d.VirtualIPs = slices.DeleteFunc(c.MandatoryFollowers(r), func(name string) bool {
		return byID(addresses, name) == nil
	})
	d.ids = append([]string{r.Clone}, d.VirtualIPs...)
	d.ids = append(d.ids, c.leaseIDs(r)...)
	if slices.Contains(d.ids, c.LeaseDevice()) {
		d.Devices = []string{c.LeaseDevice()}
	}
	own := append([]string{r.Name}, d.ids...)
	isOwn := func(name string) bool { return slices.Contains(own, name) }
	for _, e := range c.root.FindElements("./configuration/constraints/*") {
		switch named := []string{attr(e, "rsc"), attr(e, "with-rsc"), attr(e, "first"), attr(e, "then")}; {
		case !slices.ContainsFunc(named, isOwn):
		case slices.ContainsFunc(named, func(name string) bool { return name != "" && !isOwn(name) }):
			d.Obstacles = append(d.Obstacles, attr(e, "id"))
		default:
			d.ids = append(d.ids, attr(e, "id"))
		}
	}
	for _, e := range append(c.root.FindElements("./configuration//resource_ref"),
		c.root.FindElements("./configuration//obj_ref")...) {
		if isOwn(attr(e, "id")) {
			d.Obstacles = append(d.Obstacles, attr(e.Parent(), "id"))
		}
	}
	properties := []string{
		PropertyName(r.Name), AdoptionsProperty(r.Name), PoolsProperty(r.Name), ChangesProperty(r.Name),
	}
	for _, e := range c.root.FindElements("./configuration/crm_config//nvpair") {
		name := attr(e, "name")
		if _, isGap := archiveGapNamed(name, r.Name); isGap || slices.Contains(properties, name) ||
			strings.HasPrefix(name, RepairsProperty(r.Name, "")) {
			d.ids = append(d.ids, attr(e, "id"))
		}
	}
	return d
}

// leaseIDs returns the ids of the LeaseDevice and of its levels, unless the device is another resource's. A level may
// be left of a device that is deleted.
func (c CIB) leaseIDs(r Resource) (ids []string) {
	usual := r.Name + "-lease"
	device := cmp.Or(c.LeaseDevice(), usual)
	if len(c.Resources) > 1 && device != usual {
		return nil
	}
	if c.LeaseDevice() != "" {
		ids = append(ids, device)
	}
	for _, e := range c.root.FindElements(levelsPath) {
		if id := attr(e, "id"); attr(e, "devices") == device || strings.HasPrefix(id, device+"-level-") {
			ids = append(ids, id)
		}
	}
	return ids
}

// Args returns cibadmin's arguments for the deletion, and for that of more elements. An XML id cannot have a quotation
// mark.
func (d Deletion) Args(more ...string) []string {
	return []string{
		"--delete-all", "--force", "--xpath",
		`/cib/configuration//*[@id="` + strings.Join(slices.Concat(d.ids, more), `" or @id="`) + `"]`,
	}
}

// Delete makes a deletion in one change, so that Pacemaker never sees the resource without its bans.
func (c *Cluster) Delete(ctx context.Context, d Deletion) error {
	_, err := c.run(ctx, "cibadmin", d.Args()...)
	return err
}

// observers are the OCF agents that only watch a node or report on the cluster, and so serve no client.
var observers = []string{"ping", "pingd", "ethmonitor", "ifspeed", "attribute", "SysInfo", "NodeUtilization",
	"HealthCPU", "HealthIOWait", "HealthSMART", "SystemHealth", "storage-mon", "azure-events", "azure-events-az",
	"ClusterMon", "MailTo"}

// ResourcesBut returns the cluster's resources besides the named ones, fence devices, observers and the WatchdogTest.
func (c CIB) ResourcesBut(names []string) (others []string) {
	for _, e := range c.root.FindElements("./configuration/resources//primitive") {
		id, class := attr(e, "id"), attr(e, "class")
		observes := class == "ocf" && slices.Contains(observers, attr(e, "type")) || id == WatchdogTest
		if class != "stonith" && !observes && !slices.Contains(names, id) {
			others = append(others, id)
		}
	}
	for _, e := range c.root.FindElements("./configuration/resources/bundle") {
		others = append(others, attr(e, "id"))
	}
	return others
}
