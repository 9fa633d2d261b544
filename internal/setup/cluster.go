package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/command"
	"pgsqlms/internal/console"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/probe"
	"pgsqlms/internal/setup/plan"
	"pgsqlms/internal/shell"
	"pgsqlms/internal/survey"
	"pgsqlms/metadata"
)

// agentDir is where Pacemaker looks for the agents of the provider heartbeat.
const agentDir = "/usr/lib/ocf/resource.d/heartbeat/"

const checkCluster = "cluster"

// IsAboutOthers reports whether a finding of a plan concerns Pacemaker or the primary, and so may end without a change on this node.
func IsAboutOthers(f diagnosis.Finding) bool {
	return f.Check == checkCluster || f.Check == checkPrimary
}

// lookAtCluster asks Pacemaker, and checks that it could start a resource on this node.
func (p *planner) lookAtCluster(ctx context.Context) (err error) {
	const check = checkCluster
	if p.cib, err = p.Cluster.CIB(ctx); err == nil {
		p.state, err = p.Cluster.State(ctx)
	}
	if err == nil {
		p.Node, err = p.Cluster.NodeName(ctx)
	}
	if err != nil {
		p.Checks.Fail(check, "", "Pacemaker does not answer on this node: "+console.FirstLine(err), "a running cluster",
			"pcs cluster start --all --wait; a cluster is created as in "+quickStart)
		return nil
	}
	if p.cib.Properties["cluster-name"] == "debian" && slices.Equal(p.cib.NodeNames, []string{"node1"}) {
		p.Checks.Fail(check, "", "this node runs the example cluster of Debian's packages", "a node of your cluster",
			"create the cluster as in "+quickStart+", or add this node to it as in docs/nodes.md")
		return nil
	}
	node, known := p.state.Node(p.Node)
	switch {
	case !known || !node.Online || p.state.DC == "":
		p.RefuseForNow(check, p.Node+" is not online yet", "an online node", "wait until pcs status shows it online")
	case !p.state.Quorum:
		p.Checks.Fail(check, "", "this partition has no quorum", "most nodes online", "pcs cluster start --all --wait")
	case p.state.Maintenance || node.Maintenance:
		p.Checks.Fail(check, "", "maintenance mode is on, in which Pacemaker starts nothing", "off",
			"pcs property set maintenance-mode=false; pcs node unmaintenance "+shell.Word(p.Node))
	case node.Standby:
		p.Checks.Fail(check, "", p.Node+" is in standby mode, in which it runs nothing", "off",
			"pcs node unstandby "+shell.Word(p.Node))
	default:
		p.Checks.Pass(check, "", "nodes "+strings.Join(p.cib.NodeNames, ", ")+", with quorum")
	}
	p.checkNames()
	p.checkAgent(crm.AgentType, "install the package pgsqlms")
	if !p.ignoresFencing {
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

func (p *planner) checkNames() {
	for _, node := range p.cib.NodeNames {
		if !IsName(node) {
			p.Checks.Fail("names", "", fmt.Sprintf("a node is called %q", node),
				"at most 63 letters, digits, dots, hyphens and underscores",
				"give the node another name in the nodelist of corosync.conf")
		}
	}
}

func (p *planner) checkAgent(name, todo string) {
	if err := datadir.CheckExecutable(p.Root + agentDir + name); err != nil {
		p.Checks.Fail("agents", "", agentDir+name+" cannot be run", "the resource agent ocf:heartbeat:"+name, todo)
	}
}

// checkFencing adds the findings of `pgsqlms check` about fencing. While fencing is on, they do not stop an adopt or its rebuilds:
// the cluster has run that way, and its old data may be overwritten already.
func (p *planner) checkFencing() {
	restores := p.adopts || slices.ContainsFunc(p.cib.Resources, func(r crm.Resource) bool { return p.cib.HasOldData(r.Clone, p.Node) })
	found := diagnosis.Fencing(survey.Survey{
		CIB: p.cib, State: p.state, Qdevice: probe.Of(crm.HasQdevice(p.Root + crm.CorosyncFile)), WatchdogWait: crm.AdvisedWatchdogWait(p.Root),
	})
	for _, c := range found {
		if c.Level == diagnosis.LevelUnknown {
			c.Level = diagnosis.LevelError
		}
		if c.Level == diagnosis.LevelError && restores && p.state.Fencing {
			c.Level = diagnosis.LevelWarning
		}
		p.Checks = append(p.Checks, c.Finding)
	}
	if len(found) == 0 {
		p.Checks.Pass("fencing", "", "on, with a way to fence each node")
	}
}

// findResource looks for the resource of that name, or for the only one. It reports whether the cluster has it.
func (p *planner) findResource(name string) (found bool) {
	switch all := p.cib.Resources; {
	case name != "":
		p.resource, found = p.cib.Resource(name)
	case len(all) == 1:
		p.resource, found = all[0], true
	case len(all) > 1:
		var names []string
		for _, r := range all {
			names = append(names, r.Name)
		}
		p.Checks.Fail("resource", "", "the cluster has the resources "+strings.Join(names, ", "),
			"one of them to be named", "add --resource NAME")
	}
	if found {
		p.resource = p.cib.On(p.Node, p.resource)
		p.Resource = p.resource.Name
	}
	return found
}

// isAdmitted reports whether Pacemaker may start the resource on this node, as far as init and join decide that.
func (p *planner) isAdmitted() bool {
	return !p.cib.AwaitsJoin(p.resource, p.Node) && !p.cib.HasJoinBan(p.resource.Clone, p.Node)
}

func (p *joinPlanner) isActive() bool { return runsOn(p.state, p.Resource, p.Node) }

// runsOn reports whether Pacemaker runs a resource on a node, or is acting on it.
func runsOn(s crm.State, resource, node string) bool {
	i, found := s.On(resource, node)
	return found && (i.Role != crm.RoleStopped || i.UnderWay())
}

// primary returns the node of the only primary, or "" if there is none or more than one.
func (p *planner) primary() string {
	if nodes := p.state.Promoted(p.Resource); len(nodes) == 1 {
		return nodes[0]
	}
	return ""
}

// others returns the names of the other nodes.
func (p *planner) others() []string {
	return slices.DeleteFunc(slices.Clone(p.cib.NodeNames), func(node string) bool { return node == p.Node })
}

// addValidation appends the step that checks the instance, so that a start does not fail for a known reason.
func (p *planner) addValidation(params map[string]string) {
	c := command.Cmd{Path: p.Root + agentDir + crm.AgentType, Args: []string{metadata.ValidateAll}}
	c.Env = []string{"OCF_ROOT=/usr/lib/ocf", "OCF_RESOURCE_INSTANCE=" + p.Resource, "OCF_RESKEY_crm_feature_set=" + p.cib.FeatureSet()}
	for _, parameter := range metadata.Parameters() {
		if value, set := params[parameter.Name]; set {
			c.Env = append(c.Env, "OCF_RESKEY_"+parameter.Name+"="+value)
		}
	}
	p.Add("check that PostgreSQL and the resource agent accept the configuration", plan.ByHand(c), func(ctx context.Context) error {
		out, err := command.Run(ctx, c)
		if err != nil {
			return err
		}
		if out.Code == 0 { // the agent loads neither libraries nor certificates
			return settings.TryStart(ctx, p.db.Config())
		}
		log, reason, _ := strings.Cut(out.Stderr, ocf.ReasonPrefix)
		return errors.New(strings.TrimSpace(cmp.Or(reason, log)))
	})
}

// quickStart is where the package installs the page on setting up a cluster.
const quickStart = "docs/quickstart.md (/usr/share/doc/pgsqlms)"
