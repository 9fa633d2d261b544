package setup

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/hostlist"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/setup/plan"
	"pgsqlms/internal/shell"
)

// Earlier versions of init had the standbys stream through the virtual IP, so commits depended on it. Only a node's own
// agent can change its file. So one run asks all agents for that, also those of nodes that are down.

const (
	restartForHosts = "pgsqlms restart --pending, once pgsqlms status shows that: PostgreSQL 12 takes other hosts in " +
		"primary_conninfo only at a start"
	whyNotByName = `see docs/setup.md#stream-from-the-nodes-names`
)

// streamByName appends the steps after which no standby streams through the virtual IP.
//
// An existing cluster changes only by this request, a second init. It sets a meta attribute, which restarts nothing.
func (p *initPlanner) streamByName(ctx context.Context, followers []string) error {
	own, _ := p.DB.ConfiguredConninfo(ctx) // refresh reports that error
	address, nodes := p.streamingThrough(ctx, own, p.CIB.Addresses(followers))
	if len(nodes) == 0 {
		return nil
	}
	found := "it names the virtual IP on " + strings.Join(nodes, ", ") + ", so commits depend on that address"
	asked, reloads := p.Primitive.Meta[crm.ReplacedHost] == address, p.Layout.Major >= pg.ReloadsConninfoMajor
	switch {
	case asked && !reloads:
		p.Checks.Warn(ConninfoSetting, "", found, "the nodes' names", restartForHosts)
	case asked, slices.Contains(nodes, p.Node) && !slices.Equal(hostlist.In(p.blockConninfo()), []string{address}):
		p.Checks.Warn(ConninfoSetting, "", found, "the nodes' names", whyNotByName)
	case reloads:
		p.addReplacement(address)
		return p.addWaitForNames(ctx, own, address, nodes)
	default:
		p.addReplacement(address)
		p.Next = append(p.Next, restartForHosts)
	}
	return nil
}

func (p *initPlanner) addReplacement(address string) {
	clone := p.Primitive.Clone
	p.Add("have each node's agent replace "+address+" in "+ConninfoSetting+
		" with the other nodes' names; a standby then connects again",
		"crm_resource "+shell.Line(crm.SetMetaArgs(clone, crm.ReplacedHost, address)...),
		func(ctx context.Context) error { return p.Cluster.SetMeta(ctx, clone, crm.ReplacedHost, address) })
}

// addWaitForNames appends the step that waits for those of the nodes that have this node's agent. An older one ignores
// the request.
func (p *initPlanner) addWaitForNames(ctx context.Context, own pg.Conninfo, address string, nodes []string) error {
	versions, err := p.Cluster.PrivateOfAll(ctx, crm.VersionAttribute(p.Resource))
	differs := func(node string) bool { return versions[node] != versions[p.Node] }
	for _, node := range nodes {
		if differs(node) {
			p.Checks.Warn("versions", "",
				node+" has last run another version of pgsqlms, which may keep the virtual IP in "+ConninfoSetting,
				"the same as here",
				"install this version there, unless that is done by now")
		}
	}
	p.Steps = append(p.Steps, plan.Step{
		Text: "wait until the nodes that run have taken that", ByHand: "pgsqlms check", Timeout: StartWait,
		Until: func(ctx context.Context) (missing, fatal error) {
			_, left := p.streamingThrough(ctx, own, []string{address})
			if left = slices.DeleteFunc(left, differs); len(left) > 0 {
				missing = fmt.Errorf("%s still names %s on %s: %s", ConninfoSetting, address, strings.Join(left, ", "),
					whyNotByName)
			}
			return missing, nil
		},
	})
	return err
}

// streamingThrough returns the nodes whose server has one of these addresses as its host, and that address. It leaves
// out a server that does not answer.
func (p *initPlanner) streamingThrough(
	ctx context.Context, own pg.Conninfo, addresses []string,
) (address string, nodes []string) {
	if len(addresses) == 0 {
		return "", nil
	}
	now, _ := p.Cluster.State(ctx) // it only saves the wait for a node that is down
	for _, node := range p.CIB.DatabaseNodes(p.Resource) {
		if len(now.Nodes) > 0 && !RunsOn(now, p.Resource, node) {
			continue
		}
		if host := p.hostOn(ctx, node, own); slices.Contains(addresses, host) {
			address, nodes = host, append(nodes, node)
		}
	}
	return address, nodes
}

// hostOn returns the host in the primary_conninfo of a node's server, without the agent's route; empty if it cannot be
// asked.
func (p *initPlanner) hostOn(ctx context.Context, node string, own pg.Conninfo) string {
	ctx, cancel := context.WithTimeout(ctx, connectWait)
	defer cancel()
	connect := func(ctx context.Context) (*query.Conn, error) {
		return p.DB.ConnectRemote(ctx, p.withStoredPassword(own).At(node))
	}
	if node == p.Node {
		connect = p.DB.Connect
	} else if own.Empty() {
		return ""
	}
	conn, err := connect(ctx)
	if err != nil {
		return ""
	}
	defer conn.Close()
	text, _ := conn.CurrentSetting(ctx, ConninfoSetting)
	c, _ := p.DB.ReadConninfo(ctx, conninfo.WithoutRoute(text))
	return c.Host()
}
