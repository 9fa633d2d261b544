package leave

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/commands/setup"
	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/network"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// planner plans `pgsqlms leave`.
type planner struct {
	setup.Planner

	deletion crm.Deletion
	note     leaveNote
	unit     string // the distribution's service for the instance
	liveCIB  bool   // Pacemaker has answered

	fencingEnds bool // the plan stops the cluster on this node
}

// Plan plans what undoes init and join. While the cluster has the resource, that begins on the primary, which becomes a
// single server under systemd. Afterwards it only cleans up the other nodes. An empty name means that of an unfinished
// run, or the only resource.
func Plan(ctx context.Context, m local.Machine, resource string) (plan.Plan, error) {
	ctx, cancel := context.WithTimeout(ctx, setup.PlanWait)
	defer cancel()
	p := &planner{}
	p.Machine, p.Resource, p.IgnoresFencing = m, resource, true
	var err error
	p.CIB, err = m.Cluster.CIB(ctx)
	if p.liveCIB = err == nil; !p.liveCIB {
		p.CIB, err = crm.CIBOnDisk(m.Root + crm.CIBFile)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // a destroyed cluster leaves no such file
		return p.Result(err)
	}
	if p.Resource = cmp.Or(resource, p.unfinished()); !p.FindResource(p.Resource) {
		return p.Result(p.Run(ctx, p.chooseRemains, p.finishLeaving, p.adviseDestroy))
	}
	err = p.Run(ctx, p.LookAtCluster, p.checkLeaving, p.TakeResourcesInstance, p.CheckPrograms, p.findService,
		p.findAddresses,
		p.takeFromPacemaker, p.startAlone, p.endFencing, p.cleanUp, p.adviseDestroy)
	for _, node := range p.CIB.NodeNames {
		if id := crm.LeaveID(p.Primitive.Clone, node); p.Refused() && p.CIB.HasID(id) {
			p.Checks.Warn("resource", "", "an unfinished run on "+node+
				" keeps PostgreSQL stopped, or the other nodes from being promoted", "that it is finished there",
				"to keep the cluster instead: pcs constraint delete "+shell.Word(id))
		}
	}
	return p.Result(err)
}

// checkLeaving checks that this node has the cluster's data, and that the resource can be deleted on all nodes.
func (p *planner) checkLeaving(context.Context) error {
	if !p.FindResource(p.Resource) { // again, for the parameters on this node
		return fmt.Errorf("the resource %s has just been deleted; to do: run the command again", p.Resource)
	}
	p.deletion = p.CIB.DeletionOf(p.Primitive)
	if away, err := notAllOnline(p.State); err != nil {
		p.Checks.Fail("nodes", "", err.Error(), "all nodes online", "start it; if it is lost for good, run pgsqlms "+
			"remove "+shell.Word(away)+" and the commands that it prints (docs/nodes.md)")
	}
	if slices.ContainsFunc(p.State.Instances,
		func(i crm.Instance) bool { return !i.Managed && slices.Contains(p.deleted(), i.Resource) }) {
		p.Checks.Fail("resource", "",
			"Pacemaker does not manage PostgreSQL or its virtual IP on every node, and so would not stop it",
			"managed resources",
			"pcs status shows which; then pcs resource manage, or pcs node unmaintenance")
	}
	if ids := p.deletion.Obstacles; len(ids) > 0 {
		p.Checks.Fail("resource", "", "other resources are tied to PostgreSQL or its virtual IP by "+
			strings.Join(ids, ", "), "none, since only the primary's pgsqlms-ip or IPaddr2 is kept",
			"provide what the server needs of them without Pacemaker, and delete them or these constraints")
	}
	if err := p.notPrimary(p.State); err != nil && !p.CIB.IsStoppedForLeave(p.Primitive.Clone, p.Node) {
		otherwise := "to keep this server: pgsqlms switchover " + shell.Word(p.Node) +
			"; to take out only this node: pgsqlms remove " + shell.Word(p.Node) + ", on another node"
		if p.Primary() == "" {
			otherwise = "otherwise see docs/leave.md#leave-without-a-primary"
		}
		p.Checks.Fail("primary", "", err.Error(), "the primary with its virtual IP, since this ends the whole cluster",
			"pgsqlms leave, first on the primary, or where it was interrupted; "+otherwise)
	}
	return nil
}

func notAllOnline(s crm.State) (away string, err error) {
	for _, n := range s.Nodes {
		if !n.Remote && (!n.Online || !n.IsKnown()) {
			return n.Name, fmt.Errorf("%s is not online, and would return with a CIB that still has the resource",
				n.Name)
		}
	}
	return "", nil
}

// deleted returns the names of the primitives that are deleted.
func (p *planner) deleted() []string {
	return append([]string{p.Resource}, p.deletion.VirtualIPs...)
}

// notPrimary returns an error unless this node is the only primary, has the virtual IPs, and is not losing either.
func (p *planner) notPrimary(s crm.State) error {
	if promoted := s.Promoted(p.Resource); !slices.Equal(promoted, []string{p.Node}) {
		return fmt.Errorf("%s is not the primary (promoted: %s)", p.Node, console.OrNone(promoted))
	}
	for _, name := range p.deleted() {
		if i, found := s.On(name, p.Node); !found || i.Failed || i.UnderWay() {
			return fmt.Errorf("%s is stopped on %s, has failed, or has a pending action", name, p.Node)
		}
	}
	return nil
}

// findService checks that the distribution has a service that starts the instance as Pacemaker does.
func (p *planner) findService(ctx context.Context) error {
	if !p.ReadPlaces(ctx) {
		return nil
	}
	units := p.BootUnits(ctx, p.Layout)
	if len(units) == 0 || !p.HasSystemd() {
		p.Checks.Fail("service", "", "systemd has none for the instance in "+p.Layout.DataDir,
			"the service of PostgreSQL's package",
			"set Environment=PGDATA= in that service with systemctl edit; on Debian, register the instance with "+
				"pg_createcluster")
		return nil
	}
	p.unit = units[0]
	options, err := setup.WithoutConfigFile(p.Layout.StartOpts)
	isUsual := p.IsDebian() || filepath.Dir(p.Layout.ConfigFile) == filepath.Clean(p.Layout.DataDir)
	if !isUsual || options != "" {
		p.Checks.Fail("service", "",
			p.unit+" would start PostgreSQL without the settings of the parameters start_opts and pgdata",
			"all settings in the service's postgresql.conf",
			"move them there")
	}
	return err
}

func (p *planner) findAddresses(context.Context) error {
	for _, name := range p.deletion.VirtualIPs {
		ip, netmask, nic := p.CIB.VirtualIP(name, p.Node)
		a, err := netip.ParseAddr(ip)
		var found network.Assignment
		if err == nil {
			found, err = network.AssignmentOf(a)
		}
		if configured, _ := netip.ParsePrefix(ip + "/" + netmask); err != nil && configured.IsValid() && nic != "" {
			found, err = network.Assignment{Address: configured, Interface: nic}, nil // an earlier run has stopped it
		}
		if err != nil {
			p.Checks.Fail(setup.AddressCheck, "", console.FirstLine(err), "an address that this server can keep",
				"set nic and a numeric cidr_netmask in its resource, or delete that")
		}
		p.note.Addresses = append(p.note.Addresses, found)
	}
	return nil
}

// takeFromPacemaker appends the steps that stop all instances, and delete the resource.
func (p *planner) takeFromPacemaker(ctx context.Context) (err error) {
	clone, firstDown := p.Primitive.Clone, 0
	id := crm.LeaveID(clone, p.Node)
	if !p.CIB.IsStoppedForLeave(clone, p.Node) {
		err = p.WithConn(ctx, func(conn *query.Conn) error { return p.warnOfOutsiders(ctx, conn) })
		p.Add("check that PostgreSQL would start with its configuration", "pgsqlms check",
			func(ctx context.Context) error { return settings.TryStart(ctx, p.DB.Config()) })
		p.AddCheckpoint()
		firstDown = len(p.Steps)
		p.AddChange("keep the other nodes from being promoted, by the constraint "+id, p.CIB.PinForLeave(clone, p.Node))
		p.Add("check that "+p.Node+" is still the primary", "pgsqlms status", p.confirmPrimary)
		p.AddChange("have that constraint stop PostgreSQL on all nodes", crm.StopForLeave(clone, p.Node))
		p.Downtime = "PostgreSQL is restarted once. Clients are disconnected, and cannot write for about 10 s, plus " +
			"the time that its shutdown takes. The standbys stay stopped, so there is no failover afterwards."
	}
	p.Steps = append(p.Steps, plan.Step{
		Text: "wait until Pacemaker has stopped PostgreSQL everywhere", ByHand: "crm_resource --wait",
		Until: p.notStopped, Timeout: plan.ShutdownWait,
	})
	p.AddAdminEpoch()
	p.Add("delete "+console.And(append(p.deleted(), p.deletion.Devices...))+
		" from the CIB, with the constraints and the promotion record",
		"cibadmin "+shell.Line(p.deletion.Args(id)...), p.deleteResource)
	p.MarkDown(firstDown)
	return err
}

// warnOfOutsiders names the receivers of WAL that are no nodes, and use their role.
func (p *planner) warnOfOutsiders(ctx context.Context, conn *query.Conn) error {
	senders, err := conn.WALSenders(ctx)
	for _, s := range senders {
		if s.User == query.ReplicationRole && !slices.Contains(p.CIB.NodeNames, s.Name) {
			p.Checks.Warn("replication", "", fmt.Sprintf("%q receives WAL as %s, and that role is dropped", s.Name,
				s.User), "only the nodes", "give it a role of its own first")
		}
	}
	return err
}

// confirmPrimary checks that this node is the primary while no other can become one. Only then does the constraint ban
// all nodes, so that form of it proves to a later run that this node has every commit. The record does not, because a
// switchover writes it late.
func (p *planner) confirmPrimary(ctx context.Context) error {
	now, err := p.Cluster.State(ctx)
	_, offline := notAllOnline(now)
	if err = cmp.Or(err, offline, p.notPrimary(now)); err == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), plan.StepWait)
	defer cancel()
	return errors.Join(err, p.Cluster.DeleteLocation(ctx, crm.LeaveID(p.Primitive.Clone, p.Node)))
}

var errBanRemoved = errors.New("the constraint was removed meanwhile, so another node may have been promoted")

// notStopped is the condition that the instances and the virtual IPs are known to be stopped on all nodes.
func (p *planner) notStopped(ctx context.Context) (missing, fatal error) {
	if cib, err := p.Cluster.CIB(ctx); err == nil && !cib.IsStoppedForLeave(p.Primitive.Clone, p.Node) {
		return nil, errBanRemoved
	}
	now, err := p.Cluster.State(ctx)
	if err != nil || !now.Settled() {
		return cmp.Or(err, errors.New("the cluster has no quorum, or a node is not fenced yet")), nil
	}
	for _, name := range p.deleted() {
		if nodes := now.NotStopped(name); len(nodes) > 0 {
			return fmt.Errorf("%s is not stopped on %s", name, strings.Join(nodes, ", ")), nil
		}
	}
	return nil, nil
}

// deleteResource stores what a later run needs of the resource, and deletes it.
func (p *planner) deleteResource(ctx context.Context) error {
	cib, err := p.Cluster.CIB(ctx)
	standby, unread := p.DB.StandbySignal()
	switch id := crm.LeaveID(p.Primitive.Clone, p.Node); {
	case err != nil || unread != nil:
		return errors.Join(err, unread)
	case !cib.IsStoppedForLeave(p.Primitive.Clone, p.Node):
		return errBanRemoved
	case standby:
		return fmt.Errorf(
			"found a stopped standby, expected a primary; to have it promoted again: pcs constraint delete %s",
			shell.Word(id))
	}
	if err := p.storeNote(ctx); err != nil {
		return err
	}
	if err := p.Cluster.Delete(ctx, cib.DeletionOf(p.Primitive)); err != nil {
		return err
	}
	p.note.Deleted = true
	return p.storeNote(ctx)
}

// isShared reports whether the cluster has another resource of this agent.
func (p *planner) isShared() bool {
	return slices.ContainsFunc(p.CIB.Resources, func(r crm.Resource) bool { return r.Name != p.Resource })
}
