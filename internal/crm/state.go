package crm

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/beevik/etree"

	"pgsqlms/internal/ocf"
)

// State is the cluster status that crm_mon reports.
type State struct {
	DC          string // the DC's name; empty while there is none
	Version     string // Pacemaker's version on the DC; empty if not reported
	Quorum      bool
	Fencing     bool // the property fencing-enabled, or stonith-enabled
	Maintenance bool // the property maintenance-mode
	LastChange  time.Time
	Asked       time.Time // when it was queried, by this node's clock; zero if it was only parsed
	Nodes       []Node
	Instances   []Instance
	Failures    []Failure
	Counts      []FailureMargin
	Fencings    []Fencing
	Bans        []Ban // the location constraints with a negative score that are in effect
}

// Node is one machine of the cluster.
type Node struct {
	Name        string
	Online      bool
	Standby     bool // in standby mode; Pacemaker also says so of a pending node
	Maintenance bool // in maintenance mode
	Pending     bool // a Corosync member on which Pacemaker has not joined yet, or has left
	Unclean     bool // lost, and not fenced yet
	Shutdown    bool // shutting down
	Remote      bool // a Pacemaker Remote node; instances are started there as on any other

	StandbyOnFail bool // a failure with on-fail=standby has put it into standby mode
}

// Instance is one instance of a clone, or a plain resource.
type Instance struct {
	Resource string // the primitive's name, without :N
	Clone    string // empty for a plain resource
	Agent    string // as in ocf:heartbeat:pgsqlms
	Node     string // empty if it runs nowhere
	Role     Role   // while an action is pending, the role from before it
	Managed  bool   // false if Pacemaker leaves it alone
	Disabled bool   // its target role is Stopped
	Failed   bool
	Blocked  bool   // Pacemaker can do nothing more for it
	Pending  string // the pending action, as in Promoting; usually empty
}

// UnderWay reports whether an action other than a monitor is pending on the instance.
func (i Instance) UnderWay() bool { return i.Pending != "" && i.Pending != "Monitoring" }

// UnderWay returns the instances of a resource that have a pending action, or those of all resources if the name is
// empty.
func (s State) UnderWay(resource string) (busy []Instance) {
	for _, i := range s.Instances {
		if i.UnderWay() && (resource == "" || i.Resource == resource) {
			busy = append(busy, i)
		}
	}
	return busy
}

// Without returns the state as if these resources did not exist.
func (s State) Without(resources []string) State {
	s.Instances = slices.DeleteFunc(slices.Clone(s.Instances), func(i Instance) bool {
		return slices.Contains(resources, i.Resource)
	})
	s.Failures = slices.DeleteFunc(slices.Clone(s.Failures), func(f Failure) bool {
		return slices.Contains(resources, f.Resource())
	})
	return s
}

// Actions describes the pending action of each instance.
func Actions(busy []Instance) (names []string) {
	for _, i := range busy {
		names = append(names, i.Resource+" on "+i.Node+": "+i.Pending)
	}
	return names
}

// The roles that crm_mon shows while an action is pending (native_pending_state). Its attribute "pending" covers only
// monitors.
const (
	Starting  = "Starting"
	Stopping  = "Stopping"
	Promoting = "Promoting"
	Demoting  = "Demoting"
	Migrating = "Migrating"
)

// splitPending splits a transitional role into the pending action and the role that the instance has meanwhile.
func (i *Instance) splitPending(promotable bool) {
	running := RoleStarted
	if promotable {
		running = RoleUnpromoted
	}
	settled := map[Role]Role{
		Starting: RoleStopped, Stopping: running, Promoting: RoleUnpromoted, Demoting: RolePromoted, Migrating: running,
	}
	if before, underWay := settled[i.Role]; underWay {
		i.Role, i.Pending = before, string(i.Role)
	}
}

// Role is an instance's role according to Pacemaker, with the names in use since 2.1.
type Role string

// The roles of instances.
const (
	RolePromoted   Role = "Promoted"
	RoleUnpromoted Role = "Unpromoted"
	RoleStarted    Role = "Started"
	RoleStopped    Role = "Stopped"
)

func roleOf(s string) Role {
	switch strings.ToLower(s) {
	case "master", "promoted":
		return RolePromoted
	case "slave", "unpromoted":
		return RoleUnpromoted
	case "started":
		return RoleStarted
	case "stopped":
		return RoleStopped
	}
	return Role(s)
}

// Failure is a failed action that Pacemaker remembers.
type Failure struct {
	Operation string // as in pgsqld_monitor_15000
	Node      string
	Task      string // as in monitor
	Code      int    // the action's exit code
	Text      string // the meaning of the exit code, as in "not running"
	Reason    string // the exit reason, at most 128 characters of it; may be empty
	At        time.Time
}

// Resource returns the name of the resource whose action failed.
func (f Failure) Resource() string {
	name, _, _ := strings.Cut(f.Operation, "_"+f.Task+"_")
	if base, _, found := strings.Cut(name, ":"); found {
		return base
	}
	return name
}

// Fencing is one entry of Pacemaker's fencing history.
type Fencing struct {
	Action    string // as in reboot
	Target    string
	By        string // the node that asked for it
	Client    string // the program that asked for it
	Delegate  string // the node that has run the device; By if none was run, as for a watchdog
	Status    string // success, failed, or pending
	Reason    string
	Completed time.Time // zero while it is pending
}

// IsPending reports whether the fencing has not ended yet.
func (f Fencing) IsPending() bool { return f.Status == "pending" }

// Ban is a location constraint that keeps a resource off a node, as Pacemaker has evaluated it, including rules,
// patterns and resource sets.
type Ban struct {
	ID       string
	Resource string
	Node     string
	Score    int  // below 0; -Infinity and less for never
	Promoted bool // it applies only to the promoted role
}

// State runs crm_mon. If the cluster does not run on this node, it returns a *ToolError, usually with the code 102.
func (c *Cluster) State(ctx context.Context) (State, error) {
	asked := time.Now()
	result, err := c.result(ctx, "crm_mon", "--output-as=xml")
	if err != nil {
		return State{}, err
	}
	if result.Code != 0 {
		text := lastLine(result.Stderr)
		if text == "" {
			text = errorMessageOf(result.Stdout)
		}
		return State{}, &ToolError{Tool: "crm_mon", Code: result.Code, Text: text}
	}
	s, err := ParseState(result.Stdout)
	s.Asked = asked
	return c.withoutRemovedNodes(ctx, s), err
}

// errorMessageOf returns the error message in crm_mon's XML output.
func errorMessageOf(text string) string {
	root, err := rootOf(text, "pacemaker-result")
	if err != nil {
		return ""
	}
	if all := root.FindElements("./status/errors/error"); len(all) > 0 {
		return strings.TrimSpace(all[len(all)-1].Text()) // the last one sums up
	}
	if e := root.FindElement("./status"); e != nil {
		return attr(e, "message")
	}
	return ""
}

// ParseState parses the XML of crm_mon from Pacemaker 2.0.3 or later. Missing parts are left zero; any other kind of
// text is an error.
func ParseState(text string) (State, error) {
	root, err := rootOf(text, "pacemaker-result")
	if err != nil {
		return State{}, fmt.Errorf("crm_mon: %w", err)
	}
	var s State
	s.readSummary(root)
	for _, e := range root.FindElements("./nodes/node") {
		s.Nodes = append(s.Nodes, readNode(e))
	}
	s.readInstances(root)
	for _, e := range root.FindElements("./failures/failure") {
		s.Failures = append(s.Failures, readFailure(e))
	}
	s.readCounts(root)
	for _, e := range root.FindElements("./fence_history/fence_event") {
		if attr(e, "action") == "on" { // unfencing: it lets a node use shared storage
			continue
		}
		s.Fencings = append(s.Fencings, Fencing{
			Action: attr(e, "action"), Target: attr(e, "target"), By: attr(e, "origin"), Status: attr(e, "status"),
			Client: attr(e, "client"), Delegate: attr(e, "delegate"),
			Reason: unescapeAgain(attr(e, "exit-reason")), Completed: parseTime(attr(e, "completed")),
		})
	}
	for _, e := range root.FindElements("./bans/ban") {
		s.Bans = append(s.Bans, readBan(e))
	}
	return s, nil
}

func readBan(e *etree.Element) Ban {
	b := Ban{
		ID: attr(e, "id"), Resource: attr(e, "resource"), Node: attr(e, "node"),
		Promoted: ocf.IsTrue(attr(e, "promoted-only")) || ocf.IsTrue(attr(e, "master_only")),
	}
	var err error
	if b.Score, err = parseScore(attr(e, "weight")); err != nil {
		b.Score = -Infinity // anything listed is a ban, so assume the strongest
	}
	return b
}

func (s *State) readSummary(root *etree.Element) {
	if dc := root.FindElement("./summary/current_dc"); dc != nil && ocf.IsTrue(attr(dc, "present")) {
		s.DC, s.Version = attr(dc, "name"), attr(dc, "version")
		s.Quorum = ocf.IsTrue(attr(dc, "with_quorum"))
	}
	if options := root.FindElement("./summary/cluster_options"); options != nil {
		// renamed in 3.0.2
		s.Fencing = ocf.IsTrue(cmp.Or(attr(options, "fencing-enabled"), attr(options, "stonith-enabled")))
		s.Maintenance = ocf.IsTrue(attr(options, "maintenance-mode"))
	}
	if change := root.FindElement("./summary/last_change"); change != nil {
		s.LastChange = parseTime(attr(change, "time"))
	}
}

func readNode(e *etree.Element) Node {
	return Node{
		Name: attr(e, "name"), Online: ocf.IsTrue(attr(e, "online")),
		Standby:     ocf.IsTrue(attr(e, "standby")) || ocf.IsTrue(attr(e, "standby_onfail")),
		Maintenance: ocf.IsTrue(attr(e, "maintenance")), Pending: ocf.IsTrue(attr(e, "pending")),
		Unclean: ocf.IsTrue(attr(e, "unclean")), Shutdown: ocf.IsTrue(attr(e, "shutdown")),
		Remote: attr(e, "type") == "remote", StandbyOnFail: ocf.IsTrue(attr(e, "standby_onfail")),
	}
}

// readInstances reads all resources, whether alone, in clones or in groups.
func (s *State) readInstances(root *etree.Element) {
	for _, e := range root.FindElements("./resources//resource") {
		i := Instance{
			Agent: attr(e, "resource_agent"), Role: roleOf(attr(e, "role")), Managed: ocf.IsTrue(attr(e, "managed")),
			Failed: ocf.IsTrue(attr(e, "failed")), Blocked: ocf.IsTrue(attr(e, "blocked")), Pending: attr(e, "pending"),
			Disabled: strings.EqualFold(attr(e, "target_role"), string(RoleStopped)),
		}
		i.Resource, _, _ = strings.Cut(attr(e, "id"), ":")
		promotable := false
		for up := e.Parent(); up != nil && up.Tag != "resources"; up = up.Parent() {
			if up.Tag == "clone" {
				i.Clone, promotable = attr(up, "id"), ocf.IsTrue(attr(up, "multi_state"))
			}
		}
		i.splitPending(promotable)
		// A pending promotion replaces the start in the instance's history. crm_mon then shows a failure again which
		// that start had ended (update_resource_state in unpack.c). Pacemaker promotes no instance that has really
		// failed.
		i.Failed = i.Failed && i.Pending != Promoting
		on := e.SelectElements("node")
		if len(on) == 0 {
			s.Instances = append(s.Instances, i)
		}
		for _, node := range on {
			i.Node = attr(node, "name")
			s.Instances = append(s.Instances, i)
		}
	}
}

func readFailure(e *etree.Element) Failure {
	return Failure{
		Operation: attr(e, "op_key"), Node: attr(e, "node"), Task: attr(e, "task"), Code: number(attr(e, "exitcode")),
		Text: unescapeAgain(attr(e, "exitstatus")), Reason: unescapeAgain(attr(e, "exitreason")),
		At: parseTime(attr(e, "last-rc-change")),
	}
}

// Node looks up a node by name.
func (s State) Node(name string) (Node, bool) {
	n := slices.IndexFunc(s.Nodes, func(n Node) bool { return n.Name == name })
	if n < 0 {
		return Node{}, false
	}
	return s.Nodes[n], true
}

// Members returns the number of cluster nodes, online or not, without remote nodes.
func (s State) Members() (n int) {
	for _, node := range s.Nodes {
		if !node.Remote {
			n++
		}
	}
	return n
}

// IsMinority reports whether fewer than half of the cluster nodes are online.
func (s State) IsMinority() bool {
	online := slices.DeleteFunc(slices.Clone(s.Nodes), func(n Node) bool { return !n.Online || n.Remote })
	return 2*len(online) < s.Members()
}

// On returns the instance of a resource on a node.
func (s State) On(resource, node string) (Instance, bool) {
	n := slices.IndexFunc(s.Instances, func(i Instance) bool { return i.Resource == resource && i.Node == node })
	if n < 0 {
		return Instance{}, false
	}
	return s.Instances[n], true
}

// Promoted returns the nodes on which Pacemaker considers a resource promoted. That includes one whose promotion
// failed, until it is demoted; see Primaries.
func (s State) Promoted(resource string) (nodes []string) {
	return s.where(resource, func(i Instance) bool { return i.Role == RolePromoted })
}

// Promoted runs crm_mon and returns State.Promoted.
func (c *Cluster) Promoted(ctx context.Context, resource string) ([]string, error) {
	s, err := c.State(ctx)
	return s.Promoted(resource), err
}

// Primaries returns those of Promoted whose last operation, which may be the promotion itself, did not fail.
func (s State) Primaries(resource string) (nodes []string) {
	return s.where(resource, func(i Instance) bool { return i.Role == RolePromoted && !i.Failed })
}

// NotStopped returns the nodes on which a resource runs, or is being started or stopped.
func (s State) NotStopped(resource string) (nodes []string) {
	for _, n := range s.Nodes {
		if !s.IsStopped(resource, n.Name) {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes
}

// Settled reports whether this partition has quorum and every lost node has been fenced.
func (s State) Settled() bool {
	return s.Quorum && !slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.Unclean })
}

// IsKnown reports whether Pacemaker knows what runs on the node: it is neither unclean nor pending.
func (n Node) IsKnown() bool { return !n.Unclean && !n.Pending }

// HasLeft reports whether Pacemaker does not run on a node, and takes a resource for stopped there. Corosync may still
// run, as after "systemctl stop pacemaker": the node is then shown as online and pending.
func (s State) HasLeft(resource, node string) bool {
	n, found := s.Node(node)
	return found && (!n.Online || n.Pending) && !n.Unclean && s.IsStopped(resource, node)
}

// IsStopped reports whether a resource neither runs on a node nor is being started or stopped there.
func (s State) IsStopped(resource, node string) bool {
	i, runs := s.On(resource, node)
	return !runs || i.Role == RoleStopped && !i.UnderWay()
}

func (s State) where(resource string, is func(Instance) bool) (nodes []string) {
	for _, i := range s.Instances {
		if i.Resource == resource && i.Node != "" && is(i) {
			nodes = append(nodes, i.Node)
		}
	}
	return nodes
}
