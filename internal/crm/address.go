package crm

import (
	"context"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/beevik/etree"
)

// LinkAttribute returns the name of the node attribute that says whether the node has a link to the network of a
// virtual IP.
func LinkAttribute(address string) string { return address + "-link" }

// The values of that attribute.
const (
	linkUp   = "up"
	linkDown = "down"
)

// LinkDelay is how long no node's link may have changed before attrd writes them all to the CIB, in one update. The
// nodes notice the loss or the return of a switch at different times, and Pacemaker would move the primary to one that
// seems better off meanwhile.
//
// The delay also hides a loss of a few seconds.
const LinkDelay = 5 * time.Second

// SetLink sets the LinkAttribute of a node until its next reboot. The delay applies to the values of all nodes, until
// the next call.
func (c *Cluster) SetLink(ctx context.Context, node, address string, up bool, delay time.Duration) error {
	value := linkDown
	if up {
		value = linkUp
	}
	_, err := c.run(ctx, "attrd_updater", "-n", LinkAttribute(address), "-N", node, "--update-both="+value,
		"--delay="+delay.String())
	return err
}

// HasLink reports whether the rule about the link lets a virtual IP run on a node.
func (c CIB) HasLink(node, address string) bool {
	value, _ := c.Attribute(node, LinkAttribute(address))
	return value != linkDown
}

// AddLinkRule creates the rule that keeps a virtual IP off the nodes without a link. Several nodes may do that at once.
func (c *Cluster) AddLinkRule(ctx context.Context, address string) error {
	constraints := etree.NewElement("constraints")
	addLinkRule(constraints, address)
	return c.Apply(ctx, changeOf(constraints, "--modify", "--scope", "constraints"))
}

// Address is a virtual IP.
type Address struct {
	Resource  string     `json:"resource"`
	IP        netip.Addr `json:"ip,omitzero"`   // zero if the parameter is wrong
	Interface string     `json:"nic,omitempty"` // the parameter nic of IPaddr2
}

// LinkedAddresses returns the virtual IPs of a resource for which a node has to publish its link: a rule refers to
// their LinkAttribute.
func (c CIB) LinkedAddresses(resource, node string) []Address {
	return c.addresses(resource, node, func(name string) bool { return c.UsesAttribute(LinkAttribute(name)) })
}

// FailedWithoutLinkRule returns the virtual IPs of a resource that have failed on the primary's node, and that
// `pgsqlms init` would give the rule about the link. Their parameters are those for node.
func (c CIB) FailedWithoutLinkRule(resource, primary, node string) []Address {
	r, _ := c.Resource(resource)
	return c.addresses(resource, node, func(name string) bool {
		return slices.Contains(c.AddressesOf(r).names(), name) && c.GroupOf(name) == name &&
			c.FailCount(primary, name) > 0 && !c.UsesAttribute(LinkAttribute(name))
	})
}

// OwnAddresses returns the virtual IPs of a resource that have the agent AddressType.
func (c CIB) OwnAddresses(resource, node string) []Address {
	return c.addresses(resource, node, func(name string) (own bool) {
		c.withPrimitive(name, func(e, _ *etree.Element) { own = attr(e, "type") == AddressType })
		return own
	})
}

func (c CIB) addresses(resource, node string, wanted func(name string) bool) (found []Address) {
	r, _ := c.Resource(resource)
	for _, name := range c.Followers(r) {
		if wanted(name) {
			text, _, nic := c.VirtualIP(name, node)
			ip, _ := netip.ParseAddr(text)
			found = append(found, Address{name, ip, nic})
		}
	}
	return found
}

// NeedsLink reports whether the constraint is the rule that keeps a virtual IP off the nodes without a link.
func (l Location) NeedsLink() bool {
	return l.While == LinkAttribute(l.Resource)+comparisons["eq"]+linkDown
}

// addressFailureTimeout lets clients write within a minute after the cause of a failure has ended. Since 2.0.3
// Pacemaker wakes up for it, whatever cluster-recheck-interval is.
const addressFailureTimeout = "30s"

// addressMonitor brings an address back within three seconds after a network manager has removed it.
var addressMonitor = Op{Name: "monitor", Interval: "2s", Timeout: "20s"}

func addressName(resource string) string { return resource + "-ip" }

func colocationID(address string) string { return address + "-with-primary" }

func stopOrderID(address string) string { return address + "-after-demote" }

// addVirtualIP adds an address that starts after a promotion, and stops after a demotion, so that whoever streams
// through it receives the old primary's last WAL. The second order is optional: a mandatory one blocks the stop while
// there is no primary to demote.
//
// The address would then block its node's shutdown. The optional order still holds whenever both actions are in one
// transition.
func (c CIB) addVirtualIP(resources, constraints *etree.Element, r NewResource) {
	name := r.Address()
	address := c.addPrimitive(resources, name, r.IPAgent,
		values{"ip": r.VirtualIP.Addr().String(), "cidr_netmask": strconv.Itoa(r.VirtualIP.Bits())}, []Op{
			{Name: "start", Timeout: "20s"}, {Name: "stop", Timeout: "20s"}, addressMonitor,
		})
	addSet(address, "meta_attributes", name+"-meta", name, values{
		"migration-threshold": migrationThreshold, "failure-timeout": addressFailureTimeout,
	})
	c.addColocation(constraints, r.Clone(), name)
	for _, o := range addressOrders(r.Clone(), name) {
		o.addTo(constraints)
	}
	addLinkRule(constraints, name)
}

func (c CIB) addColocation(constraints *etree.Element, clone, address string) {
	addElement(constraints, "rsc_colocation", "id", colocationID(address),
		"score", "INFINITY", "rsc", address, "with-rsc", clone, "with-rsc-role", c.roleName(RolePromoted))
}

func addressOrders(clone, address string) []Order {
	return []Order{
		{ID: address + "-after-promote", First: clone, FirstAction: "promote", Then: address, ThenAction: "start",
			Mandatory: true},
		{ID: stopOrderID(address), First: clone, FirstAction: "demote", Then: address, ThenAction: "stop"},
	}
}

// addLinkRule bans an address from the nodes without a link. The colocation lowers their promotion scores to 1, and no
// further, so the primary moves to a node with a link, and stays if there is none. A node that publishes nothing is not
// banned.
//
// The primary stays because a tie goes to the present primary (add_node_scores_matching_attr and
// cmp_promotable_instance in Pacemaker). Without a primary, a tie goes to the higher promotion score
// (pcmk__cmp_instance). So the winner of an election is promoted even without a link, and a switchover follows.
//
// Failures of the address could not replace the rule: Pacemaker would promote each node to try the address there, and
// again whenever a failure expires.
func addLinkRule(constraints *etree.Element, address string) {
	id := address + "-needs-link"
	rule := addElement(addElement(constraints, "rsc_location", "id", id, "rsc", address), "rule", "id", id+"-rule",
		"score", "-INFINITY")
	addElement(rule, "expression", "id", id+"-down", "attribute", LinkAttribute(address), "operation", "eq",
		"value", linkDown)
}

// VirtualIPs returns the addresses that follow a resource's primary, or are meant to.
func (c CIB) VirtualIPs(of Resource) []netip.Addr {
	return c.parsedAddresses(c.AddressesOf(of).IntendedFollowers())
}

func (c CIB) parsedAddresses(resources []string) (all []netip.Addr) {
	for _, text := range c.Addresses(resources) {
		if a, err := netip.ParseAddr(text); err == nil {
			all = append(all, a)
		}
	}
	return all
}

// ResourceIPs are the addresses of resources. They move between the nodes, and belong to none.
type ResourceIPs []netip.Addr

// ResourceIPs returns those of all resources.
func (c CIB) ResourceIPs() ResourceIPs {
	if c.root == nil {
		return nil
	}
	var names []string
	eachPrimitive(c.root, func(e, _ *etree.Element) { names = append(names, attr(e, "id")) })
	return c.parsedAddresses(names)
}
