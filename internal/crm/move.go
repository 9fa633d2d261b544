package crm

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/beevik/etree"
)

// ruleTime is the layout of a time in UTC in the rules that are written here.
const ruleTime = "2006-01-02 15:04:05Z"

// MoveID returns the id of the constraint that `crm_resource --move` creates. There is one per resource, so a second
// move replaces the first.
func MoveID(resource string) string { return "cli-prefer-" + resource }

// IsMove reports whether id belongs to a constraint from crm_resource --move (cli-prefer) or --ban (cli-ban).
func IsMove(id string) bool {
	return strings.HasPrefix(id, "cli-prefer-") || strings.HasPrefix(id, "cli-ban-")
}

// TargetAttribute returns the name of the transient node attribute that marks the target of a switchover. Pacemaker
// deletes it when the node leaves the cluster.
//
// The constraint of a switchover depends on it, because the agents need some seconds to remove the constraint of a lost
// command, and in these seconds it could demote a healthy primary. A rule sees only the attributes of the node for
// which it is evaluated, so it cannot depend on the command's node. Instead the attribute ends before a target that has
// dropped out can be promoted again; see package score. Until the demotion, a command that is alive sets it again every
// 2 s.
func TargetAttribute(resource string) string { return "switchover-target-" + resource }

// MarkTarget sets a node's TargetAttribute. It returns before the CIB has it.
func (c *Cluster) MarkTarget(ctx context.Context, node, resource string) error {
	_, err := c.run(ctx, "attrd_updater", "-n", TargetAttribute(resource), "-N", node, "--update=true")
	return err
}

// UnmarkTarget deletes a node's TargetAttribute. A missing one is not an error, and causes no transition.
func (c *Cluster) UnmarkTarget(ctx context.Context, node, resource string) error {
	_, err := c.run(ctx, "attrd_updater", "-n", TargetAttribute(resource), "-N", node, "-D")
	if isAbsent(err) {
		return nil
	}
	return err
}

// MovePromoted asks Pacemaker to move the promoted role of a resource to a node, and does not wait for it. It creates
// the location constraint named by MoveID, or updates an earlier one that has a lifetime. The constraint applies only
// while the node has the TargetAttribute, and expires at until, by the DC's clock.
//
// Apart from that attribute it is what crm_resource writes for MoveArguments, with the ids that `crm_resource --clear`
// looks for. The role is outside the rule, where Pacemaker 2.1.5 ignores it (generate_location_rule in
// pcmk_sched_location.c). The constraint then prefers the node for every role. Promotion goes by the sum of both scores
// (add_sort_index_to_node_score in pcmk_sched_promotable.c), so the role moves anyway.
func (c *Cluster) MovePromoted(ctx context.Context, cib CIB, r Resource, node string, until time.Time) error {
	doc, id := etree.NewDocument(), func(part string) string { return MoveID(part + "-" + r.Clone) }
	location := addElement(&doc.Element, "rsc_location", "id", MoveID(r.Clone), "rsc", r.Clone, "role",
		cib.promotedRole())
	rule := addElement(location, "rule", "id", id("rule"), "score", "INFINITY", "boolean-op", "and")
	addElement(rule, "expression", "id", id("expr"), "attribute", "#uname", "operation", "eq", "value", node,
		"type", "string")
	addElement(rule, "expression", "id", id("target"), "attribute", TargetAttribute(r.Name), "operation", "defined")
	addElement(rule, "date_expression", "id", id("lifetime-end"), "operation", "lt", "end",
		until.UTC().Format(ruleTime))
	return c.writeConstraint(ctx, doc, "--modify", "--allow-create")
}

// promotedRole returns the name of the promoted role that the CIB's schema allows. An upgrade of Pacemaker leaves the
// schema as it is.
func (c CIB) promotedRole() string {
	schema := parseFeatureSet(strings.TrimPrefix(attr(c.root, "validate-with"), "pacemaker-"))
	if schema.atLeast(featureSet{3, 7}) {
		return string(RolePromoted)
	}
	return "Master"
}

// MoveArguments returns the arguments with which crm_resource moves the promoted role. version is Pacemaker's, as in
// State.Version.
func MoveArguments(clone, node, version string, lifetime time.Duration) []string {
	role := "--promoted" // since 2.1.0
	if before21(version) {
		role = "--master"
	}
	seconds := int64((lifetime + time.Second - 1) / time.Second)
	return []string{"--move", "--resource", clone, role, "--node", node, "--lifetime", fmt.Sprintf("PT%dS", seconds)}
}

// before21 reports whether a Pacemaker version is older than 2.1. It is false for one that cannot be parsed.
func before21(version string) bool {
	first, rest, _ := strings.Cut(version, ".")
	second, _, _ := strings.Cut(rest, ".")
	major, err := strconv.Atoi(first)
	minor, minorErr := strconv.Atoi(second)
	return err == nil && (major < 2 || major == 2 && minorErr == nil && minor < 1)
}

// Unmove removes the constraint that MovePromoted created for that node, and no other: `crm_resource --clear` would
// also lift a ban on the node, or a move that somebody else has made since. The constraint names the node in an
// attribute, or in its rule if it has a lifetime. A missing one is not an error.
func (c *Cluster) Unmove(ctx context.Context, clone, node string) error {
	if err := checkXPathSafe(clone, node); err != nil {
		return err
	}
	const ofNode = "@node='%[2]s' or rule/expression[@attribute='#uname' and @operation='eq' and @value='%[2]s']"
	return c.deleteConstraint(ctx,
		fmt.Sprintf("//constraints/rsc_location[@id='%[1]s' and ("+ofNode+")]", MoveID(clone), node))
}
