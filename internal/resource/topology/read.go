package topology

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
)

// Attribute is the end of a node attribute's name, which begins with the resource's.
type Attribute string

// The node attributes. The administrator writes the first four, and the agent the others.
const (
	Priority      Attribute = "priority"
	NoSync        Attribute = "nosync"
	NoLoadBalance Attribute = "noloadbalance"
	Upstream      Attribute = "upstream"
	Delay         Attribute = "apply-delay"
	KnownFlaws    Attribute = "flaws"
	Inventory     Attribute = "inventory"
	Addresses     Attribute = "addresses"
)

// Of returns the attribute's name for a resource, as in pgsqld-priority.
func (a Attribute) Of(resource string) string { return resource + "-" + string(a) }

// Read returns the description of a resource's nodes. Of s it needs the bans, and only if NeedsState says so.
func Read(cib crm.CIB, s crm.State, resource string) (t Topology) {
	r, _ := cib.Resource(resource)
	databases, constraints := cib.DatabaseNodes(resource), cib.InEffect(s, r)
	for _, name := range cib.NodeNames {
		n := Node{Name: name, OnlyVotes: !slices.Contains(databases, name)}
		n.KeptOff = !n.OnlyVotes && !cib.AdmitsByRule(r) && cib.KeptOffBy(s, r, name) != ""
		n.Joins = cib.HasJoinBan(r.Clone, name)
		if i := slices.IndexFunc(constraints, func(l crm.Location) bool {
			return l.Node == name && bansPromotion(l)
		}); i >= 0 {
			n.BannedBy = constraints[i].ID
		}
		n.readAttributes(cib, resource, databases)
		t = append(t, n)
	}
	t.breakCycles(resource)
	return t
}

// NeedsState reports whether a rule may keep the promoted role off a node. Only Pacemaker knows where such a rule
// holds.
func NeedsState(cib crm.CIB, resource string) bool {
	r, _ := cib.Resource(resource)
	return slices.ContainsFunc(cib.LocationsOf(r), func(l crm.Location) bool { return l.Rule && bansPromotion(l) })
}

// bansPromotion reports whether a constraint is an administrator's ban of the promoted role.
func bansPromotion(l crm.Location) bool {
	return l.Role == crm.RolePromoted && l.Score <= -crm.Infinity && !crm.IsPromotionBan(l.ID)
}

func (n *Node) readAttributes(cib crm.CIB, resource string, databases []string) {
	read := func(a Attribute, expected string, use func(text string) (valid bool)) {
		text, _ := cib.Attribute(n.Name, a.Of(resource))
		if text = strings.TrimSpace(text); text != "" && !use(text) {
			n.Mistakes = append(n.Mistakes, Mistake{Attribute: a.Of(resource), Found: text, Expected: expected})
		}
	}
	read(Priority, "a whole number", func(text string) bool {
		number, err := strconv.Atoi(text)
		if err == nil {
			n.Priority = number
		}
		return err == nil
	})
	read(NoSync, "true or false", func(text string) bool { return readBool(text, &n.NoSync) })
	read(NoLoadBalance, "true or false", func(text string) bool { return readBool(text, &n.NoLoadBalance) })
	read(Upstream, "the name of another node that has PostgreSQL", func(text string) bool {
		if text != n.Name && slices.Contains(databases, text) {
			n.Upstream = text
		}
		return n.Upstream != ""
	})
	read(Delay, "a time such as 1h0m0s, which the agent writes", func(text string) bool {
		delay, err := time.ParseDuration(text)
		n.Delay = max(delay, 0)
		return err == nil && delay >= 0
	})
	flaws, _ := cib.Attribute(n.Name, KnownFlaws.Of(resource))
	n.Flaws = parseFlaws(flaws)
	addresses, _ := cib.Attribute(n.Name, Addresses.Of(resource))
	for text := range strings.FieldsSeq(addresses) {
		if a, err := netip.ParseAddr(text); err == nil {
			n.Addresses = append(n.Addresses, a)
		}
	}
}

// readBool reads a boolean as Pacemaker does, and reports whether text is one.
func readBool(text string, into *bool) bool {
	*into = ocf.IsTrue(text)
	return *into || ocf.IsFalse(text)
}
