package crm

import "context"

// AdoptionsProperty returns the name of the cluster property in which pgsqlms adopt notes its runs. The dot is as in
// RepairsProperty.
func AdoptionsProperty(resource string) string { return "pgsqlms.adoptions-" + resource }

// SetAdoptions writes that property.
func (c *Cluster) SetAdoptions(ctx context.Context, resource, value string) error {
	return c.setClusterProperty(ctx, AdoptionsProperty(resource), value)
}
