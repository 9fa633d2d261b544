package crm

import "context"

// ChangesProperty returns the name of the cluster property that counts the changes of a resource's configuration. The
// dot is as in RepairsProperty.
func ChangesProperty(resource string) string { return "pgsqlms.changes-" + resource }

// AnnounceChanges writes that property. Pacemaker then aborts a running transition and computes a new one.
func (c *Cluster) AnnounceChanges(ctx context.Context, resource, value string) error {
	if value == "" {
		return c.deleteClusterProperty(ctx, ChangesProperty(resource))
	}
	return c.setClusterProperty(ctx, ChangesProperty(resource), value)
}
