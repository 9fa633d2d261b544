package crm

import (
	"context"
	"strings"
)

// propertySet is the id of the cluster_property_set for values that must outlive every node. Pacemaker ignores
// properties that it does not know, and pcs and crmsh show them with the others.
const propertySet = "pgsqlms-lineage"

// PropertyName returns the name of the cluster property that holds a resource's record.
func PropertyName(resource string) string { return "pgsqlms-" + resource }

// Property reads a resource's record from the CIB's configuration, which every node has on disk. ok is false if there
// is none.
func (c *Cluster) Property(ctx context.Context, resource string) (value string, ok bool, err error) {
	out, err := c.run(ctx, "crm_attribute", "-t", "crm_config", "-s", propertySet,
		"-n", PropertyName(resource), "-G", "-q")
	if isAbsent(err) {
		return "", false, nil
	}
	value = strings.TrimSpace(out)
	return value, err == nil && value != "", err
}

// SetProperty writes a resource's record. Pacemaker then aborts a running transition and computes a new one.
func (c *Cluster) SetProperty(ctx context.Context, resource, value string) error {
	return c.setClusterProperty(ctx, PropertyName(resource), value)
}

func (c *Cluster) setClusterProperty(ctx context.Context, name, value string) error {
	_, err := c.run(ctx, "crm_attribute", "-t", "crm_config", "-s", propertySet, "-n", name, "-v", value)
	return err
}

func (c *Cluster) deleteClusterProperty(ctx context.Context, name string) error {
	_, err := c.run(ctx, "crm_attribute", "-t", "crm_config", "-s", propertySet, "-n", name, "-D")
	if isAbsent(err) {
		return nil
	}
	return err
}

// MayHavePermanentScores returns false only if the CIB shows that no node has a permanent promotion score. That takes
// one process instead of one per node.
func (c *Cluster) MayHavePermanentScores(ctx context.Context, resource string) bool {
	_, err := c.run(ctx, "cibadmin", "--query", "--xpath",
		"/cib/configuration/nodes//nvpair[@name='"+ScoreAttribute(resource)+"']")
	return !isAbsent(err)
}

// DeletePermanentScore removes a node's permanent promotion score, as PAF leaves them behind. It would apply again
// whenever the node has no transient one. A missing score is not an error.
func (c *Cluster) DeletePermanentScore(ctx context.Context, node, resource string) error {
	_, err := c.run(ctx, "crm_attribute", "-t", "nodes", "-N", node, "-n", ScoreAttribute(resource), "-D")
	if isAbsent(err) {
		return nil
	}
	return err
}

// SetNodeAttribute sets a permanent node attribute, or deletes it if value is empty. Pacemaker then computes a new
// transition.
func (c *Cluster) SetNodeAttribute(ctx context.Context, node, name, value string) error {
	action := "--update=" + value
	if value == "" {
		action = "-D"
	}
	_, err := c.run(ctx, "crm_attribute", "-t", "nodes", "-N", node, "-n", name, action)
	if value == "" && isAbsent(err) {
		return nil
	}
	return err
}
