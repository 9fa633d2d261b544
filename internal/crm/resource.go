package crm

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/beevik/etree"

	"pgsqlms/internal/ocf"
	"pgsqlms/internal/text/shell"
)

// AgentType is the name under which the agent is installed, and so the type of its resources.
const AgentType = "pgsqlms"

// The agents of a virtual IP.
const (
	AddressType = AgentType + "-ip"
	IPaddr2     = "IPaddr2"
)

// TypeOf returns the name of a primitive's agent, or "" if there is no such primitive.
func (c CIB) TypeOf(resource string) (name string) {
	c.withPrimitive(resource, func(e, template *etree.Element) { name = agentAttribute(e, template, "type") })
	return name
}

// withPrimitive calls do for the primitive of that name, if there is one, with its template or nil.
func (c CIB) withPrimitive(name string, do func(e, template *etree.Element)) {
	if c.root == nil {
		return
	}
	eachPrimitive(c.root, func(e, template *etree.Element) {
		if attr(e, "id") == name {
			do(e, template)
		}
	})
}

// Resource is a resource of this agent, as it is configured.
type Resource struct {
	Name   string            // the primitive's
	Clone  string            // empty if it is not cloned
	Params map[string]string // only those that are set, without the agent's defaults
	Meta   map[string]string // those that are set, including rsc_defaults
	Origin map[string]Origin // where each of Meta is set
	Ops    []Op

	// ByRule means that a rule, or a set given by id-ref, affects Params. Undecided lists the parameters whose rule
	// cannot be evaluated here; Cluster.Parameters asks Pacemaker for them.
	ByRule    bool
	Undecided []string
}

// Origin is where a meta attribute is set.
type Origin int

// The origins of meta attributes.
const (
	OfClone Origin = iota
	OfPrimitive
	OfDefaults // from rsc_defaults
)

// Op is one configured operation of a resource. Times are as the administrator wrote them, as in 15s. Timeout, OnFail
// and Enabled fall back on op_defaults.
type Op struct {
	Name, Interval string
	Role           Role // empty for any role
	Timeout        string
	OnFail         string // empty for Pacemaker's default
	Enabled        string // "false" for a disabled monitor

	// Own are the options that the operation sets itself, as they are spelled there. They exclude the defaults, its id
	// and its name.
	Own map[string]string
}

// Title returns the operation's name with its role, if it has one.
func (o Op) Title() string { return strings.TrimSpace(o.Name + " " + string(o.Role)) }

// Operation finds an operation by its name, and by its role unless that is empty. A monitor without a role is that of
// unpromoted instances (pcmk__create_recurring_actions in Pacemaker's pcmk_sched_recurring.c).
func (r Resource) Operation(name string, role Role) (Op, bool) {
	if at := r.operationIndex(name, role); at >= 0 {
		return r.Ops[at], true
	}
	return Op{}, false
}

func (r Resource) operationIndex(name string, role Role) int {
	return slices.IndexFunc(r.Ops, func(op Op) bool {
		return op.Name == name && (role == "" || cmp.Or(op.Role, RoleUnpromoted) == role)
	})
}

// TopLevelName returns the name to use for moving the resource, or setting its role or meta attributes: the clone's, or
// its own if it is not cloned.
func (r Resource) TopLevelName() string {
	if r.Clone != "" {
		return r.Clone
	}
	return r.Name
}

// UnsetCommand returns the command that deletes a meta attribute from where it is set.
func (r Resource) UnsetCommand(name string) string { return shell.Line(r.unsetWords(name)...) }

// Unset runs that command.
func (c *Cluster) Unset(ctx context.Context, r Resource, name string) error {
	words := r.unsetWords(name)
	_, err := c.run(ctx, words[0], words[1:]...)
	return err
}

// unsetWords returns its words. crm_resource acts on the clone, and only with --force on the primitive inside it.
func (r Resource) unsetWords(name string) []string {
	switch {
	case r.Origin[name] == OfDefaults:
		return []string{"crm_attribute", "--type", "rsc_defaults", "--name", name, "--delete"}
	case r.Origin[name] == OfPrimitive && r.Clone != "":
		return []string{"crm_resource", "--resource", r.Name, "--meta", "--delete-parameter", name, "--force"}
	}
	return []string{"crm_resource", "--resource", r.TopLevelName(), "--meta", "--delete-parameter", name}
}

// Stickiness returns the resource's resource-stickiness, or 0 if it is unset or not a score.
func (r Resource) Stickiness() int {
	score, err := parseScore(r.Meta["resource-stickiness"])
	if err != nil {
		return 0
	}
	return score
}

// Promotable reports whether the resource is a promotable clone, in either spelling.
func (r Resource) Promotable() bool { return r.Clone != "" && ocf.IsTrue(r.Meta["promotable"]) }

// resources finds the primitives of this agent, in clones, in groups, and alone.
func (r reader) resources() (found []Resource) {
	eachPrimitive(r.root, func(e, template *etree.Element) {
		if agentAttribute(e, template, "type") == AgentType {
			found = append(found, r.resource(e, template))
		}
	})
	return found
}

// eachPrimitive calls do for each primitive, with its template or nil.
func eachPrimitive(root *etree.Element, do func(e, template *etree.Element)) {
	resources := root.FindElement("./configuration/resources")
	if resources == nil {
		return
	}
	for _, e := range resources.FindElements(".//primitive") {
		do(e, templateOf(resources, e))
	}
}

// templateOf returns the template of a primitive, or nil if it has none.
func templateOf(resources, e *etree.Element) *etree.Element {
	return byID(resources.SelectElements("template"), attr(e, "template"))
}

func byID(elements []*etree.Element, id string) *etree.Element {
	for _, e := range elements {
		if id != "" && attr(e, "id") == id {
			return e
		}
	}
	return nil
}

// agentAttribute returns a primitive's class, provider or type. It comes from the template if there is one.
func agentAttribute(e, template *etree.Element, name string) string {
	if template != nil {
		return attr(template, name)
	}
	return attr(e, name)
}

// cloneOnlyMeta are the meta attributes that Pacemaker reads only from the clone. For all others the primitive takes
// precedence.
var cloneOnlyMeta = []string{
	"promotable", "notify", "interleave", "ordered", "globally-unique", "clone-max", "clone-min", "clone-node-max",
	"promoted-max", "promoted-node-max", "master-max", "master-node-max",
}

// resource reads a primitive, including what it inherits from its template, its group and its clone.
func (r reader) resource(e, template *etree.Element) Resource {
	found := Resource{Name: attr(e, "id"), Params: values{}, Meta: values{}, Origin: map[string]Origin{}}
	levels := [][]*etree.Element{{template, e}}
	clone := 0
	for up := e.Parent(); up != nil && up.Tag != "resources"; up = up.Parent() {
		if up.Tag == "clone" || up.Tag == "master" {
			found.Clone, clone = attr(up, "id"), len(levels)
		}
		levels = append(levels, []*etree.Element{up})
	}
	for _, level := range levels {
		found.Undecided = append(found.Undecided, r.add(found.Params, "instance_attributes", level...)...)
		found.ByRule = found.ByRule || slices.ContainsFunc(r.sets("instance_attributes", "", level),
			func(set *etree.Element) bool { return set.SelectElement("rule") != nil })
		for _, from := range level { // releases differ in how they treat a set given by id-ref
			found.ByRule = found.ByRule || from != nil && from.FindElement("./instance_attributes[@id-ref]") != nil
		}
	}
	r.meta(&found, levels, clone, e, template)
	for _, op := range r.operations(e, template) {
		found.Ops = append(found.Ops, r.operation(op, e, template))
	}
	return found
}

// meta reads the meta attributes of all levels. clone is the index of the clone's level.
func (r reader) meta(found *Resource, levels [][]*etree.Element, clone int, e, template *etree.Element) {
	r.at.node, r.at.agent = nil, agentOf(e, template)
	take := func(set values, origin Origin, wanted func(name string) bool) {
		for name, value := range set {
			if _, known := found.Meta[name]; !known && wanted(name) {
				found.Meta[name], found.Origin[name] = value, origin
			}
		}
	}
	of := func(level ...*etree.Element) values {
		set := values{}
		r.add(set, "meta_attributes", level...)
		return set
	}
	all := func(string) bool { return true }
	for n, level := range levels {
		if n < clone {
			take(of(level...), OfPrimitive, func(name string) bool { return !slices.Contains(cloneOnlyMeta, name) })
		} else if found.Clone != "" {
			take(of(level...), OfClone, all)
		} else {
			take(of(level...), OfPrimitive, all)
		}
	}
	take(of(r.root.FindElement("./configuration/rsc_defaults")), OfDefaults, all)
	if found.Clone != "" && levels[clone][0].Tag == "master" {
		found.Meta["promotable"] = "true"
	}
}

func agentOf(e, template *etree.Element) map[string]string {
	agent := map[string]string{}
	for _, name := range []string{"class", "provider", "type"} {
		agent[name] = agentAttribute(e, template, name)
	}
	return agent
}
