package crm

import (
	"context"
	"errors"
	"fmt"
)

// ErrNoQueryOfNode says that this Pacemaker cannot be asked for another node's copy of the CIB. The option for that is
// deprecated since 3.0.2, and nothing replaces it.
var ErrNoQueryOfNode = errors.New("this Pacemaker's cibadmin has no option --node")

// NoQueryOfNodeToDo is the remedy for ErrNoQueryOfNode.
const NoQueryOfNodeToDo = "upgrade pgsqlms, or set sync=false and write synchronous_standby_names yourself " +
	"(docs/data-safety.md)"

// PropertyAt reads a resource's record from one node's own copy of the CIB. It waits for that node's answer, which does
// not come while the node is cut off.
func (c *Cluster) PropertyAt(ctx context.Context, node, resource string) (string, error) {
	const tool = "cibadmin"
	if err := checkXPathSafe(resource); err != nil {
		return "", err
	}
	out, err := c.run(ctx, tool, "--query", "--node", node, "--xpath",
		fmt.Sprintf("//cluster_property_set[@id='%s']/nvpair[@name='%s']", propertySet, PropertyName(resource)))
	if isAbsent(err) {
		return "", nil
	}
	if isUsage(err) {
		return "", fmt.Errorf("%w; to do: %s", ErrNoQueryOfNode, NoQueryOfNodeToDo)
	}
	if err != nil {
		return "", err
	}
	root, err := rootOf(out, "nvpair")
	if err != nil {
		return "", fmt.Errorf("%s: %w", tool, err)
	}
	return attr(root, "value"), nil
}

// RaiseAdminEpoch raises admin_epoch, so that this configuration counts as newer than any that an absent node may bring
// back, however often that one was changed (the method is from cibadmin(8)).
func (c *Cluster) RaiseAdminEpoch(ctx context.Context) error {
	increase := []string{"--modify", "--xml-text", `<cib admin_epoch="admin_epoch++"/>`}
	if c.features.atLeast(scoreSince) { // without --score, "++" is deprecated
		// During an upgrade this node may still be older: Pacemaker lets it join if the first two numbers are the same.
		if _, err := c.run(ctx, "cibadmin", append(increase, "--score")...); !isUsage(err) {
			return err
		}
	}
	_, err := c.run(ctx, "cibadmin", increase...)
	return err
}
