package crm

import (
	"context"
	"slices"

	"github.com/beevik/etree"
)

// A resource that `pgsqlms init` has made runs only on the nodes that have joined it. Each of those has a location
// constraint with resource-discovery=exclusive. Pacemaker neither starts nor probes the resource on any other node
// (apply_exclusive_discovery in pcmk_scheduler.c), so it never takes a new node's own PostgreSQL for a second primary.

// joinBan keeps a clone off a node while `pgsqlms join` replaces the data there, or `pgsqlms remove` takes the node
// out.
const joinBan banKind = "pgsqlms-join-"

// JoinBanID returns the id of the constraint of BanForJoin.
func JoinBanID(clone, node string) string { return joinBan.id(clone, node) }

// KeptBanID returns the id of the constraint of BanOldData that orders no rebuild.
func KeptBanID(clone, node string) string { return keptBan.id(clone, node) }

// HasBanForJoin reports whether the CIB has the constraint of BanForJoin.
func (c CIB) HasBanForJoin(clone, node string) bool { return c.hasBan(joinBan, clone, node) }

// HasJoinBan reports whether the CIB has a constraint of BanForJoin or BanOldData.
func (c CIB) HasJoinBan(clone, node string) bool {
	return c.HasBanForJoin(clone, node) || c.HasOldData(clone, node)
}

// NeedsJoin reports whether a resource runs only on the nodes that have joined it. It is false if an administrator has
// written all exclusive constraints, and if one has a rule or a role, because the nodes cannot be named for certain
// then.
func (c CIB) NeedsJoin(r Resource) bool {
	exclusive := slices.DeleteFunc(c.allLocationsOf(r), func(l Location) bool { return !l.exclusive })
	return slices.ContainsFunc(exclusive, Location.isJoin) && !slices.ContainsFunc(exclusive, func(l Location) bool {
		return l.Rule || l.Role != ""
	})
}

// isJoin reports whether init or join has made the constraint.
func (l Location) isJoin() bool {
	return l.exclusive && l.Score == 0 && l.ID == JoinedID(l.Resource, l.Node)
}

// AwaitsJoin reports whether a node has yet to join a resource that needs it.
func (c CIB) AwaitsJoin(r Resource, node string) bool {
	return c.NeedsJoin(r) && !slices.ContainsFunc(c.allLocationsOf(r), func(l Location) bool {
		return l.exclusive && l.Node == node
	})
}

// HasID reports whether any element of the configuration has that id.
func (c CIB) HasID(id string) bool {
	return c.root != nil && byID(c.root.FindElements("./configuration//*[@id]"), id) != nil
}

// Change is one change of the CIB by cibadmin.
type Change struct {
	Args []string // without the XML
	XML  string
}

// Apply makes the change, and returns once the CIB has it.
func (c *Cluster) Apply(ctx context.Context, change Change) error {
	_, err := c.run(ctx, "cibadmin", append(slices.Clone(change.Args), "--xml-text", change.XML)...)
	return err
}

// changeOf returns the change that passes an element to cibadmin.
func changeOf(e *etree.Element, args ...string) Change {
	doc := etree.NewDocumentWithRoot(e)
	doc.Indent(2)
	text, _ := doc.WriteToString() // writing to memory does not fail
	return Change{Args: args, XML: text}
}

// JoinedID returns the id of the constraint that lets a clone run on a node.
//
// Debian's package leaves a running primary at the resource's own paths, so nodes have to opt in. A ban for each other
// node would not cover a node that is added later.
func JoinedID(clone, node string) string { return clone + "-joined-by-" + node }

func joinedLocation(clone, node string) *etree.Element {
	return addElement(&etree.Element{}, "rsc_location",
		"id", JoinedID(clone, node), "rsc", clone, "node", node, "score", "0", "resource-discovery", "exclusive")
}

// Join returns the change that lets a clone run on a node.
func Join(clone, node string) Change {
	return changeOf(joinedLocation(clone, node), "--create", "--scope", "constraints")
}

// BanForJoin returns the change that keeps a clone off a node while its data are cloned.
func BanForJoin(clone, node string) Change {
	return changeOf(joinBan.location(clone, node), "--create", "--scope", "constraints")
}

// UnbanAfterJoin returns the change that removes the constraint of BanForJoin.
func UnbanAfterJoin(clone, node string) Change {
	return joinBan.removal(clone, node)
}
