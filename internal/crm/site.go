package crm

import (
	"context"
	"fmt"
	"strings"

	"github.com/beevik/etree"
)

// A standby site has a constraint that keeps the promoted role off all its nodes. Unlike target-role it survives
// disabling and enabling the clone, and no promotion score or move outweighs it. Its rule reads "#uname ne HOST", which
// holds on every node and names the other site.

// siteBanPrefix begins the constraint's id. It is stored in the CIB, so it never changes.
const siteBanPrefix = "pgsqlms-standby-site-"

// SiteBanID returns the id of the constraint that makes a cluster a standby site.
func SiteBanID(clone string) string { return siteBanPrefix + clone }

// isSiteBan reports whether id is a SiteBanID, or the id of its rule, by which crm_mon names the ban.
func isSiteBan(id string) bool { return strings.HasPrefix(id, siteBanPrefix) }

// FollowedSite returns the other site's address if the cluster is a standby site, and "" otherwise.
func (c CIB) FollowedSite(r Resource) string {
	if c.root == nil {
		return ""
	}
	if location := byID(c.root.FindElements("./configuration/constraints/rsc_location"),
		SiteBanID(r.Clone)); location != nil {
		if e := location.FindElement("./rule/expression"); e != nil {
			return attr(e, "value")
		}
	}
	return ""
}

// BanSite creates or changes the constraint named by SiteBanID. Pacemaker then demotes the primary.
func (c *Cluster) BanSite(ctx context.Context, cib CIB, clone, address string) error {
	doc, id := etree.NewDocument(), SiteBanID(clone)
	location := addElement(&doc.Element, "rsc_location", "id", id, "rsc", clone)
	rule := addElement(location, "rule", "id", id+"-rule", "score", "-INFINITY", "role",
		parseFeatureSet(cib.FeatureSet()).promotedRole())
	addElement(rule, "expression", "id", id+"-address", "attribute", "#uname", "operation", "ne", "value", address)
	return c.writeConstraint(ctx, doc, "--modify", "--allow-create")
}

// UnbanSite removes the constraint named by SiteBanID. A missing one is not an error.
func (c *Cluster) UnbanSite(ctx context.Context, clone string) error {
	if err := checkXPathSafe(clone); err != nil {
		return err
	}
	return c.deleteConstraint(ctx, fmt.Sprintf("//constraints/rsc_location[@id='%s']", SiteBanID(clone)))
}

// TakeoverAttribute returns the name of the private node attribute that says that the next promotion makes a standby
// site the active one.
func TakeoverAttribute(resource string) string { return "takeover-" + resource }

// DeleteRecord removes a resource's record, and the count of its changes, which goes by timelines too. A missing one is
// not an error.
func (c *Cluster) DeleteRecord(ctx context.Context, resource string) error {
	if err := c.AnnounceChanges(ctx, resource, ""); err != nil {
		return err
	}
	return c.deleteClusterProperty(ctx, PropertyName(resource))
}

// DeleteScore removes a node's promotion score. A missing one is not an error.
func (c *Cluster) DeleteScore(ctx context.Context, node, resource string) error {
	_, err := c.run(ctx, "attrd_updater", "-n", ScoreAttribute(resource), "-N", node, "-D")
	if isAbsent(err) {
		return nil
	}
	return err
}
