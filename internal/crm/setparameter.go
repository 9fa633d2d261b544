package crm

import "context"

// SetParameter sets a parameter of a resource, or deletes it if value is empty. Pacemaker then reloads the running
// instances, unless the parameter is unique.
func (c *Cluster) SetParameter(ctx context.Context, resource, name, value string) error {
	args := []string{"--resource", resource, "--set-parameter", name, "--parameter-value=" + value}
	if value == "" {
		args = []string{"--resource", resource, "--delete-parameter", name}
	}
	_, err := c.run(ctx, "crm_resource", args...)
	return err
}
