package faults

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/status"
	"pgsqlms/test/lab"
	"pgsqlms/test/workload"
)

// A cluster that init has made comes back by itself. The runner only watches: it rebuilds no node, starts no Pacemaker,
// and cleans up no failure. The exceptions are rejoinMostAtRisk and loseAndReclone.

const (
	// guaranteedTime is how soon clients write again when the faults have stopped, apart from the time to replay WAL.
	// It is the second guarantee of docs/data-safety.md.
	guaranteedTime = time.Minute
	// repairTime is what a repair adds until its node streams.
	repairTime = 30 * time.Second
)

// wholeByItself waits until every node has power and streams.
func (p *Play) wholeByItself(ctx context.Context) (time.Duration, error) {
	began := time.Now()
	bounded, cancel := context.WithTimeout(ctx,
		p.Allow.Whole+time.Duration(len(p.Allow.Diverging))*repairTime+wholeSlack)
	defer cancel()
	err := p.endLongTransaction(bounded)
	if err == nil {
		noted := ""
		err = p.Lab.WaitWholeWith(bounded, func(missing error) error {
			if text := missingIn(missing); text != noted {
				noted = text
				p.note("missing: %s", text)
			}
			return p.rejoinMostAtRisk(bounded)
		})
	}
	switch took := time.Since(began); {
	case ctx.Err() != nil:
		return took, ctx.Err()
	case err != nil:
		return took, fmt.Errorf("not whole after %.0f s: %s", took.Seconds(), missingIn(err))
	default:
		return took, nil
	}
}

// rejoinMostAtRisk does what the agents ask of an administrator if most nodes have diverged under asynchronous
// replication. Example: two of three nodes were primaries in turn, and each lost its power with commits that it had
// acknowledged and not sent. No vote can prove that WAL harmless, so the agents repair neither node.
func (p *Play) rejoinMostAtRisk(ctx context.Context) error {
	areMost := func(nodes []string) bool { return 2*len(nodes) > len(p.nodes()) }
	mayDiverge := slices.Compact(slices.Sorted(slices.Values(p.Allow.Diverging)))
	if p.Mode == Sync || !areMost(mayDiverge) {
		return nil
	}
	atRisk := slices.DeleteFunc(mayDiverge, func(node string) bool { return !p.holdsCommitsAtRisk(ctx, node) })
	if !areMost(atRisk) {
		return nil
	}
	for _, node := range atRisk {
		p.note("most nodes may hold acknowledged commits: pgsqlms rejoin on %s", node)
		p.Allow.allowRebuilding(node)
		p.rejoined = append(p.rejoined, node)
		if _, err := p.Lab.Run(ctx, node, "pgsqlms", "rejoin", "--yes"); err != nil {
			return err
		}
	}
	return nil
}

// holdsCommitsAtRisk reports whether the node's own status says so. A node that does not answer is asked again later.
func (p *Play) holdsCommitsAtRisk(ctx context.Context, node string) bool {
	view, err := p.status(ctx, node)
	return err == nil && slices.ContainsFunc(view.Problems, func(r cli.Remark) bool {
		return r.Node == node && r.Code == "commits-at-risk"
	})
}

// status runs pgsqlms status on a node.
func (p *Play) status(ctx context.Context, node string) (view status.View, err error) {
	result, err := p.Lab.Exec(ctx, node, lab.ExecOptions{}, "pgsqlms", "status", "--output", "json")
	if err == nil {
		err = json.Unmarshal([]byte(result.Stdout), &view)
	}
	if err == nil && view.Resource == "" {
		err = fmt.Errorf("found %q, expected the status of a resource", result.Stdout)
	}
	return view, err
}

// endLongTransaction ends an endless transaction, but not before all standbys are started and stream: none may need its
// end for anything but queries.
func (p *Play) endLongTransaction(ctx context.Context) error {
	if !p.Endless {
		return nil
	}
	var missing error
	err := lab.Await(ctx, time.Hour, time.Second, func(ctx context.Context) error {
		now := p.standbysRun(ctx)
		if ctx.Err() == nil {
			missing = now
		}
		return now
	})
	if err != nil {
		return errors.Join(missing, ctx.Err())
	}
	if err := p.worksAgain(ctx); err != nil {
		return err
	}
	p.note("all standbys stream; the long transaction ends")
	p.work.Release()
	p.Endless = false
	return nil
}

// standbysRun says what is missing until Pacemaker and the primary have all other nodes as standbys. It asks none of
// them.
func (p *Play) standbysRun(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	primary, err := p.Lab.Primary(ctx)
	if err != nil {
		return err
	}
	streaming, err := p.Lab.SQL(ctx, primary,
		"select count(distinct application_name) from pg_stat_replication where state = 'streaming'")
	if err != nil || streaming != fmt.Sprint(len(p.nodes())-1) {
		return errors.Join(fmt.Errorf("%s standbys stream from %s", streaming, primary), err)
	}
	status, err := p.Lab.Status(ctx)
	if err != nil {
		return err
	}
	if status.DCState != "S_IDLE" { // a primary that has come back may still be fenced
		return fmt.Errorf("the DC %q is in %q, not S_IDLE", status.DC, status.DCState)
	}
	for _, node := range p.nodes() {
		if n := status.Nodes[node]; node != primary && (n.Role != "Unpromoted" || n.Failed) {
			return fmt.Errorf("%s: its resource is %q, not Unpromoted, or has failed", node, n.Role)
		}
	}
	return nil
}

// worksAgain waits until every part of the workload that writes has done so since the end of the faults.
func (p *Play) worksAgain(ctx context.Context) error {
	err := p.work.Await(ctx, p.injected, workload.Writing...)
	if err != nil && ctx.Err() == nil {
		return breach(I6, "the workload does not go on: %v", err)
	}
	return err
}

// Repair is one that an agent has made of its own node, as `pgsqlms history` shows it.
type Repair struct {
	At   time.Time `json:"time"`
	Node string    `json:"node"`
	Lost *uint64   `json:"wal_lost_bytes"` // nil if the node had not diverged
}

// repairs are those since the beginning. Each allows a start of data that was not shut down, and takes its time.
func (p *Play) repairs(ctx context.Context) (all []Repair) {
	for _, node := range p.nodes() {
		var history struct{ Repairs []Repair }
		text, err := p.Lab.Run(ctx, node, "pgsqlms", "history", "--output", "json")
		if err == nil {
			err = json.Unmarshal([]byte(text), &history)
		}
		if err != nil { // then none is allowed for
			p.note("the repairs of %s are not known: %v", node, err)
		}
		for _, r := range history.Repairs {
			if r.Node == node && !r.At.Before(p.began.Truncate(time.Second)) {
				all = append(all, r)
				p.Allow.allowRebuilding(node)
				p.Allow.Whole += repairTime
			}
		}
	}
	return all
}

// reusable says that the next scenario finds the cluster as it would find a new one, without a cleanup: no failure is
// counted, and none of the repairs of a day is used up.
func (p *Play) reusable(ctx context.Context, e Evidence) bool {
	status, err := p.Lab.Status(ctx)
	return err == nil && len(status.Failures) == 0 && len(e.Repairs) == 0
}
