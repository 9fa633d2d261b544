package sim

import (
	"context"
	"errors"
	"slices"
	"time"

	"pgsqlms/internal/agent"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/test/sim/machine"
)

// rejoinProcess is the name of the administrator's command.
const rejoinProcess = "pgsqlms rejoin"

// manualRejoin is an administrator who replaces a node's data whatever they hold, by whichever command that takes.
type manualRejoin struct {
	*cluster
	process      *machine.Process
	node, source *node
}

func (c *cluster) rejoinByHand(p *machine.Process) int {
	if p.Sleep(p.Context(), time.Second) != nil {
		return 0
	}
	if r := (manualRejoin{c, p, c.of(p.Node), c.primary()}); r.source != nil && r.source != r.node &&
		r.sourceIsOnRecord() {
		_ = r.run()
	}
	return 0
}

// sourceIsOnRecord reports whether the record, if there is one, has the source's history. The command refuses any other
// source (source-off-record in package diagnosis).
func (r manualRejoin) sourceIsOnRecord() bool {
	text := r.pacemaker.Record(r.node.Node)
	record, err := election.ParseRecord(text)
	return text == "" || err == nil && record.HasHistory(r.postgres.History(r.source.Node))
}

func (r manualRejoin) run() error {
	n, id, sys := r.node, crm.RejoinID(r.clone, r.node.Name), r.system(r.process)
	lock, err := sys.Host.TryLock(rejoinLock)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := r.await(0, func() bool {
		return r.hasSource() && r.pacemaker.Ban(n.Node, id, n.Node, time.Time{})
	}); err != nil {
		return err
	}
	n.rejoinedByHand = false
	failed := r.replaceData()
	if err := r.await(time.Minute, func() bool { return r.pacemaker.Unban(n.Node, id) }); err != nil || failed != nil {
		return errors.Join(failed, err)
	}
	n.rejoinedByHand = true
	r.pacemaker.Cleanup(n.Node, n.Node)
	if err := r.await(2*time.Minute, func() bool { return r.postgres.StreamsFrom(n.Node) != nil }); err != nil {
		return err
	}
	return agent.StatusWriterOn(sys, nil)(r.process.Context(), n.Name, r.resource, nodereport.Status{})
}

// hasSource reports whether the source is the primary, also in this node's partition.
func (r manualRejoin) hasSource() bool {
	return r.primary() == r.source &&
		slices.Equal(r.pacemaker.State(r.node.Node).Promoted(r.resource), []string{r.source.Name})
}

func (r manualRejoin) replaceData() error {
	n, ctx := r.node, r.process.Context()
	err := r.await(3*time.Minute, func() bool {
		instance, found := r.pacemaker.State(n.Node).On(r.resource, n.Name)
		return !r.postgres.Running(n.Node) && (!found || instance.Role == crm.RoleStopped)
	})
	if err != nil {
		return err
	}
	r.postgres.SetRejoining(n.Node, true)
	if err := errors.Join(r.process.Sleep(ctx, 2*time.Second),
		r.process.Call(ctx, machine.DataExec, "pg_rewind", "")); err != nil {
		return err
	}
	r.postgres.SetRejoining(n.Node, false)
	if !r.hasSource() {
		return errors.New("the primary is another one")
	}
	r.expectCommitsOn(r.source, r.world.Elapsed())
	if err := r.postgres.Rewind(n.Node, r.source.Node); err != nil {
		return err
	}
	n.lostData = n.lostData || r.postgres.IsBaseBackup(n.Node) // the agent cannot tell a clone from a restored backup
	n.Notef("%s has rewound the data to those of %s", r.process.Name, r.source.Name)
	return nil
}

// await looks now and then until done returns true, at least once.
func (r manualRejoin) await(limit time.Duration, done func() bool) error {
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
