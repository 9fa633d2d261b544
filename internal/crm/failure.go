package crm

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/beevik/etree"

	"pgsqlms/internal/ocf"
)

// FailureMargin says how close a resource on a node is to its migration-threshold.
type FailureMargin struct {
	Resource string
	Node     string
	Left     int // after this many more failures Pacemaker moves it off the node
}

func (s *State) readCounts(root *etree.Element) {
	for _, e := range root.FindElements("./node_history/node/resource_history") {
		if threshold, _ := parseScore(attr(e, "migration-threshold")); threshold > 0 {
			failures, _ := parseScore(attr(e, "fail-count"))
			resource, _, _ := strings.Cut(attr(e, "id"), ":")
			s.Counts = append(s.Counts, FailureMargin{
				Resource: resource, Node: attr(e.Parent(), "name"), Left: threshold - failures,
			})
		}
	}
}

// FailuresLeft returns after how many more failures Pacemaker moves a resource off a node, or Infinity if there is no
// threshold.
func (s State) FailuresLeft(resource, node string) int {
	for _, c := range s.Counts {
		if c.Resource == resource && c.Node == node {
			return c.Left
		}
	}
	return Infinity
}

// IsBannedByFailures reports whether Pacemaker keeps a resource off a node until its failures there are cleared: after
// too many, or after a hard error.
func (s State) IsBannedByFailures(resource, node string) bool {
	return s.FailuresLeft(resource, node) <= 0 || slices.ContainsFunc(s.Failures, func(f Failure) bool {
		code := ocf.ExitCode(f.Code)
		return f.Node == node && f.Resource() == resource && code >= ocf.ErrArgs && code <= ocf.ErrInstalled
	})
}

// ReportedTask is the task under which Pacemaker records a failure that was reported with crm_resource --fail.
const ReportedTask = "asyncmon"

// reportedCount returns the name of the fail count attribute for reported failures.
func reportedCount(resource string) string {
	return "fail-count-" + resource + "#" + ReportedTask + "_0"
}

// ReportedFailures returns how many failures of an instance were reported to Pacemaker.
func (c *Cluster) ReportedFailures(ctx context.Context, node, resource string) (int, error) {
	value, found, err := c.Private(ctx, node, reportedCount(resource))
	if err != nil || !found {
		return 0, err
	}
	return strconv.Atoi(value)
}

// ReportFailure tells Pacemaker that the instance on a node has failed, as a monitor would. It begins
// to recover the instance at once.
func (c *Cluster) ReportFailure(ctx context.Context, node, resource string) error {
	_, err := c.run(ctx, "crm_resource", "--fail", "--resource", resource, "--node", node)
	return err
}

// CorrectDoubleCount corrects the fail count after ReportFailure. Pacemaker counts a reported failure twice (2.1.5:
// update_failcount runs for each of the two history entries that a report changes), so with migration-threshold the
// resource would leave the node too soon. before is the count before the report.
func (c *Cluster) CorrectDoubleCount(ctx context.Context, node, resource string, before int) error {
	count, err := c.ReportedFailures(ctx, node, resource)
	if err != nil || count != before+2 { // it was counted once, or has been cleared
		return err
	}
	_, err = c.run(ctx, "attrd_updater", "-n", reportedCount(resource), "-N", node, "-U", strconv.Itoa(before+1))
	return err
}

// CountFailure increments the fail count for a failure that was repaired without Pacemaker, so that crm_mon shows it
// and migration-threshold applies.
func (c *Cluster) CountFailure(ctx context.Context, node, resource string) error {
	last := "last-failure-" + resource + "#" + ReportedTask + "_0"
	_, err := c.run(ctx, "attrd_updater", "-n", last, "-N", node, "-U", strconv.FormatInt(time.Now().Unix(), 10))
	if err == nil {
		_, err = c.run(ctx, "attrd_updater", "-n", reportedCount(resource), "-N", node, "-U", "value++")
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

// FailureTimeout returns after how long Pacemaker forgets the failures of a primitive; zero for never.
func (c CIB) FailureTimeout(resource string) (timeout time.Duration) {
	c.withPrimitive(resource, func(e, template *etree.Element) {
		timeout, _ = Interval(c.reader("").resource(e, template).Meta["failure-timeout"])
	})
	return timeout
}
