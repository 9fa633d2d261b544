package setup

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// agentDir is where Pacemaker looks for the agents of the provider heartbeat.
const agentDir = "/usr/lib/ocf/resource.d/heartbeat/"

const checkCluster = "cluster"

// IsAboutOthers reports whether a finding of a plan concerns Pacemaker or the primary, and so may end without a change
// on this node.
func IsAboutOthers(f diagnosis.Finding) bool {
	return f.Check == checkCluster || f.Check == checkPrimary
}

// LookAtCluster asks Pacemaker, and checks that it could start a resource on this node.
func (p *Planner) LookAtCluster(ctx context.Context) (err error) {
	const check = checkCluster
	if p.CIB, err = p.Cluster.CIB(ctx); err == nil {
		p.State, err = p.Cluster.State(ctx)
	}
	if err == nil {
		p.Node, err = p.Cluster.NodeName(ctx)
	}
	if err != nil {
		p.Checks.Fail(check, "", "Pacemaker does not answer on this node: "+console.FirstLine(err), "a running cluster",
			"pcs cluster start --all --wait; to create a cluster: "+createCluster)
		return nil
	}
	if p.CIB.Properties["cluster-name"] == "debian" && slices.Equal(p.CIB.NodeNames, []string{"node1"}) {
		p.Checks.Fail(check, "", "this node runs the example cluster of Debian's packages", "a node of your cluster",
			"to create a cluster: "+createCluster+"; to add this node to one: docs/nodes.md#add-a-node")
		return nil
	}
	node, _ := p.State.Node(p.Node)
	switch {
	case !node.Online || node.Pending || p.State.DC == "":
		p.RefuseForNow(check, p.Node+" is not online yet", "an online node", "wait until pcs status shows it online")
	case !p.State.Quorum:
		p.Checks.Fail(check, "", "this partition has no quorum", "most nodes online", "pcs cluster start --all --wait")
	case p.State.Maintenance || node.Maintenance:
		p.Checks.Fail(check, "", "maintenance mode is on, in which Pacemaker starts nothing", "off",
			"pcs property set maintenance-mode=false; pcs node unmaintenance "+shell.Word(p.Node))
	case node.Standby:
		p.Checks.Fail(check, "", p.Node+" is in standby mode, in which it runs nothing", "off",
			"pcs node unstandby "+shell.Word(p.Node))
	default:
		p.Checks.Pass(check, "", "nodes "+strings.Join(p.CIB.NodeNames, ", ")+", with quorum")
	}
	if p.CIB.HasWatchdog() {
		p.sbd, _ = crm.ReadSBD(p.Root) // pgsqlms check reports the error
	}
	p.checkNames()
	p.checkAgent(crm.AgentType, "install the package pgsqlms")
	if !p.IgnoresFencing {
		p.checkFencing()
	}
	return nil
}

// IsName reports whether a name can be part of a CIB id, a file name and a connection string without quoting.
func IsName(name string) bool {
	const longest = 63 // of an application_name
	return name != "" && len(name) <= longest && !strings.ContainsFunc(name, func(r rune) bool {
		return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-", r)
	})
}

func (p *Planner) checkNames() {
	for _, node := range p.CIB.NodeNames {
		if !IsName(node) {
			p.Checks.Fail("names", "", fmt.Sprintf("a node is called %q", node),
				"at most 63 letters, digits, dots, hyphens and underscores",
				"give the node another name in the nodelist of corosync.conf")
		}
	}
}

func (p *Planner) checkAgent(name, todo string) {
	if err := datadir.CheckExecutable(p.Root + agentDir + name); err != nil {
		p.Checks.Fail("agents", "", agentDir+name+" cannot be run", "the resource agent ocf:heartbeat:"+name, todo)
	}
}

// checkFencing adds the findings of `pgsqlms check` about fencing. While fencing is on, they do not stop an adopt or
// its rebuilds: the cluster has run that way, and its old data may be overwritten already.
func (p *Planner) checkFencing() {
	restores := p.Adopts ||
		slices.ContainsFunc(p.CIB.Resources, func(r crm.Resource) bool { return p.CIB.HasOldData(r.Clone, p.Node) })
	found := diagnosis.Fencing(survey.Survey{
		CIB: p.CIB, State: p.State, Qdevice: maybe.Of(crm.HasQdevice(p.Root + crm.CorosyncFile)),
		WatchdogWait: crm.AdvisedWatchdogWait(p.Root),
	})
	for _, c := range found {
		if c.Level == diagnosis.LevelUnknown {
			c.Level = diagnosis.LevelError
		}
		if c.Level == diagnosis.LevelError && restores && p.State.Fencing {
			c.Level = diagnosis.LevelWarning
		}
		p.Checks = append(p.Checks, c.Finding)
	}
	if len(found) == 0 {
		p.Checks.Pass("fencing", "", "on, with a way to fence each node")
	}
}

// FindResource looks for the resource of that name, or for the only one. It reports whether the cluster has it.
func (p *Planner) FindResource(name string) (found bool) {
	switch all := p.CIB.Resources; {
	case name != "":
		p.Primitive, found = p.CIB.Resource(name)
	case len(all) == 1:
		p.Primitive, found = all[0], true
	case len(all) > 1:
		var names []string
		for _, r := range all {
			names = append(names, r.Name)
		}
		p.Checks.Fail("resource", "", "the cluster has the resources "+strings.Join(names, ", "),
			"one of them to be named", "add --resource NAME")
	}
	if found {
		p.Primitive = p.CIB.On(p.Node, p.Primitive)
		p.Resource = p.Primitive.Name
	}
	return found
}

// IsAdmitted reports whether Pacemaker may start the resource on this node, as far as init and join decide that.
func (p *Planner) IsAdmitted() bool {
	return !p.CIB.AwaitsJoin(p.Primitive, p.Node) && !p.CIB.HasJoinBan(p.Primitive.Clone, p.Node)
}

func (p *joinPlanner) isActive() bool { return RunsOn(p.State, p.Resource, p.Node) }

// RunsOn reports whether Pacemaker runs a resource on a node, or is acting on it.
func RunsOn(s crm.State, resource, node string) bool {
	i, found := s.On(resource, node)
	return found && (i.Role != crm.RoleStopped || i.UnderWay())
}

// Primary returns the node of the only primary, or "" if there is none or more than one.
func (p *Planner) Primary() string {
	if nodes := p.State.Promoted(p.Resource); len(nodes) == 1 {
		return nodes[0]
	}
	return ""
}

// others returns the names of the other nodes.
func (p *Planner) others() []string {
	return slices.DeleteFunc(slices.Clone(p.CIB.NodeNames), func(node string) bool { return node == p.Node })
}

const createCluster = "pgsqlms init --nodes with the names of all nodes, on the first node"
