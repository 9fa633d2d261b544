package sim

import (
	"context"
	"errors"
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/operator/repair"
	"pgsqlms/internal/past"
	"pgsqlms/test/sim/machine"
)

// The process repair-standby is a command of package operator, which does not reach its surroundings through interfaces. So its
// loop and the steps of a rejoin are modelled here. Whether a node may be repaired is decided by the real repair.Judge.

// rejoinProcess is the name of the administrator's command.
const rejoinProcess = "pgsqlms rejoin"

// rejoinLock is held while the data are being replaced.
const rejoinLock = "rejoin"

// repairer is that process or that command.
type repairer struct {
	*cluster
	system.System
	process *machine.Process
	node    *node
}

func (c *cluster) newRepairer(p *machine.Process) *repairer {
	return &repairer{cluster: c, System: c.system(p), process: p, node: c.of(p.Node)}
}

// repairStandby follows operator's repairer.run.
func (c *cluster) repairStandby(p *machine.Process) {
	r, began := c.newRepairer(p), c.world.Elapsed()
	lock, err := r.Host.TryLock(past.RepairLock(past.DefaultRecentDir, c.resource))
	if err != nil {
		return
	}
	defer lock.Close()
	for pause := 5 * time.Second; ; pause = min(2*pause, 5*time.Minute) {
		if facts, err := r.survey(); err == nil && r.attempt(repair.Facts{RejoinFacts: facts, Elapsed: c.world.Elapsed() - began}) {
			return
		}
		if p.Sleep(p.Context(), pause) != nil {
			return
		}
	}
}

// attempt repairs the node if that is allowed now, and reports whether the process ends.
func (r *repairer) attempt(f repair.Facts) (final bool) {
	f.Journal = r.node.host.Journal()
	v := repair.Judge(r.plan.Setup.Repair, f, r.node.Now())
	if !v.Repair {
		r.node.Debugf("no repair: %s", v.Reason)
		if repair.OwnsConstraint(f) && f.CIB.Quorum {
			r.pacemaker.Unban(r.node.Node, crm.RejoinID(r.clone, r.node.Name))
			return false
		}
		return v.Final
	}
	entry := past.Entry{Time: r.node.Now(), Node: r.node.Name, Action: past.RepairAction, Repair: &past.Repair{}}
	if d := f.Upstream.Divergence; d != nil {
		entry.Diverged = &past.Divergence{Left: d.Left, Bytes: d.Bytes}
	}
	r.node.host.StoreEntry(entry)
	_ = r.Cluster.SetStatus(r.process.Context(), r.node.Name, r.resource, election.StatusRepair.Text(""))
	err := r.rejoin(r.of(r.world.Node(f.Source)))
	if errors.Is(err, machine.ErrKilled) {
		return true
	}
	entry.Repair = &past.Repair{Ended: true, Streams: err == nil}
	r.node.host.StoreEntry(entry)
	return err == nil
}

// rejoinByHand is an administrator who repairs a node whatever it may hold.
func (c *cluster) rejoinByHand(p *machine.Process) int {
	r := c.newRepairer(p)
	if p.Sleep(p.Context(), time.Second) != nil {
		return 0
	}
	if source := c.primary(); source != nil && source != r.node && r.isOnRecord(source) {
		_ = r.rejoin(source)
	}
	return 0
}

// isOnRecord reports whether the record, if there is one, has a node's history. The command refuses any other source
// (source-off-record in package diagnosis).
func (r *repairer) isOnRecord(source *node) bool {
	text := r.pacemaker.Record(r.node.Node)
	record, err := election.ParseRecord(text)
	return text == "" || err == nil && record.HasHistory(r.postgres.History(source.Node))
}

// rejoin follows operator's rejoiner.carryOut.
func (r *repairer) rejoin(source *node) error {
	n, id := r.node, crm.RejoinID(r.clone, r.node.Name)
	lock, err := r.Host.TryLock(rejoinLock)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := r.await(0, func() bool { return r.isSource(source) && r.pacemaker.Ban(n.Node, id, n.Node, time.Time{}) }); err != nil {
		return err
	}
	failed := r.rewind(source)
	if err := r.await(time.Minute, func() bool { return r.pacemaker.Unban(n.Node, id) }); err != nil || failed != nil {
		return errors.Join(failed, err)
	}
	r.pacemaker.Cleanup(n.Node, n.Node)
	if err := r.await(2*time.Minute, func() bool { return r.postgres.StreamsFrom(n.Node) != nil }); err != nil {
		return err
	}
	_ = r.Cluster.SetStatus(r.process.Context(), n.Name, r.resource, "")
	return nil
}

// isSource reports whether a node is the primary, also in this node's partition. A rejoin accepts no other.
func (r *repairer) isSource(source *node) bool {
	return r.primary() == source && slices.Equal(r.pacemaker.State(r.node.Node).Promoted(r.resource), []string{source.Name})
}

func (r *repairer) rewind(source *node) error {
	n, ctx := r.node, r.process.Context()
	err := r.await(3*time.Minute, func() bool {
		instance, found := r.pacemaker.State(n.Node).On(r.resource, n.Name)
		return !r.postgres.Running(n.Node) && (!found || instance.Role == crm.RoleStopped)
	})
	if err != nil {
		return err
	}
	r.setRejoining(true)
	if err := errors.Join(r.process.Sleep(ctx, 2*time.Second), r.process.Call(ctx, machine.DataExec, "pg_rewind", "")); err != nil {
		return err
	}
	r.setRejoining(false)
	if !r.isSource(source) {
		return errors.New("the primary is another one")
	}
	r.expectCommitsOn(source, r.world.Elapsed())
	if err := r.postgres.Rewind(n.Node, source.Node); err != nil {
		return err
	}
	n.lostData = n.lostData || r.postgres.IsBaseBackup(n.Node) // the agent cannot tell a clone from a restored backup
	n.Notef("%s has rewound the data to those of %s", r.process.Name, source.Name)
	return nil
}

func (r *repairer) setRejoining(begun bool) {
	r.node.rejoinBegun = begun
	r.postgres.SetRejoining(r.node.Node, begun)
}

// await looks now and then until done returns true, at least once.
func (r *repairer) await(limit time.Duration, done func() bool) error {
	for end := r.world.Elapsed() + limit; ; {
		if err := r.process.Sleep(r.process.Context(), 250*time.Millisecond); err != nil {
			return err
		}
		if done() {
			return nil
		}
		if r.world.Elapsed() > end {
			return context.DeadlineExceeded
		}
	}
}
