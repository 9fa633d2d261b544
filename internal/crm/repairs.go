package crm

import "context"

// RepairsProperty returns the name of the cluster property in which a node notes its latest repairs. Only that node writes
// it, so no update is lost. Every record's name begins with "pgsqlms-", so the dot keeps any release from mistaking this
// property for a record.
func RepairsProperty(resource, node string) string {
	return "pgsqlms.repairs-" + resource + "-on-" + node
}

// SetRepairs writes the property named by RepairsProperty. Pacemaker then aborts a running transition and computes a new
// one.
func (c *Cluster) SetRepairs(ctx context.Context, resource, node, value string) error {
	return c.setClusterProperty(ctx, RepairsProperty(resource, node), value)
}
