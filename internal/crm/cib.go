package crm

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/beevik/etree"

	"pgsqlms/internal/ocf"
)

// CIB is the cluster information base: the configuration and, while Pacemaker runs, the status that each node has
// reported.
type CIB struct {
	Written    time.Time // when the configuration was last changed
	Quorum     bool      // as the DC last saw it
	Properties map[string]string
	NodeNames  []string // the configured cluster nodes, without remote nodes
	Resources  []Resource
	Locations  []Location

	Colocations []Colocation // a constraint with resource sets gives several
	Orders      []Order      // likewise
	OrderSets   []string     // ids of the order constraints with resource sets

	FenceDevices []FenceDevice
	prioritized  bool // some resource has a priority

	root    *etree.Element
	partial bool      // there is no status section, as in a node's copy on disk
	now     time.Time // this node's time, for evaluating rules

	groups         map[string][]string          // members by group name
	nodeIDs        map[string]string            // node names by node id
	nodeAttributes map[string]map[string]string // permanent attributes by node
	transient      map[string]map[string]string // transient attributes by node
	removed        []string                     // the nodes that WithoutRemovedNodes has left out
	history        []Operation
	defaults       map[string]string // meta attributes from rsc_defaults
}

// Operation is an entry of Pacemaker's operation history: the last action of its kind on one node.
type Operation struct {
	Node     string
	Resource string
	Task     string // as in promote
	Interval time.Duration
	Code     int
	Pending  bool // still running
	Done     bool // the agent finished, with Code
	Failed   bool // Code is a failure, or the action timed out or could not be run
	Reason   string
	At       time.Time // when the result was first reported
	Took     time.Duration
}

// CIB queries the live CIB, and applies WithoutRemovedNodes. It fails if the cluster does not run on this node.
func (c *Cluster) CIB(ctx context.Context) (CIB, error) {
	out, err := c.run(ctx, "cibadmin", "--query")
	if err != nil {
		return CIB{}, err
	}
	cib, err := ParseCIB(out)
	return cib.WithoutRemovedNodes(c.corosyncFile), err
}

// CIBFile is where every node keeps its copy of the configuration.
const CIBFile = "/var/lib/pacemaker/cib/cib.xml"

// maxCIB limits how many bytes are read. No real CIB is that large.
const maxCIB = 64 << 20

// CIBOnDisk reads this node's copy of the configuration, which exists even when Pacemaker is down. It may be older than
// the cluster's, and has no status section. Root and hacluster may read it.
func CIBOnDisk(path string) (CIB, error) {
	// The directory belongs to hacluster, so do not follow a symbolic link, and do not block on a FIFO.
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return CIB{}, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return CIB{}, err
	}
	if !info.Mode().IsRegular() {
		return CIB{}, fmt.Errorf("%s: not a regular file", path)
	}
	text, err := io.ReadAll(io.LimitReader(f, maxCIB))
	if err != nil {
		return CIB{}, err
	}
	cib, err := ParseCIB(string(text))
	if err != nil {
		return CIB{}, fmt.Errorf("%s: %w", filepath.Base(path), err)
	}
	return cib, nil
}

// ParseCIB parses the XML of a CIB from Pacemaker 2.0 or later. Missing parts are left zero; any other kind of text is
// an error.
func ParseCIB(text string) (CIB, error) {
	root, err := rootOf(text, "cib")
	if err != nil {
		return CIB{}, fmt.Errorf("CIB: %w", err)
	}
	c := CIB{
		Written: parseTime(attr(root, "cib-last-written")), Quorum: ocf.IsTrue(attr(root, "have-quorum")),
		Properties: values{}, nodeIDs: map[string]string{},
		nodeAttributes: map[string]map[string]string{}, transient: map[string]map[string]string{},
		root: root, now: time.Now(), partial: root.FindElement("./status/node_state") == nil,
	}
	r := c.reader("")
	r.addFirst(c.Properties, "cluster_property_set", "cib-bootstrap-options",
		root.FindElement("./configuration/crm_config"))
	for _, e := range root.FindElements("./configuration/nodes/node") {
		name := attr(e, "uname")
		// Pacemaker sets this type on the entries that it creates for remote nodes, and compares it in this way.
		if !strings.EqualFold(attr(e, "type"), "remote") {
			c.NodeNames = append(c.NodeNames, name)
		}
		c.nodeIDs[attr(e, "id")] = name
		c.nodeAttributes[name] = r.attributes(e)
	}
	c.readStatus(r)
	c.Resources, c.defaults = r.resources(), values{}
	r.add(c.defaults, "meta_attributes", root.FindElement("./configuration/rsc_defaults"))
	c.Locations = readLocations(root)
	c.readRules(root)
	c.FenceDevices, c.prioritized = r.fenceDevices(), r.hasPriority()
	return c, nil
}

// reader returns a reader that evaluates the configuration for node, or for no particular node if the name is empty.
func (c CIB) reader(node string) reader {
	r := reader{root: c.root, at: ruleInput{now: c.now, partial: c.partial}}
	if node == "" {
		return r
	}
	r.at.node = values{
		"#uname": node, "#cluster-name": c.Properties["cluster-name"], "#site-name": c.Properties["cluster-name"],
		"#kind": "cluster",
	}
	for id, name := range c.nodeIDs {
		if name == node {
			r.at.node["#id"], r.at.node["#is_dc"] = id, strconv.FormatBool(id == attr(c.root, "dc-uuid"))
		}
	}
	if site, found := c.Attribute(node, "site-name"); found {
		r.at.node["#site-name"] = site
	}
	maps.Copy(r.at.node, c.nodeAttributes[node])
	maps.Copy(r.at.node, c.transient[node])
	return r
}

// On returns the resource as it is configured for one node: rules may give it other parameters there.
func (c CIB) On(node string, r Resource) Resource {
	if !r.ByRule || c.root == nil {
		return r
	}
	all := c.reader(node).resources()
	if n := slices.IndexFunc(all, func(one Resource) bool { return one.Name == r.Name }); n >= 0 {
		return all[n]
	}
	return r
}

func (r reader) attributes(e *etree.Element) values {
	found := values{}
	r.add(found, "instance_attributes", e)
	return found
}

func (c *CIB) readStatus(r reader) {
	for _, state := range r.root.FindElements("./status/node_state") {
		node := attr(state, "uname")
		for _, e := range state.SelectElements("transient_attributes") {
			if c.transient[node] == nil {
				c.transient[node] = map[string]string{}
			}
			for name, value := range r.attributes(e) {
				setOnce(c.transient[node], name, value)
			}
		}
		for _, e := range state.FindElements("./lrm/lrm_resources/lrm_resource") {
			resource, _, _ := strings.Cut(attr(e, "id"), ":")
			for _, op := range e.SelectElements("lrm_rsc_op") {
				c.history = append(c.history, readOperation(node, resource, op))
			}
		}
	}
}

func readOperation(node, resource string, e *etree.Element) Operation {
	op := Operation{
		Node: node, Resource: resource, Task: attr(e, "operation"),
		Interval: time.Duration(number(attr(e, "interval"))) * time.Millisecond, Code: number(attr(e, "rc-code")),
		Reason: attr(e, "exit-reason"), At: parseUnixTime(attr(e, "last-rc-change")),
		Took: time.Duration(number(attr(e, "exec-time"))) * time.Millisecond,
	}
	switch attr(e, "op-status") { // values of pcmk_exec_status
	case "-1":
		op.Pending = true
	case "", "1": // cancelled
	case "0":
		op.Done, op.Failed = true, !isNormalResult(op.Task, ocf.ExitCode(op.Code))
	default:
		op.Failed = true
	}
	return op
}

// IsNotInstalled reports whether a probe has found that a node lacks a resource's agent, or something that the agent
// needs. Pacemaker then keeps the resource off that node until a cleanup. Since 2.1.3, crm_mon does not list that as a
// failure.
func (c CIB) IsNotInstalled(node, resource string) bool {
	return slices.ContainsFunc(c.history, func(op Operation) bool {
		return op.Node == node && op.Resource == resource && op.Task == "monitor" && op.Interval == 0 &&
			ocf.ExitCode(op.Code) == ocf.ErrInstalled
	})
}

// isNormalResult reports whether code is a normal result of the operation.
func isNormalResult(task string, code ocf.ExitCode) bool {
	return code == ocf.Success || task == "monitor" && (code == ocf.NotRunning || code == ocf.RunningPromoted)
}

func setOnce(values map[string]string, name, value string) {
	if _, found := values[name]; !found && name != "" {
		values[name] = value
	}
}

// Attribute returns a node attribute. As in Pacemaker, a transient one overrides a permanent one.
func (c CIB) Attribute(node, name string) (string, bool) {
	if v, found := c.transient[node][name]; found {
		return v, true
	}
	v, found := c.nodeAttributes[node][name]
	return v, found
}

// PermanentAttributes returns the sorted names of a node's permanent attributes.
func (c CIB) PermanentAttributes(node string) []string {
	return slices.Sorted(maps.Keys(c.nodeAttributes[node]))
}

// UsesAttribute reports whether a rule, a colocation or a fencing level refers to a node attribute.
func (c CIB) UsesAttribute(name string) bool {
	return c.root != nil && slices.ContainsFunc(c.root.FindElements("./configuration//*"), func(e *etree.Element) bool {
		return slices.Contains([]string{attr(e, "attribute"), attr(e, "score-attribute"), attr(e, "node-attribute"),
			attr(e, "target-attribute")}, name)
	})
}

// Score returns a node's promotion score; ok is false if it has none.
func (c CIB) Score(node, resource string) (score int, ok bool) {
	text, found := c.Attribute(node, ScoreAttribute(resource))
	if !found {
		return 0, false
	}
	score, err := parseScore(text)
	return score, err == nil
}

// Status returns the problem that the agent reports for a node's instance, or "" if there is none.
func (c CIB) Status(node, resource string) string {
	text, _ := c.Attribute(node, StatusAttribute(resource))
	return text
}

// FailCount returns the sum of a resource's fail counts on a node over all operations, at most Infinity.
func (c CIB) FailCount(node, resource string) (sum int) {
	for name, value := range c.transient[node] {
		rest, found := strings.CutPrefix(name, "fail-count-")
		name, _, operation := strings.Cut(rest, "#")
		if !found || !operation || primitiveName(name) != resource {
			continue
		}
		if n, err := parseScore(value); err == nil {
			sum = min(sum+n, Infinity)
		}
	}
	return sum
}

// MigrationThreshold returns after how many failures on a node Pacemaker moves the resource away, or 0 for never.
func (c CIB) MigrationThreshold(r Resource) int {
	n, _ := parseScore(cmp.Or(r.Meta["migration-threshold"], c.defaults["migration-threshold"]))
	return max(n, 0)
}

// Record returns the text of a resource's record for election.ParseRecord, or "" if there is none.
func (c CIB) Record(resource string) string { return c.Properties[PropertyName(resource)] }

// NodeOfID returns the name of the node with that id, or "" if there is none.
func (c CIB) NodeOfID(id string) string { return c.nodeIDs[id] }

// fencingNames are the names of the property that enables fencing. The newest comes first, and takes precedence
// (cluster_options in Pacemaker's options.c).
var fencingNames = []string{"fencing-enabled", "stonith-enabled", "stonith_enabled"}

// Fencing reports whether fencing is enabled, which is the default.
func (c CIB) Fencing() bool {
	value, found := c.Properties[c.FencingProperty()]
	return !found || ocf.IsTrue(value)
}

// FencingProperty returns the name under which fencing is configured. If it is not, it returns the name that every
// Pacemaker release knows.
func (c CIB) FencingProperty() string {
	for _, name := range fencingNames {
		if _, found := c.Properties[name]; found {
			return name
		}
	}
	return "stonith-enabled"
}

// WatchdogFencing reports whether nodes fence themselves by their watchdogs, without a fence resource, as with diskless
// SBD. A negative timeout counts too: it lets Pacemaker choose how long the other nodes wait.
func (c CIB) WatchdogFencing() bool {
	_, wait := c.WatchdogWait()
	return wait != 0 && c.HasWatchdog()
}

// WatchdogWait returns that timeout, or 0, and the name of its property.
func (c CIB) WatchdogWait() (property string, wait time.Duration) {
	property = "fencing-watchdog-timeout"
	if _, set := c.Properties[property]; !set {
		property = "stonith-watchdog-timeout"
	}
	text, negative := strings.CutPrefix(strings.TrimSpace(c.Properties[property]), "-")
	if wait, _ = Duration(text); negative {
		wait = -wait
	}
	return property, wait
}

// HasWatchdog reports whether sbd runs on the DC, which sets this property.
func (c CIB) HasWatchdog() bool { return ocf.IsTrue(c.Properties["have-watchdog"]) }

// Last returns the newest action of that name on a node; ok is false if the history has none. Pacemaker keeps the last
// action of each kind, and forgets a promote when a demote, stop or start follows.
func (c CIB) Last(resource, node, task string) (last Operation, ok bool) {
	for _, op := range c.history {
		if op.Resource == resource && op.Node == node && op.Task == task && !op.At.Before(last.At) {
			last, ok = op, true
		}
	}
	return last, ok
}

// UnderWay reports whether an action of that name is pending on a node.
func (c CIB) UnderWay(resource, node, task string) bool {
	return slices.ContainsFunc(c.history, func(op Operation) bool {
		return op.Pending && op.Resource == resource && op.Node == node && op.Task == task
	})
}

// HasHistory reports whether the operation history has any action of a resource on a node, including a probe. After a
// cleanup it has none until Pacemaker has probed again.
func (c CIB) HasHistory(resource, node string) bool {
	return slices.ContainsFunc(c.history, func(op Operation) bool { return op.Resource == resource && op.Node == node })
}

// Resource looks up a resource by the name of its primitive or its clone.
func (c CIB) Resource(name string) (Resource, bool) {
	n := slices.IndexFunc(c.Resources, func(r Resource) bool { return r.Name == name || r.Clone == name })
	if n < 0 {
		return Resource{}, false
	}
	return c.Resources[n], true
}
