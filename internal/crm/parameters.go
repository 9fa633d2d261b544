package crm

import (
	"context"
	"fmt"
	"strings"
)

// Parameters asks Pacemaker for the parameters that it passes to a resource's agent on a node, with all sets and rules
// evaluated. This needs a running cluster and release 2.1 or later.
//
// `crm_resource --get-parameter` cannot answer for one node of a clone, so this reads the input of the digests, which
// is everything that an action gets.
func (c *Cluster) Parameters(ctx context.Context, resource, node string) (map[string]string, error) {
	const tool = "crm_resource"
	out, err := c.run(ctx, tool, "--digests", "--resource", resource, "--node", node, "--output-as=xml")
	if err != nil {
		return nil, err
	}
	root, err := rootOf(out, "pacemaker-result")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", tool, err)
	}
	e := root.FindElement("./digests/digest[@type='all']/parameters")
	if e == nil {
		return nil, fmt.Errorf("%s: it does not say the parameters of %s on %s", tool, resource, node)
	}
	found := map[string]string{}
	for _, a := range e.Attr {
		if !strings.HasPrefix(a.Key, "CRM_meta_") {
			found[a.Key] = a.Value
		}
	}
	return found, nil
}
