package crm

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/beevik/etree"
)

// NewResource describes a promotable clone of this agent that is to be created, with its virtual IP.
type NewResource struct {
	Name      string // the primitive's
	Node      string // the first node that joins it
	Params    map[string]string
	Ops       []Op
	VirtualIP netip.Prefix // the address, and the length of its network's prefix; zero for none
	IPAgent   string       // the agent of VirtualIP
}

// The meta attributes of a new resource; docs/production.md has their reasons.
const (
	cloneStickiness    = "2000"
	migrationThreshold = "5"
)

// Clone returns the name of the clone.
func (r NewResource) Clone() string { return r.Name + "-clone" }

// Address returns the name of the virtual IP's resource.
func (r NewResource) Address() string { return addressName(r.Name) }

// Create returns the one change that adds the resource, its virtual IP and its constraints to this CIB. Pacemaker then
// knows every rule before it starts anything.
//
// cibadmin merges the change, so two nodes that make it at once would both join, each with data of its own. Therefore
// the id of the clone's attribute set names the node and the ids in the set do not: the second change repeats an id,
// and is refused.
func (c CIB) Create(r NewResource) Change {
	configuration := etree.NewElement("configuration")
	resources, constraints := configuration.CreateElement("resources"), configuration.CreateElement("constraints")
	clone := addElement(resources, "clone", "id", r.Clone())
	addSet(clone, "meta_attributes", r.Clone()+"-meta-by-"+r.Node, r.Clone(), values{
		"promotable": "true", "notify": "true", "resource-stickiness": cloneStickiness,
		"migration-threshold": migrationThreshold,
	})
	c.addPrimitive(clone, r.Name, AgentType, r.Params, r.Ops)
	constraints.AddChild(joinedLocation(r.Clone(), r.Node))
	if r.VirtualIP.IsValid() {
		c.addVirtualIP(resources, constraints, r)
	}
	return changeOf(configuration, "--modify", "--scope", "configuration")
}

func (c CIB) addPrimitive(
	parent *etree.Element, name, agent string, params map[string]string, ops []Op,
) *etree.Element {
	primitive := addElement(parent, "primitive", "id", name, "class", "ocf", "provider", "heartbeat", "type", agent)
	addSet(primitive, "instance_attributes", name+"-instance_attributes", name+"-instance_attributes", params)
	operations := primitive.CreateElement("operations")
	for _, op := range ops {
		c.addOperation(operations, name, op)
	}
	return primitive
}

func (c CIB) addOperation(operations *etree.Element, primitive string, op Op) {
	interval := cmp.Or(op.Interval, "0s")
	e := addElement(operations, "op", "id", primitive+"-"+op.Name+"-"+interval, "name", op.Name, "interval", interval,
		"timeout", op.Timeout)
	if op.Role != "" {
		e.CreateAttr("role", c.roleName(op.Role))
	}
}

// addSet adds a set of attributes, whose ids begin with prefix.
func addSet(parent *etree.Element, tag, id, prefix string, pairs map[string]string) {
	set := addElement(parent, tag, "id", id)
	for _, name := range slices.Sorted(maps.Keys(pairs)) {
		addElement(set, "nvpair", "id", prefix+"-"+name, "name", name, "value", pairs[name])
	}
}

// roleName returns a role as this CIB's schema spells it. Promoted and Unpromoted came with pacemaker-3.7.
func (c CIB) roleName(r Role) string {
	schema := parseFeatureSet(strings.TrimPrefix(attr(c.root, "validate-with"), "pacemaker-"))
	if schema == nil || schema.atLeast(featureSet{3, 7}) {
		return string(r)
	}
	return map[Role]string{RolePromoted: "Master", RoleUnpromoted: "Slave"}[r]
}

// CIBOfNewCluster returns the CIB that a cluster of these nodes will have after its first start.
func CIBOfNewCluster(nodes []string) (CIB, error) {
	c, err := ParseCIB("<cib><configuration/></cib>")
	c.NodeNames = nodes
	return c, err
}

// IsEmpty reports whether the CIB has no resource of any agent.
func (c CIB) IsEmpty() bool { return c.root.FindElement("./configuration/resources/*") == nil }
