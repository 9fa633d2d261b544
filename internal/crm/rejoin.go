package crm

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/beevik/etree"
)

// RejoinID returns the id of the constraint that keeps a clone off a node while its data there are rebuilt. It is not one
// of crm_resource's ids, so `crm_resource --clear` does not lift it halfway.
func RejoinID(clone, node string) string { return rejoinPrefix + clone + "-on-" + node }

const rejoinPrefix = "pgsqlms-rejoin-"

// IsRejoin reports whether id is a RejoinID.
func IsRejoin(id string) bool { return strings.HasPrefix(id, rejoinPrefix) }

// HasRejoin reports whether the CIB has the constraint named by RejoinID.
func (c CIB) HasRejoin(clone, node string) bool {
	return slices.ContainsFunc(c.Locations, func(l Location) bool { return l.ID == RejoinID(clone, node) })
}

// Keep makes Pacemaker stop a clone on a node and keep it stopped there. It creates the constraint named by RejoinID,
// which does not expire, and does not wait for the stop.
func (c *Cluster) Keep(ctx context.Context, clone, node string) error {
	doc := etree.NewDocument()
	e := doc.CreateElement("rsc_location")
	for _, kv := range [][2]string{{"id", RejoinID(clone, node)}, {"rsc", clone}, {"node", node}, {"score", "-INFINITY"}} {
		e.CreateAttr(kv[0], kv[1])
	}
	text, err := doc.WriteToString()
	if err != nil {
		return err
	}
	_, err = c.run(ctx, "cibadmin", "--create", "--scope", "constraints", "--xml-text", text)
	return err
}

// Release removes the constraint named by RejoinID. A missing one is not an error.
func (c *Cluster) Release(ctx context.Context, clone, node string) error {
	for _, name := range []string{clone, node} {
		if strings.ContainsAny(name, `'"`) { // XPath has no escape for them
			return fmt.Errorf("the name %q has a quotation mark in it", name)
		}
	}
	_, err := c.run(ctx, "cibadmin", "--delete", "--xpath", fmt.Sprintf("//constraints/rsc_location[@id='%s']", RejoinID(clone, node)))
	if isAbsent(err) {
		return nil
	}
	return err
}

// Cleanup makes Pacemaker forget the failures of a resource on a node, and probe it again.
func (c *Cluster) Cleanup(ctx context.Context, resource, node string) error {
	_, err := c.run(ctx, "crm_resource", "--cleanup", "--resource", resource, "--node", node)
	return err
}

// Probe makes Pacemaker probe a resource on a node, even one where it may not run. It also clears the failures there.
func (c *Cluster) Probe(ctx context.Context, resource, node string) error {
	_, err := c.run(ctx, "crm_resource", "--refresh", "--resource", resource, "--node", node)
	return err
}
