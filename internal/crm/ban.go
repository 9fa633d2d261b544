package crm

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/beevik/etree"
)

// banKind is the reason for a ban: a location constraint that keeps a clone, or its promoted role, off one node. The
// value is the prefix of the constraint's id. These ids are stored in the CIB, so they never change.
type banKind string

const (
	crashedBan   banKind = "pgsqlms-crashed-"
	restartBan   banKind = "pgsqlms-restart-"
	promotionBan banKind = "pgsqlms-unheard-"
	rejoinBan    banKind = "pgsqlms-rejoin-"
)

func (k banKind) id(clone, node string) string { return string(k) + clone + "-on-" + node }

func (k banKind) matches(id string) bool { return strings.HasPrefix(id, string(k)) }

// location returns the constraint of a ban that lasts until it is removed.
func (k banKind) location(clone, node string) *etree.Element {
	return addElement(&etree.Element{}, "rsc_location", "id", k.id(clone, node), "rsc", clone, "node", node, "score",
		"-INFINITY")
}

// ban creates a ban that lasts until it is removed. It fails if the ban exists already.
func (c *Cluster) ban(ctx context.Context, kind banKind, clone, node string) error {
	return c.writeConstraint(ctx, etree.NewDocumentWithRoot(kind.location(clone, node)), "--create")
}

// banUntil creates or renews a ban that expires at until, by the DC's clock.
func (c *Cluster) banUntil(ctx context.Context, kind banKind, clone, node string, until time.Time) error {
	doc, id := etree.NewDocument(), kind.id(clone, node)
	location := addElement(&doc.Element, "rsc_location", "id", id, "rsc", clone)
	rule := addElement(location, "rule", "id", id+"-rule", "score", "-INFINITY", "boolean-op", "and")
	if kind == promotionBan {
		rule.CreateAttr("role", c.features.promotedRole())
	}
	addElement(rule, "expression", "id", id+"-node", "attribute", "#uname", "operation", "eq", "value", node)
	addElement(rule, "date_expression", "id", id+"-end", "operation", "lt", "end",
		until.UTC().Format(ruleTime))
	return c.writeConstraint(ctx, doc, "--modify", "--allow-create")
}

// unban removes a ban. A missing one is not an error.
func (c *Cluster) unban(ctx context.Context, kind banKind, clone, node string) error {
	return c.DeleteLocation(ctx, kind.id(clone, node))
}

// OwnBans returns the ids of the bans of any kind that this program has made for a clone on a node.
func (c CIB) OwnBans(clone, node string) (ids []string) {
	for _, l := range c.Locations {
		if l.Resource == clone && l.Node == node && strings.HasPrefix(l.ID, "pgsqlms-") &&
			strings.HasSuffix(l.ID, "-"+clone+"-on-"+node) {
			ids = append(ids, l.ID)
		}
	}
	return ids
}

// writeConstraint passes a constraint to cibadmin with the given command. It returns once the CIB has the constraint.
func (c *Cluster) writeConstraint(ctx context.Context, doc *etree.Document, command ...string) error {
	text, err := doc.WriteToString()
	if err != nil {
		return err
	}
	_, err = c.run(ctx, "cibadmin", append(command, "--scope", "constraints", "--xml-text", text)...)
	return err
}

// deleteConstraint removes the constraint that xpath selects. A missing one is not an error.
func (c *Cluster) deleteConstraint(ctx context.Context, xpath string) error {
	_, err := c.run(ctx, "cibadmin", "--delete", "--xpath", xpath)
	if isAbsent(err) {
		return nil
	}
	return err
}

// CrashedID returns the id of the constraint that keeps a crashed primary down while a standby takes over.
func CrashedID(clone, node string) string { return crashedBan.id(clone, node) }

// IsCrashed reports whether id is a CrashedID, or the id of its rule, by which crm_mon names the ban.
func IsCrashed(id string) bool { return crashedBan.matches(id) }

// KeepCrashedDown creates the constraint named by CrashedID, which expires at until. Pacemaker acts on it at once.
func (c *Cluster) KeepCrashedDown(ctx context.Context, clone, node string, until time.Time) error {
	return c.banUntil(ctx, crashedBan, clone, node, until)
}

// LetCrashedStart removes the constraint of KeepCrashedDown. A missing one is not an error.
func (c *Cluster) LetCrashedStart(ctx context.Context, clone, node string) error {
	return c.unban(ctx, crashedBan, clone, node)
}

// RestartBanID returns the id of the constraint that stops an instance for a restart. It is not one of crm_resource's
// ids, so `crm_resource --clear` does not lift it halfway.
func RestartBanID(clone, node string) string { return restartBan.id(clone, node) }

// IsRestartBan reports whether id is a RestartBanID.
func IsRestartBan(id string) bool { return restartBan.matches(id) }

// BanForRestart makes Pacemaker stop a clone's instance on a node. The instance is started again when the ban is
// lifted, or when it expires at until, by the DC's clock.
func (c *Cluster) BanForRestart(ctx context.Context, clone, node string, until time.Time) error {
	return c.banUntil(ctx, restartBan, clone, node, until)
}

// UnbanAfterRestart removes the constraint named by RestartBanID. A missing one is not an error.
func (c *Cluster) UnbanAfterRestart(ctx context.Context, clone, node string) error {
	return c.unban(ctx, restartBan, clone, node)
}

// PromotionBanID returns the id of the constraint that keeps a clone's promoted role off a node whose attrd does not
// answer. Promotion scores are useless then, because they go through attrd.
func PromotionBanID(clone, node string) string { return promotionBan.id(clone, node) }

// IsPromotionBan reports whether id is one that PromotionBanID returns.
func IsPromotionBan(id string) bool { return promotionBan.matches(id) }

// BanPromotion creates the constraint named by PromotionBanID, which expires at until. It returns once the CIB has the
// constraint.
func (c *Cluster) BanPromotion(ctx context.Context, clone, node string, until time.Time) error {
	return c.banUntil(ctx, promotionBan, clone, node, until)
}

// AllowPromotion removes the constraint named by PromotionBanID. A missing one is not an error.
func (c *Cluster) AllowPromotion(ctx context.Context, clone, node string) error {
	return c.unban(ctx, promotionBan, clone, node)
}

// RejoinID returns the id of the constraint that keeps a clone off a node while its data there are rebuilt. It is not
// one of crm_resource's ids, so `crm_resource --clear` does not lift it halfway.
func RejoinID(clone, node string) string { return rejoinBan.id(clone, node) }

// IsRejoin reports whether id is a RejoinID.
func IsRejoin(id string) bool { return rejoinBan.matches(id) }

// HasRejoin reports whether the CIB has the constraint named by RejoinID.
func (c CIB) HasRejoin(clone, node string) bool {
	return slices.ContainsFunc(c.Locations, func(l Location) bool { return l.ID == RejoinID(clone, node) })
}

// BanForRejoin makes Pacemaker stop a clone on a node and keep it stopped there. It creates the constraint named by
// RejoinID, which does not expire, and does not wait for the stop.
func (c *Cluster) BanForRejoin(ctx context.Context, clone, node string) error {
	return c.ban(ctx, rejoinBan, clone, node)
}

// UnbanAfterRejoin removes the constraint named by RejoinID. A missing one is not an error.
func (c *Cluster) UnbanAfterRejoin(ctx context.Context, clone, node string) error {
	if err := checkXPathSafe(clone, node); err != nil { // so that the error quotes the name, not the id
		return err
	}
	return c.unban(ctx, rejoinBan, clone, node)
}
