package pacemaker

import (
	"context"
	"time"

	"pgsqlms/internal/crm"
)

// The calls in this file leave the CIB's configuration alone. crm.Cluster documents each of them.

// Check returns an error if one of Pacemaker's tools is missing.
func (c Client) Check() error { return c.cluster.Check() }

// Members returns the nodes of this partition.
func (c Client) Members(ctx context.Context) ([]string, error) {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.Members(ctx)
}

// Private reads a node's private attribute.
func (c Client) Private(ctx context.Context, node, name string) (value string, ok bool, err error) {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.Private(ctx, node, name)
}

// SetPrivate sets a node's private attribute.
func (c Client) SetPrivate(ctx context.Context, node, name, value string) error {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.SetPrivate(ctx, node, name, value)
}

// DeletePrivate deletes a node's private attribute.
func (c Client) DeletePrivate(ctx context.Context, node, name string) error {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.DeletePrivate(ctx, node, name)
}

// PrivateOfAll reads a private attribute of all nodes.
func (c Client) PrivateOfAll(ctx context.Context, name string) (values map[string]string, err error) {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.PrivateOfAll(ctx, name)
}

// Scores reads promotion scores from attrd.
func (c Client) Scores(ctx context.Context, resource string, nodes []string) (scores map[string]int, err error) {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.Scores(ctx, resource, nodes)
}

// StoredScore reads a promotion score from the CIB.
func (c Client) StoredScore(ctx context.Context, node, resource string) (score int, ok bool, err error) {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.StoredScore(ctx, node, resource)
}

// RefreshAttributes makes attrd write its attributes to the CIB again.
func (c Client) RefreshAttributes(ctx context.Context) error {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.RefreshAttributes(ctx)
}

// SetScore sets a transient promotion score.
func (c Client) SetScore(ctx context.Context, node, resource string, score int) error {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.SetScore(ctx, node, resource, score)
}

// UnmarkTarget deletes the attribute of a switchover's target.
func (c Client) UnmarkTarget(ctx context.Context, node, resource string) error {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.UnmarkTarget(ctx, node, resource)
}

// MayHavePermanentScores returns false if the CIB has no permanent promotion score.
func (c Client) MayHavePermanentScores(ctx context.Context, resource string) bool {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.MayHavePermanentScores(ctx, resource)
}

// Property reads the promotion record from this node's copy of the CIB.
func (c Client) Property(ctx context.Context, resource string) (value string, ok bool, err error) {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.Property(ctx, resource)
}

// PropertyAt reads the promotion record from another node's copy of the CIB, with a deprecated option of cibadmin.
func (c Client) PropertyAt(ctx context.Context, node, resource string) (value string, err error) {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.PropertyAt(ctx, node, resource)
}

// Probe has Pacemaker probe an instance.
func (c Client) Probe(ctx context.Context, resource, node string) error {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.Probe(ctx, resource, node)
}

// Quorum returns Corosync's vote count.
func (c Client) Quorum(ctx context.Context) (crm.Quorum, error) {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.Quorum(ctx)
}

// SetStatus sets the status attribute.
func (c Client) SetStatus(ctx context.Context, node, resource, text string) error {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.SetStatus(ctx, node, resource, text)
}

// SetLink sets the attribute for the link of a virtual IP.
func (c Client) SetLink(ctx context.Context, node, address string, up bool, delay time.Duration) error {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.SetLink(ctx, node, address, up, delay)
}

// Promoted returns the nodes that Pacemaker has promoted.
func (c Client) Promoted(ctx context.Context, resource string) (nodes []string, err error) {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.Promoted(ctx, resource)
}

// State returns the cluster's state.
func (c Client) State(ctx context.Context) (crm.State, error) {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.State(ctx)
}

// ReportedFailures returns the fail count of ReportFailure.
func (c Client) ReportedFailures(ctx context.Context, node, resource string) (int, error) {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.ReportedFailures(ctx, node, resource)
}

// ReportFailure makes Pacemaker recover an instance.
func (c Client) ReportFailure(ctx context.Context, node, resource string) error {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.ReportFailure(ctx, node, resource)
}

// CountFailure raises the fail count without a recovery.
func (c Client) CountFailure(ctx context.Context, node, resource string) error {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.CountFailure(ctx, node, resource)
}

// CorrectDoubleCount lowers a fail count that one failure has raised twice.
func (c Client) CorrectDoubleCount(ctx context.Context, node, resource string, before int) error {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.CorrectDoubleCount(ctx, node, resource, before)
}

// RemovedNodes returns the nodes that Pacemaker knows, and Corosync does not.
func (c Client) RemovedNodes(ctx context.Context) ([]string, error) {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.RemovedNodes(ctx)
}

// CIB reads this node's copy of the CIB.
func (c Client) CIB(ctx context.Context) (crm.CIB, error) {
	ctx, cancel := c.forCall(ctx)
	defer cancel()
	return c.cluster.CIB(ctx)
}
