package faults

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"pgsqlms/test/lab"
)

// The course of a plan's troubles. No person mends any of them before clients write again.

// prepareTroubles is called before the clients write.
func (p *Play) prepareTroubles(ctx context.Context, plan Plan) error {
	for _, t := range plan.troubles() {
		if t.prepare == nil {
			continue
		}
		if err := t.prepare(p, ctx); err != nil {
			return fmt.Errorf("%s: %w", t.Name, err)
		}
	}
	switch {
	case plan.has(fullDisks) && !plan.has(absentArchive): // with the wal_keep_size of init
		small := settings(p.Lab, p.Mode, smallWAL)
		delete(small, "wal_keep_size")
		return p.Lab.ConfigurePostgres(ctx, small)
	case plan.has(fullDisks): // by the defaults, one PostgreSQL would fill such a disk, too
		return p.keepLittleWAL(ctx, smallWAL)
	case plan.nightRounds() > 0:
		return p.keepLittleWAL(ctx, nil)
	}
	return nil
}

// beginTroubles returns when the cluster has lived with them for a night. The editor begins with them.
func (p *Play) beginTroubles(ctx context.Context, plan Plan) error {
	if len(plan.Troubles) == 0 {
		return nil
	}
	p.editor = editor{Expected: true, play: p, plan: plan, owed: values{}}
	if err := p.editor.round(ctx, beforeTroubles); err != nil {
		return err
	}
	for _, t := range plan.troubles() {
		if t.begin == nil {
			continue
		}
		if err := p.inject(t.Title, func() error { return t.begin(p, ctx) }); err != nil {
			return err
		}
	}
	if err := lab.Pause(ctx, 2*p.monitor()+time.Second); err != nil { // each role's monitor meets them
		return err
	}
	if err := p.livesWithTroubles(ctx); err != nil {
		return err
	}
	if plan.has(localTablespace) {
		if err := p.openStandbys(ctx); err != nil {
			return err
		}
	}
	if err := p.passNight(ctx, plan); err != nil {
		return cmp.Or(ctx.Err(), error(breach(I6, "the cluster fails by the troubles alone: %v", err)))
	}
	if err := p.editor.round(ctx, amidTroubles); err != nil {
		return err
	}
	p.editor.watch(ctx)
	return p.lookForLosses(ctx, plan)
}

// openStandbys ends the workload's long transaction once. A standby that was restarted within it answers no query until
// a checkpoint after its end, and the later steps ask the standbys.
func (p *Play) openStandbys(ctx context.Context) error {
	_, err := p.Lab.SQL(ctx, p.Primary,
		"select pg_terminate_backend(pid) from pg_locks where relation = 'lab_long'::regclass")
	if err != nil {
		return err
	}
	return lab.Await(ctx, guaranteedTime, time.Second, func(ctx context.Context) error {
		_, err := p.Lab.SQL(ctx, p.Primary, "checkpoint")
		return errors.Join(err, p.eachOf(p.nodes(), func(node string) error {
			_, err := p.Lab.SQL(ctx, node, "select 1")
			return err
		}))
	})
}

func (p *Play) passNight(ctx context.Context, plan Plan) error {
	for range plan.nightRounds() {
		if err := p.outlastKeptWAL(ctx); err != nil {
			return err
		}
		if err := p.awaitArchiver(ctx); err != nil {
			return err
		}
	}
	return nil
}

// livesWithTroubles waits until clients write, and do so with all standbys that are not absent.
func (p *Play) livesWithTroubles(ctx context.Context) error {
	if err := p.awaitWrites(ctx, time.Now(), guaranteedTime); err != nil {
		return err
	}
	return p.awaitPresentStandbys(ctx)
}

func (p *Play) awaitPresentStandbys(ctx context.Context) error {
	err := lab.Await(ctx, wholeSlack, time.Second, p.standbysRun)
	if err != nil && ctx.Err() == nil {
		return breach(I5, "while the troubles last: %v", err)
	}
	return err
}

// awaitArchiver keeps the night's WAL from coming faster than one PostgreSQL could archive it.
func (p *Play) awaitArchiver(ctx context.Context) error {
	if p.outage {
		return nil
	}
	const waiting = "select count(*) from pg_ls_archive_statusdir() where name like '%.ready'"
	return lab.Await(ctx, archiveBound, 100*time.Millisecond, func(ctx context.Context) error {
		if n, err := p.Lab.SQL(ctx, p.Primary, waiting); err != nil || n != "0" {
			return errors.Join(fmt.Errorf("%s files wait for the archiver of %s", n, p.Primary), err)
		}
		return nil
	})
}

// shutStandbyDown also takes the node's cable, because a fencing would give it its power back.
func (p *Play) shutStandbyDown(ctx context.Context) error {
	node := pick(p.Rand, p.Standbys)
	p.note("%s is absent", node)
	p.absent.Store(&node)
	if err := p.shutDown(ctx, node); err != nil {
		return err
	}
	return p.Lab.Cut(ctx, node)
}

// returnAbsentStandby is called after the last step. The other nodes have to recover alone first.
func (p *Play) returnAbsentStandby(ctx context.Context, plan Plan) error {
	absent := p.absent.Load()
	if absent == nil {
		return nil
	}
	node := *absent
	// Each partition that forms anew may fence it.
	p.Allow.Fencings[node], p.Allow.Starts[node], p.Allow.Recoveries[node] = 2*len(plan.Steps), 2, 2
	p.Allow.Whole += time.Duration(plan.nightRounds()*outageSegments*segmentMB) * perMB
	if err := p.served(ctx); err != nil {
		return err
	}
	if err := p.awaitPresentStandbys(ctx); err != nil { // the first acknowledgement may precede the cluster's reaction
		return err
	}
	if err := p.awaitWrites(ctx, time.Now(), guaranteedTime); err != nil {
		return err
	}
	p.absent.Store(nil)
	return p.inject(node+" returns", func() error {
		return errors.Join(p.Lab.KillNode(ctx, node), p.Lab.Heal(ctx, node), p.Lab.Boot(ctx, node))
	})
}

// lookForLosses also asks what status makes of each.
func (p *Play) lookForLosses(ctx context.Context, plan Plan) error {
	for _, t := range plan.troubles() {
		if t.lost == nil {
			continue
		}
		loss, err := t.lost(p, ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", t.Name, err)
		}
		if loss == nil {
			continue
		}
		if !loss.Traceless {
			if loss.Verdict, err = p.awaitComplaint(ctx); err != nil {
				return err
			}
		}
		p.note("%s", loss.What)
		p.losses = append(p.losses, *loss)
	}
	return nil
}
