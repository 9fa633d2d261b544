package crm

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"pgsqlms/internal/sys/runner"
)

// DefaultSbinDir is where Debian and Enterprise Linux keep Pacemaker's tools.
const DefaultSbinDir = "/usr/sbin"

// Cluster runs Pacemaker's tools on the local node.
type Cluster struct {
	sbin     string
	env      []string
	features featureSet

	corosyncFile string
}

// New returns a Cluster that runs the tools in sbin, or in DefaultSbinDir if that is empty. Of environ it passes on
// only the variables that select the cluster.
func New(sbin string, environ []string) *Cluster {
	if sbin == "" {
		sbin = DefaultSbinDir
	}
	return &Cluster{
		sbin: sbin, env: clusterEnvironment(environ), corosyncFile: CorosyncFile,
		features: parseFeatureSet(runner.Variable(environ, featureSetVariable)),
	}
}

// clusterEnvironment returns the variables that the tools get. They must not see OCF_RESKEY_CRM_meta_on_node: with it,
// attrd_updater 2.1.5 treats a query about any node as one about this node.
func clusterEnvironment(environ []string) []string {
	var env []string
	for _, kv := range environ {
		if strings.HasPrefix(kv, "PCMK_") || strings.HasPrefix(kv, "CIB_") {
			env = append(env, kv)
		}
	}
	return env
}

// Check returns an error if one of the tools is missing or cannot be executed.
func (c *Cluster) Check() error {
	for _, tool := range []string{"attrd_updater", "crm_attribute", "crm_node"} {
		path := filepath.Join(c.sbin, tool)
		info, err := os.Stat(path)
		if err != nil {
			return err
		}
		if !info.Mode().IsRegular() || info.Mode().Perm()&0o111 == 0 {
			return fmt.Errorf("%s cannot be executed", path)
		}
	}
	return nil
}

// NodeName returns the cluster's name of the local node.
func (c *Cluster) NodeName(ctx context.Context) (string, error) {
	out, err := c.run(ctx, "crm_node", "-n")
	return strings.TrimSpace(out), err
}

// Members returns the names of the nodes in this partition.
func (c *Cluster) Members(ctx context.Context) ([]string, error) {
	out, err := c.run(ctx, "crm_node", "-p")
	return strings.Fields(out), err
}

// KnownNodes returns the names of all nodes that the cluster layer knows, also of those that are down.
func (c *Cluster) KnownNodes(ctx context.Context) (names []string, err error) {
	nodes, err := c.cachedNodes(ctx)
	for _, n := range nodes {
		names = append(names, n.name)
	}
	return names, err
}

// cachedNodes returns the nodes in the cache of this node's controller.
func (c *Cluster) cachedNodes(ctx context.Context) (nodes []knownNode, err error) {
	out, err := c.run(ctx, "crm_node", "-l")
	for line := range strings.Lines(out) {
		if fields := strings.Fields(line); len(fields) > 1 { // ID, name, state
			nodes = append(nodes, knownNode{number(fields[0]), fields[1]})
		}
	}
	return nodes, err
}

// ToolError is the failure of a tool that ran: its exit code and its message.
type ToolError struct {
	Tool string
	Code int
	Text string
}

func (e *ToolError) Error() string {
	return fmt.Sprintf("%s ended with exit code %d: %s", e.Tool, e.Code, e.Text)
}

func (c *Cluster) run(ctx context.Context, tool string, args ...string) (string, error) {
	result, err := c.result(ctx, tool, args...)
	if err != nil {
		return "", err
	}
	if result.Code != 0 {
		return "", &ToolError{Tool: tool, Code: result.Code, Text: lastLine(result.Stderr)}
	}
	return result.Stdout, nil
}

// result runs a tool and returns its output, whatever its exit code.
func (c *Cluster) result(ctx context.Context, tool string, args ...string) (runner.Result, error) {
	result, err := runner.Run(ctx, runner.Cmd{Path: filepath.Join(c.sbin, tool), Args: args, Env: c.env})
	if err != nil {
		return result, fmt.Errorf("%s: %w", tool, err)
	}
	return result, nil
}

func lastLine(s string) string {
	lines := strings.Split(strings.TrimSpace(s), "\n")
	return strings.TrimSpace(lines[len(lines)-1])
}

// The exit codes with which the tools report that something does not exist: CRM_EX_NOSUCH since 2.0 (pcmk_rc2exitc of
// ENXIO in results.c), and ENXIO itself before that. attrd_updater of 2.1.5 uses CRM_EX_CONFIG. From the other tools
// that code means a configuration that fits no schema, so they do not know whether the attribute exists. An unreachable
// attrd gives other codes (69, 76, 102).
const (
	exitConfig = 78
	exitNoSuch = 105
	exitENXIO  = 6
)

func isAbsent(err error) bool {
	var tool *ToolError
	if !errors.As(err, &tool) {
		return false
	}
	return tool.Code == exitNoSuch || tool.Code == exitENXIO || tool.Code == exitConfig && tool.Tool == "attrd_updater"
}

// Private returns a node's private attribute. Such an attribute lives only in attrd, never in the CIB, so writing it
// does not abort a transition. ok is false if it was never set, or was deleted.
func (c *Cluster) Private(ctx context.Context, node, name string) (value string, ok bool, err error) {
	values, err := c.query(ctx, name, "-N", node, "-p")
	value, ok = values[node]
	return value, ok, err
}

// PrivateOfAll returns the values of a private attribute by node, with one query. Nodes without a value are left out.
func (c *Cluster) PrivateOfAll(ctx context.Context, name string) (map[string]string, error) {
	return c.query(ctx, name, "-A", "-p")
}

// SetPrivate sets a node's private attribute. It returns before the value can be read.
func (c *Cluster) SetPrivate(ctx context.Context, node, name, value string) error {
	_, err := c.run(ctx, "attrd_updater", "-n", name, "-N", node, "-p", "--update="+value)
	return err
}

// DeletePrivate deletes a node's private attribute. A missing one is not an error.
func (c *Cluster) DeletePrivate(ctx context.Context, node, name string) error {
	_, err := c.run(ctx, "attrd_updater", "-n", name, "-N", node, "-p", "-D")
	if isAbsent(err) {
		return nil
	}
	return err
}

// BallotAttribute returns the name of the private node attribute that holds a node's vote before a promotion, with the
// history of its timeline.
func BallotAttribute(resource string) string { return "ballot-" + resource }

// StoredAttribute returns the name of the private node attribute in which a node publishes the version of its stored
// record, and its votes.
func StoredAttribute(resource string) string { return "stored-" + resource }

// PermitAttribute returns the name of the private node attribute by which pgsqlms failover allows that node's
// promotion.
func PermitAttribute(resource string) string { return "failover-" + resource }

// VersionAttribute returns the name of the private node attribute that holds the version of the node's agent.
func VersionAttribute(resource string) string { return "version-" + resource }

// NextStartAttribute returns the name of the private node attribute that says what the next start of the instance will
// change; see pg.NextStart.
func NextStartAttribute(resource string) string { return "next-start-" + resource }

// RestartAttribute returns the name of the private node attribute with which a command asks the agent to restart a
// primary in place. Its value identifies the server run that it applies to.
func RestartAttribute(resource string) string { return "restart-" + resource }

// CheckpointAttribute returns the name of the private node attribute with which a rejoin asks the primary's agent for a
// checkpoint. It is set for the rejoin's own node, and its value is the timeline that the checkpoint must be on.
func CheckpointAttribute(resource string) string { return "checkpoint-" + resource }

// ScoreAttribute returns the name of the node attribute that holds a resource's promotion score. It is the same in
// every version of Pacemaker.
func ScoreAttribute(resource string) string { return "master-" + resource }

// Scores returns the transient promotion scores of those nodes that have one. If a score is not a number, it returns an
// error together with the valid scores.
func (c *Cluster) Scores(ctx context.Context, resource string, nodes []string) (map[string]int, error) {
	scores := make(map[string]int, len(nodes))
	if len(nodes) == 0 {
		return scores, nil
	}
	values, err := c.query(ctx, ScoreAttribute(resource), "-A")
	for _, node := range nodes {
		value, ok := values[node]
		if !ok {
			continue
		}
		score, bad := parseScore(value)
		if bad != nil {
			err = fmt.Errorf("promotion score of %s on %s is %q: %w", resource, node, value, bad)
			continue
		}
		scores[node] = score
	}
	return scores, err
}

// StoredScore returns a node's promotion score from the CIB. Scores reads attrd instead, which writes to the CIB a
// moment later.
func (c *Cluster) StoredScore(ctx context.Context, node, resource string) (score int, ok bool, err error) {
	out, err := c.run(ctx, "crm_attribute", "-t", "status", "-N", node, "-n", ScoreAttribute(resource), "-G", "-q")
	if isAbsent(err) {
		return 0, false, nil
	}
	if err != nil {
		return 0, false, err
	}
	score, err = parseScore(strings.TrimSpace(out))
	return score, err == nil, err
}

// RefreshAttributes makes attrd write all its attributes to the CIB again. After a node was briefly unreachable, attrd
// may consider attributes of that node written although they were removed from the CIB (seen with 2.1.5).
func (c *Cluster) RefreshAttributes(ctx context.Context) error {
	_, err := c.run(ctx, "attrd_updater", "--refresh")
	return err
}

// SetScore sets a node's promotion score until its next reboot. Pacemaker then aborts a running transition and computes
// a new one.
func (c *Cluster) SetScore(ctx context.Context, node, resource string, score int) error {
	_, err := c.run(ctx, "attrd_updater", "-n", ScoreAttribute(resource), "-N", node,
		"--update="+strconv.Itoa(score))
	return err
}

// Infinity is Pacemaker's INFINITY, the score that nothing outweighs (CRM_SCORE_INFINITY).
const Infinity = 1_000_000

func parseScore(s string) (int, error) {
	switch strings.ToUpper(strings.TrimPrefix(s, "+")) {
	case "INFINITY":
		return Infinity, nil
	case "-INFINITY":
		return -Infinity, nil
	}
	n, err := strconv.ParseInt(s, 10, 32)
	return int(n), err
}

// query reads an attribute from attrd. flags select one node (-N) or all (-A).
func (c *Cluster) query(ctx context.Context, name string, flags ...string) (map[string]string, error) {
	out, err := c.run(ctx, "attrd_updater", append(append([]string{"-n", name}, flags...), "-Q")...)
	if isAbsent(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return parseAttribute(out, name), nil
}
