package crm

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// MoveID returns the id of the constraint that `crm_resource --move` creates. There is one per resource, so a second move
// replaces the first.
func MoveID(resource string) string { return "cli-prefer-" + resource }

// IsMove reports whether id belongs to a constraint from crm_resource --move (cli-prefer) or --ban (cli-ban).
func IsMove(id string) bool {
	return strings.HasPrefix(id, "cli-prefer-") || strings.HasPrefix(id, "cli-ban-")
}

// MovePromoted asks Pacemaker to move the promoted role of a clone to a node, and does not wait for it. It creates the
// location constraint named by MoveID, replacing any earlier one. The constraint expires after lifetime: the end is
// computed with this node's clock, and checked with the DC's. version is Pacemaker's, as in State.Version.
//
// With a lifetime, crm_resource writes a rule and puts the role outside it, where Pacemaker ignores it
// (generate_location_rule in pcmk_sched_location.c). The constraint therefore prefers the node for every role. Promotion
// goes by the sum of both scores (add_sort_index_to_node_score in pcmk_sched_promotable.c), so the role moves anyway.
func (c *Cluster) MovePromoted(ctx context.Context, clone, node, version string, lifetime time.Duration) error {
	_, err := c.run(ctx, "crm_resource", MoveArguments(clone, node, version, lifetime)...)
	return err
}

// MoveArguments returns the arguments that MovePromoted passes to crm_resource.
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

// Unmove removes the constraint that MovePromoted created for that node, and no other: `crm_resource --clear` would also
// lift a ban on the node, or a move that somebody else has made since. The constraint names the node in an attribute, or
// in its rule if it has a lifetime. A missing one is not an error.
func (c *Cluster) Unmove(ctx context.Context, clone, node string) error {
	if err := checkXPathSafe(clone, node); err != nil {
		return err
	}
	const ofNode = "@node='%[2]s' or rule/expression[@attribute='#uname' and @operation='eq' and @value='%[2]s']"
	return c.deleteConstraint(ctx, fmt.Sprintf("//constraints/rsc_location[@id='%[1]s' and ("+ofNode+")]", MoveID(clone), node))
}
