package pacemaker

import (
	"cmp"
	"fmt"
	"html"
	"maps"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// state returns what crm_mon shows on this node.
func (d *daemons) state() crm.State {
	s := d.cluster.config.StateOf(d.input())
	if d.cluster.StartsSlowResource() && s.DC == d.cluster.DC().Name {
		s.Instances = append(s.Instances, crm.Instance{Resource: "slow", Role: crm.RoleStopped, Pending: crm.Starting})
	}
	s.Fencings = slices.Clone(d.fencings)
	slices.Reverse(s.Fencings)
	return s
}

// StateOf returns what crm_mon shows of a CIB.
func (c *Config) StateOf(in scheduler.Input) crm.State {
	s := crm.State{
		DC: in.DC, Quorum: in.Quorum && in.DC != "", Fencing: true, Maintenance: in.Maintenance, Asked: in.Now,
	}
	if in.DC != "" {
		s.Version = "2.1.5"
	}
	nodes := scheduler.Status(&in)
	slices.SortFunc(nodes, func(a, b *scheduler.NodeStatus) int { return cmp.Compare(a.Name, b.Name) })
	for _, n := range nodes {
		s.Nodes = append(s.Nodes, crm.Node{
			Name: n.Name, Online: n.Online, Standby: n.Standby || n.Pending, Pending: n.Pending, Unclean: n.Unclean,
			Shutdown: n.Shutdown,
		})
		s.Instances = append(s.Instances, c.instance(n, scheduler.Database, !in.Maintenance))
		if address := c.instance(n, scheduler.Address, !in.Maintenance); address.Node != "" || address.Pending != "" {
			s.Instances = append(s.Instances, address)
		}
		for _, op := range n.Resources[scheduler.Database].Failures {
			s.Failures = append(s.Failures, crm.Failure{
				Operation: fmt.Sprintf("%s_%s_%d", c.Resource, op.Task, op.Interval.Milliseconds()), Node: n.Name,
				Task: string(op.Task), Code: int(op.Code), Text: op.Code.String(),
				Reason: op.Reason[:min(len(op.Reason), maxExitReason)], At: op.At,
			})
		}
		if c.MigrationThreshold > 0 {
			s.Counts = append(s.Counts, crm.FailureMargin{
				Resource: c.Resource, Node: n.Name, Left: c.MigrationThreshold - n.FailCount,
			})
		}
	}
	// crm_mon leaves out an unmanaged resource that runs only on nodes which are offline (pcmk__rsc_filtered_by_node).
	runsOnline := func(n *scheduler.NodeStatus) bool { return n.Online && n.Resources[scheduler.Database].Active() }
	if in.Maintenance && !slices.ContainsFunc(nodes, runsOnline) {
		s.Instances = slices.DeleteFunc(s.Instances, func(i crm.Instance) bool { return i.Clone != "" && i.Node != "" })
	}
	s.Bans = c.bans(&in)
	return s
}

// maxExitReason is as much of an exit reason as Pacemaker keeps.
const maxExitReason = 128

var pendingNames = map[scheduler.Task]string{
	scheduler.Start: crm.Starting, scheduler.Stop: crm.Stopping, scheduler.Promote: crm.Promoting,
	scheduler.Demote: crm.Demoting, scheduler.Monitor: "Monitoring",
}

// instance returns a resource on a node as crm.ParseState reads it: while an action is under way, with the role before
// that.
func (c *Config) instance(n *scheduler.NodeStatus, r scheduler.Resource, managed bool) crm.Instance {
	condition := &n.Resources[r]
	i := crm.Instance{
		Resource: c.Resource, Clone: c.Clone, Agent: "ocf:heartbeat:" + crm.AgentType, Role: crm.RoleStopped,
		Managed: managed, Failed: condition.Failed, Pending: pendingNames[condition.Pending],
	}
	running := crm.RoleUnpromoted
	if r == scheduler.Address {
		i.Resource, i.Clone, i.Agent, running = addressName, "", "ocf:heartbeat:IPaddr2", crm.RoleStarted
	}
	if condition.Active() {
		i.Node, i.Role = n.Name, running
	}
	switch {
	case i.Pending == crm.Starting:
		i.Role = crm.RoleStopped
	case i.Pending == crm.Stopping || i.Pending == crm.Promoting:
		i.Role = running
	case i.Pending == crm.Demoting || condition.Role == scheduler.Promoted:
		i.Role = crm.RolePromoted
	}
	return i
}

// bans returns the negative constraints that are in effect. One with a rule has the rule's ID.
func (c *Config) bans(in *scheduler.Input) (bans []crm.Ban) {
	for _, l := range in.Locations {
		if l.Score >= 0 || !l.InEffect(in.Now) {
			continue
		}
		ban := crm.Ban{ID: l.ID, Resource: c.Clone, Node: l.Node, Score: l.Score, Promoted: l.Promoted}
		if !l.Until.IsZero() {
			ban.ID += "-rule"
		}
		bans = append(bans, ban)
	}
	return bans
}

// parsedAttributes is a CIB with only the nodes' attributes, and what it was made from.
type parsedAttributes struct {
	from      []map[string]string
	permanent []permanentAttribute
	voters    string
	cib       crm.CIB
}

// attributesAsCIB goes through XML, since only a parsed CIB has attributes. It keeps the result until one of them
// changes.
func (d *daemons) attributesAsCIB() (crm.CIB, error) {
	same := func(attributes map[string]string, n nodeState) bool { return maps.Equal(attributes, n.attributes) }
	voters := d.voterConstraints()
	if slices.EqualFunc(d.parsed.from, d.cib.nodes, same) && slices.Equal(d.parsed.permanent, d.cib.attributes) &&
		d.parsed.voters == voters {
		return d.parsed.cib, nil
	}
	var from []map[string]string
	var nodes, status strings.Builder
	for i, n := range d.cluster.nodes {
		fmt.Fprintf(&nodes, `<node uname=%q><instance_attributes>`, n.Name)
		for _, a := range d.cib.attributes {
			if a.node == n.Name {
				fmt.Fprintf(&nodes, `<nvpair name=%q value="%s"/>`, a.name, html.EscapeString(a.value))
			}
		}
		nodes.WriteString(`</instance_attributes></node>`)
		from = append(from, maps.Clone(d.cib.nodes[i].attributes))
		fmt.Fprintf(&status, `<node_state uname=%q><transient_attributes><instance_attributes>`, n.Name)
		for name, text := range from[i] {
			fmt.Fprintf(&status, `<nvpair name=%q value="%s"/>`, name, html.EscapeString(text))
		}
		status.WriteString(`</instance_attributes></transient_attributes></node_state>`)
	}
	parsed, err := crm.ParseCIB("<cib><configuration><nodes>" + nodes.String() + "</nodes>" + voters +
		"</configuration><status>" +
		status.String() + "</status></cib>")
	if err == nil {
		d.parsed = parsedAttributes{from, d.cib.attributes, voters, parsed}
	}
	return parsed, err
}

// queryCIB returns this node's copy, without the history.
func (d *daemons) queryCIB() (crm.CIB, error) {
	c := &d.cluster.config
	parsed, err := d.attributesAsCIB()
	if err != nil {
		return parsed, err
	}
	parsed.Quorum, parsed.NodeNames = d.cib.quorum, d.cluster.names()
	parsed.Properties = map[string]string{crm.NoQuorumProperty: c.NoQuorumPolicy}
	maps.Copy(parsed.Properties, d.cib.properties)
	if d.cib.record != "" {
		parsed.Properties[crm.PropertyName(c.Resource)] = d.cib.record
	}
	parsed.Resources = []crm.Resource{{
		Name: c.Resource, Clone: c.Clone, Params: maps.Clone(c.Params), Meta: map[string]string{
			"promotable": "true", "notify": "true",
		},
		Ops: []crm.Op{
			monitorOp(crm.RolePromoted, c.PromotedInterval), monitorOp(crm.RoleUnpromoted, c.UnpromotedInterval),
		},
	}}
	parsed.Colocations = []crm.Colocation{{Resource: addressName, With: c.Clone, WithRole: crm.RolePromoted,
		Score: crm.Infinity}}
	parsed.Locations = slices.Clip(parsed.Locations)
	for _, l := range d.cib.locations {
		if l.Unprobed {
			continue
		}
		location := crm.Location{
			ID: l.ID, Resource: c.Clone, Node: l.Node, Score: l.Score, Rule: !l.Until.IsZero(), Until: l.Until,
		}
		if l.Promoted {
			location.Role = crm.RolePromoted
		}
		parsed.Locations = append(parsed.Locations, location)
	}
	return parsed, nil
}

func monitorOp(role crm.Role, interval time.Duration) crm.Op {
	return crm.Op{Name: string(scheduler.Monitor), Interval: milliseconds(interval) + "ms", Role: role}
}
