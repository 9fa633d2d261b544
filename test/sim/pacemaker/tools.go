package pacemaker

import (
	"context"
	"errors"
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// tools is Pacemaker's command-line tools as one process runs them. crm.Cluster documents each method.
type tools struct {
	node    *node
	process *machine.Process
}

// For returns the cluster as a process sees it.
func (c *Cluster) For(p *machine.Process) system.Cluster { return tools{c.nodes[p.Node.Index], p} }

// toolTimeout is how long cibadmin waits for an answer.
const toolTimeout = 30 * time.Second

func notConnected(tool string) error {
	return &crm.ToolError{Tool: tool, Code: 102, Text: "Transport endpoint is not connected"}
}

// connect lets the time of a tool's start pass, and returns the daemons that it speaks to.
func (t tools) connect(ctx context.Context, tool, method, detail string) (*daemons, error) {
	if err := t.process.Call(ctx, machine.Exec, method, detail); err != nil {
		return nil, err
	}
	if t.node.daemons == nil {
		return nil, notConnected(tool)
	}
	return t.node.daemons, nil
}

// await waits for an answer. The request stays in force if the caller gives up.
func (t tools) await(ctx context.Context, d *daemons, tool string, answered *bool) error {
	expired := false
	timer := d.After(toolTimeout, func() {
		expired = true
		d.changed.Notify()
	})
	if err := t.process.Await(ctx, &d.changed, func() bool { return *answered || expired || !d.alive() }); err != nil {
		return err
	}
	timer.Stop()
	switch {
	case *answered:
		return nil
	case expired:
		return &crm.ToolError{Tool: tool, Code: 124, Text: "Timer expired"}
	}
	return notConnected(tool)
}

// write broadcasts a change of the CIB, and returns when the local copy has it. Who else has it then is not known.
func (t tools) write(ctx context.Context, method, detail string, apply message) error {
	d, err := t.connect(ctx, "cibadmin", method, detail)
	if err != nil {
		return err
	}
	applied := false
	d.broadcast(func(to *daemons) {
		if apply(to); to == d {
			applied = true
			d.changed.Notify()
		}
	})
	return t.await(ctx, d, "cibadmin", &applied)
}

func (t tools) configure(ctx context.Context, method, detail string, apply change) error {
	return t.write(ctx, method, detail, func(to *daemons) { to.configure(apply) })
}

// ask has a node act on a request, and waits for its answer. None comes from outside the partition.
func (t tools) ask(ctx context.Context, tool, method, name string, request message) error {
	d, err := t.connect(ctx, tool, method, name)
	if err != nil {
		return err
	}
	answered := false
	d.sendTo(t.node.cluster.named(name), func(to *daemons) {
		request(to)
		to.sendTo(d.node, func(*daemons) {
			answered = true
			d.changed.Notify()
		})
	})
	return t.await(ctx, d, tool, &answered)
}

func (tools) Check() error { return nil }

func (t tools) NodeName(ctx context.Context) (string, error) {
	if _, err := t.connect(ctx, "crm_node", "NodeName", ""); err != nil {
		return "", err
	}
	return t.node.Name, nil
}

// Members returns Corosync's members, whether or not Pacemaker runs on them.
func (t tools) Members(ctx context.Context) (names []string, err error) {
	d, err := t.connect(ctx, "crm_node", "Members", "")
	if err != nil {
		return nil, err
	}
	for _, s := range d.corosync.ring.members {
		names = append(names, s.node.Name)
	}
	return names, nil
}

// RemovedNodes finds none: Corosync's nodes never change in a run.
func (tools) RemovedNodes(context.Context) ([]string, error) { return nil, nil }

func (tools) ForgetNode(context.Context, string) error { return errors.ErrUnsupported }

func (t tools) Quorum(ctx context.Context) (q crm.Quorum, err error) {
	if err := t.process.Call(ctx, machine.Exec, "Quorum", ""); err != nil {
		return q, err
	}
	c, s := t.node.cluster, t.node.corosync
	if s == nil {
		return q, &crm.ToolError{Tool: "corosync-quorumtool", Code: 1, Text: "Cannot initialize CMAP service"}
	}
	q = crm.Quorum{Expected: len(c.nodes), Total: len(s.ring.members), Needed: c.votesNeeded()}
	if s.suffices {
		q.Expected, q.Needed = 1, 1
	}
	flags := map[string]bool{
		crm.FlagTwoNode: c.twoNode(), crm.FlagQuorate: s.ring.quorate, crm.FlagWaitForAll: c.config.WaitForAll,
	}
	q.Flags = slices.DeleteFunc([]string{crm.FlagTwoNode, crm.FlagQuorate, crm.FlagWaitForAll},
		func(flag string) bool { return !flags[flag] })
	return q, nil
}

func (t tools) ban(ctx context.Context, method string, l scheduler.Location) error {
	l.Score, l.Until = -crm.Infinity, l.Until.Truncate(time.Second).UTC()
	return t.configure(ctx, method, l.ID, setLocation(l))
}

func (t tools) BanPromotion(ctx context.Context, clone, node string, until time.Time) error {
	return t.ban(ctx, "StepBack", scheduler.Location{
		ID: crm.PromotionBanID(clone, node), Node: node, Promoted: true, Until: until,
	})
}

func (t tools) AllowPromotion(ctx context.Context, clone, node string) error {
	return t.configure(ctx, "StepForward", node, deleteLocation(crm.PromotionBanID(clone, node)))
}

func (t tools) KeepCrashedDown(ctx context.Context, clone, node string, until time.Time) error {
	return t.ban(ctx, "KeepCrashedDown", scheduler.Location{ID: crm.CrashedID(clone, node), Node: node, Until: until})
}

func (t tools) LetCrashedStart(ctx context.Context, clone, node string) error {
	return t.configure(ctx, "LetCrashedStart", node, deleteLocation(crm.CrashedID(clone, node)))
}

// MayHavePermanentScores returns false unless the tool fails: only PAF leaves such scores.
func (t tools) MayHavePermanentScores(ctx context.Context, _ string) bool {
	_, err := t.connect(ctx, "cibadmin", "MayHaveLastingScores", "")
	return err != nil
}

func (t tools) DeletePermanentScore(ctx context.Context, node, _ string) error {
	_, err := t.connect(ctx, "crm_attribute", "DeleteLastingScore", node)
	return err
}

func (t tools) SetNodeAttribute(ctx context.Context, node, name, value string) error {
	return t.configure(ctx, "SetNodeAttribute", node+" "+name+"="+value,
		setPermanent(permanentAttribute{node, name, value}))
}

func (t tools) SetArchiveGap(ctx context.Context, resource string, g crm.ArchiveGap) error {
	return t.configure(ctx, "SetArchiveGap", g.Value(), setClusterProperty(g.Property(resource), g.Value()))
}

func (t tools) Property(ctx context.Context, _ string) (value string, ok bool, err error) {
	d, err := t.connect(ctx, "crm_attribute", "Property", "")
	if err != nil {
		return "", false, err
	}
	return d.cib.record, d.cib.record != "", nil
}

func (t tools) PropertyAt(ctx context.Context, node, _ string) (string, error) {
	var record string
	if err := t.ask(ctx, "cibadmin", "PropertyAt", node,
		func(there *daemons) { record = there.cib.record }); err != nil {
		return "", err
	}
	return record, nil
}

func (t tools) SetProperty(ctx context.Context, _, value string) error {
	return t.configure(ctx, "SetProperty", value, setRecord(value))
}

func (t tools) RaiseAdminEpoch(ctx context.Context) error {
	return t.write(ctx, "PreferThisCIB", "", (*daemons).raiseAdminEpoch)
}

func (t tools) Probe(ctx context.Context, _, node string) error {
	return t.ask(ctx, "crm_resource", "Probe", node, func(there *daemons) {
		there.executors[scheduler.Database].forget()
	})
}

func (t tools) ReportFailure(ctx context.Context, node, _ string) error {
	return t.ask(ctx, "crm_resource", "ReportFailure", node, func(there *daemons) {
		there.executors[scheduler.Database].reportFailure()
	})
}

func (t tools) StoredScore(ctx context.Context, node, resource string) (score int, ok bool, err error) {
	d, err := t.connect(ctx, "crm_attribute", "StoredScore", node)
	if n := t.node.cluster.named(node); err == nil && n != nil {
		score, ok = parseScore(d.cib.nodes[n.Index].attributes[crm.ScoreAttribute(resource)])
	}
	return score, ok, err
}

func (t tools) State(ctx context.Context) (crm.State, error) {
	d, err := t.connect(ctx, "crm_mon", "State", "")
	if err != nil {
		return crm.State{}, err
	}
	return d.state(), nil
}

func (t tools) Promoted(ctx context.Context, resource string) ([]string, error) {
	s, err := t.State(ctx)
	return s.Promoted(resource), err
}

func (t tools) CIB(ctx context.Context) (crm.CIB, error) {
	d, err := t.connect(ctx, "cibadmin", "CIB", "")
	if err != nil {
		return crm.CIB{}, err
	}
	return d.queryCIB()
}
