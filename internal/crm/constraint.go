package crm

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/beevik/etree"

	"pgsqlms/internal/ocf"
)

// Order is an order constraint: an action of Then waits for an action of First.
type Order struct {
	ID                 string
	First, FirstAction string // the action defaults to start
	Then, ThenAction   string // the action defaults to FirstAction
	Symmetrical        bool   // the reverse holds for the opposite actions
	Mandatory          bool   // if false, it applies only when both actions are in one transition
}

func (o Order) kind() string {
	if o.Mandatory {
		return "Mandatory"
	}
	return "Optional"
}

func (o Order) addTo(constraints *etree.Element) {
	addElement(constraints, "rsc_order", "id", o.ID, "kind", o.kind(), "symmetrical", strconv.FormatBool(o.Symmetrical),
		"first", o.First, "first-action", o.FirstAction, "then", o.Then, "then-action", o.ThenAction)
}

// OrderOf finds the constraint that orders an action of a resource before one of its follower, or of that one's group.
func (c CIB) OrderOf(r Resource, follower, firstAction, thenAction string) (Order, bool) {
	for _, o := range c.Orders {
		ours := o.First == r.Clone || o.First == r.Name
		its := o.Then == follower || slices.Contains(c.Group(o.Then), follower)
		if ours && its && o.FirstAction == firstAction && o.ThenAction == thenAction {
			return o, true
		}
	}
	return Order{}, false
}

func (c *CIB) readRules(root *etree.Element) {
	c.groups = map[string][]string{}
	for _, group := range root.FindElements("./configuration/resources//group") {
		for _, e := range group.SelectElements("primitive") {
			c.groups[attr(group, "id")] = append(c.groups[attr(group, "id")], attr(e, "id"))
		}
	}
	for _, e := range root.FindElements("./configuration/constraints/rsc_colocation") {
		c.Colocations = append(c.Colocations, readColocations(root, e)...)
	}
	for _, e := range root.FindElements("./configuration/constraints/rsc_order") {
		o := Order{
			ID: attr(e, "id"), First: attr(e, "first"), FirstAction: attr(e, "first-action"), Then: attr(e, "then"),
			ThenAction: attr(e, "then-action"),
		}
		if o.First == "" {
			c.OrderSets = append(c.OrderSets, o.ID)
			continue
		}
		if o.FirstAction == "" {
			o.FirstAction = "start"
		}
		if o.ThenAction == "" {
			o.ThenAction = o.FirstAction
		}
		kind := orderKind(e)
		o.Mandatory = kind == "mandatory"
		o.Symmetrical = kind != "serialize" && (attr(e, "symmetrical") == "" || ocf.IsTrue(attr(e, "symmetrical")))
		c.Orders = append(c.Orders, o)
	}
}

// orderKind returns mandatory, optional or serialize. Old constraints have a score instead of a kind, where zero means
// optional.
func orderKind(e *etree.Element) string {
	switch kind := strings.ToLower(attr(e, "kind")); kind {
	case "optional", "serialize":
		return kind
	case "":
		if score := e.SelectAttr("score"); score != nil {
			if n, err := parseScore(score.Value); err == nil && n == 0 {
				return "optional"
			}
		}
	}
	return "mandatory"
}

// Followers returns the resources that are colocated with the promoted instance of r, directly or through each other,
// such as a virtual IP. A group is replaced by its members.
func (c CIB) Followers(r Resource) (names []string) { return c.followers(r, 1) }

// MandatoryFollowers returns the Followers whose colocation has the score INFINITY, so that they run nowhere else.
func (c CIB) MandatoryFollowers(r Resource) (names []string) { return c.followers(r, Infinity) }

// WithPromoted returns the colocations with the promoted instance of r whose score is at least least.
func (c CIB) WithPromoted(r Resource, least int) (found []Colocation) {
	for _, l := range c.Colocations {
		if l.Score >= least && l.WithRole == RolePromoted && (l.With == r.Name || l.With == r.Clone) {
			found = append(found, l)
		}
	}
	return found
}

func (c CIB) followers(r Resource, least int) (names []string) {
	add := func(l Colocation) {
		members := c.groups[l.Resource]
		if members == nil {
			members = []string{l.Resource}
		}
		for _, name := range members {
			if !slices.Contains(names, name) && name != r.Name && name != r.Clone {
				names = append(names, name)
			}
		}
	}
	for _, l := range c.WithPromoted(r, least) {
		add(l)
	}
	for i := 0; i < len(names); i++ { // the list grows meanwhile
		for _, l := range c.Colocations {
			isWithFollower := l.With == names[i] || l.With == c.GroupOf(names[i])
			if l.Score >= least && isWithFollower && l.WithRole != RoleUnpromoted {
				add(l)
			}
		}
	}
	return names
}

// GroupOf returns the name that constraints use for a resource: that of its group, or its own if it is in none.
func (c CIB) GroupOf(resource string) string {
	for name, members := range c.groups {
		if slices.Contains(members, resource) {
			return name
		}
	}
	return resource
}

// Group returns the members of a group, or nil if there is no such group.
func (c CIB) Group(name string) []string { return c.groups[name] }

// Addresses returns the parameter ip of each of the resources that has one, that is, their virtual addresses. An IPv6
// address is in its canonical form, so that it can be compared as text.
func (c CIB) Addresses(resources []string) (found []string) {
	if len(resources) == 0 {
		return nil
	}
	r := c.reader("")
	eachPrimitive(c.root, func(e, template *etree.Element) {
		params := values{}
		r.add(params, "instance_attributes", template, e)
		if ip := params["ip"]; ip != "" && slices.Contains(resources, attr(e, "id")) {
			if a, err := netip.ParseAddr(ip); err == nil {
				ip = a.String()
			}
			found = append(found, ip)
		}
	})
	return found
}
