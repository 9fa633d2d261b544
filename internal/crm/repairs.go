package crm

import "context"

// RepairsProperty is the name of the property beside the record in which a node notes its last repairs. Only that node
// writes it, so no update is lost. Every record's name begins with "pgsqlms-", so the dot keeps any release from taking
// it for the record of any resource.
func RepairsProperty(resource, node string) string {
	return "pgsqlms.repairs-" + resource + "-on-" + node
}

// SetRepairs writes that property. Pacemaker then breaks off a running transition and computes a new one.
func (c *Cluster) SetRepairs(ctx context.Context, resource, node, value string) error {
	return c.setLasting(ctx, RepairsProperty(resource, node), value)
}
