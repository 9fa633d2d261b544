package faults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"pgsqlms/test/lab"
)

const walPage = 8192

// damagedWAL is a primary whose crash recovery ends early. Started where it was, it would go on with a shorter WAL on
// the same timeline.
func damagedWAL() Fault {
	return Fault{
		ID: "F31", Title: "a page of the primary's WAL since its last checkpoint damaged, its postmaster killed",
		Must:  "no restart in place; a standby takes over, and no acknowledged row is lost",
		Modes: []Mode{Sync}, Fits: threeNodes, Needs: Shape{NoRepair: true}, // a disk that damages WAL needs a person
		Prepare: func(ctx context.Context, p *Play) error { return p.crashedLately(ctx, false) },
		Play: func(ctx context.Context, p *Play) error {
			p.Allow = Allowance{
				// as a standby, and again if its own promotion is refused
				Promotions: Exactly(1), Starts: each(2, p.Primary),
				Diverging: []string{p.Primary}, Serve: p.monitor() + promoteTime, Whole: streamTime,
			}
			file, offset, err := p.pageBeforeCommits(ctx)
			if err != nil {
				return err
			}
			if err := p.inject(fmt.Sprintf("the page at %d of %s zeroed", offset, filepath.Base(file)), func() error {
				return zeroPage(file, offset)
			}); err != nil {
				return err
			}
			began := time.Now()
			if err := p.inject("kill -9 of the postmaster of "+p.Primary, func() error {
				return p.Lab.KillPostgres(ctx, p.Primary)
			}); err != nil {
				return err
			}
			to, err := p.awaitPromotion(ctx, began, p.Allow.Serve+30*time.Second)
			if err != nil {
				return err
			}
			if to == p.Primary {
				return breach(I3, "%s was promoted, whose WAL is damaged", to)
			}
			p.note("%s is promoted", to)
			return nil
		},
	}
}

// pageBeforeCommits finds a page of the primary's WAL that lies after its last checkpoint and before acknowledged
// commits. PostgreSQL does not write it again, and every standby has it.
func (p *Play) pageBeforeCommits(ctx context.Context) (file string, offset int64, err error) {
	fill := fmt.Sprintf("select pg_logical_emit_message(true, 'fill', repeat('x', %d))", 2*walPage)
	out, err := p.Lab.SQL(ctx, p.Primary,
		"checkpoint; "+fill+"; select * from pg_walfile_name_offset(pg_current_wal_insert_lsn())")
	if err != nil {
		return "", 0, err
	}
	var name string
	if _, err := fmt.Sscanf(strings.Replace(out, "|", " ", 1), "%s %d", &name, &offset); err != nil {
		return "", 0, fmt.Errorf("reading %q: %w", out, err)
	}
	end, err := p.Lab.SQL(ctx, p.Primary, fill)
	if err != nil {
		return "", 0, err
	}
	for _, standby := range p.Standbys {
		if err := p.awaitReplay(ctx, standby, end); err != nil {
			return "", 0, err
		}
	}
	return filepath.Join(p.Lab.DataDir(p.Primary), "pg_wal", name), offset - offset%walPage,
		p.awaitWrites(ctx, time.Now(), 15*time.Second)
}

func zeroPage(file string, offset int64) error {
	f, err := os.OpenFile(file, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(make([]byte, walPage), offset)
	return errors.Join(err, f.Close())
}

// What is promised for storage that hangs.
const (
	snapshotTime = 10 * time.Second // that is no reason for anything
	reportTime   = 15 * time.Second // until pgsqlms status says so
	hangTime     = 40 * time.Second // until clients write elsewhere
)

// hungVolume is a primary that answers every query and ends no commit. Its processes cannot be killed.
func hungVolume() Fault {
	return Fault{
		ID: "F32", Title: "the volume with the primary's pg_wal frozen for 10 s, then for good",
		Must:  "nothing the first time; then status reports it within 15 s, and another node takes over",
		Modes: []Mode{Sync}, Fits: threeNodes, Needs: Shape{WALVolume: true}, Spoils: true,
		Play: func(ctx context.Context, p *Play) (err error) {
			defer func() { err = errors.Join(err, p.Lab.ThawVolume()) }()
			p.Allow = losing(p)
			p.Allow.FencedFirst, p.Allow.Serve, p.Allow.Unfit = "", hangTime, p.Primary
			p.Allow.Reasons = []string{`monitor on ` + p.Primary + `: .*storage hangs`}
			if err := p.snapshot(ctx); err != nil {
				return err
			}
			began := time.Now()
			if err := p.inject("the volume of "+p.Primary+" frozen", p.Lab.FreezeVolume); err != nil {
				return err
			}
			if err := p.hangReported(ctx); err != nil {
				return err
			}
			if err := p.awaitSuccessor(ctx, began, p.Allow.Serve+30*time.Second-time.Since(began)); err != nil {
				return err
			}
			if err := p.inject("the volume thawed", p.Lab.ThawVolume); err != nil {
				return err
			}
			return p.cleanUp(ctx, p.Primary)
		},
	}
}

// snapshot freezes the volume as a backup does, and wants that nothing comes of it.
func (p *Play) snapshot(ctx context.Context) error {
	if err := p.inject("the volume of "+p.Primary+" frozen for a snapshot", p.Lab.FreezeVolume); err != nil {
		return err
	}
	if err := errors.Join(p.hold(ctx, snapshotTime), p.inject("the volume thawed", p.Lab.ThawVolume)); err != nil {
		return err
	}
	if err := p.awaitWrites(ctx, time.Now(), promoteTime); err != nil {
		return err
	}
	if err := p.hold(ctx, 2*p.monitor()+2*time.Second); err != nil {
		return err
	}
	for node, log := range p.logs() {
		if len(log.Failures)+len(log.Starts)+len(log.Promotions) > 0 {
			p.remarked(I7, "a freeze of %s cost %s %d starts, %d promotions and these failed actions: %v",
				snapshotTime, node, len(log.Starts), len(log.Promotions), log.Failures)
		}
	}
	err := lab.Await(ctx, reportTime, 500*time.Millisecond, func(ctx context.Context) error {
		return errors.Join(p.statusEnds(ctx, p.Primary, 0), p.statusEnds(ctx, p.Standbys[0], 0))
	})
	if err != nil && ctx.Err() == nil {
		p.remarked(I7, "after the snapshot: %v", err)
	}
	return ctx.Err()
}

// hangReported wants pgsqlms status to say in time that something is wrong, on the primary's node and on a standby's.
func (p *Play) hangReported(ctx context.Context) error {
	began := time.Now()
	err := p.eachOf([]string{p.Primary, p.Standbys[0]}, func(node string) error {
		return lab.Await(ctx, reportTime, 500*time.Millisecond, func(ctx context.Context) error {
			return p.statusEnds(ctx, node, 1)
		})
	})
	switch {
	case err == nil:
		p.note("pgsqlms status reports it after %.1f s", time.Since(began).Seconds())
	case ctx.Err() == nil:
		p.remarked(I6, "over budget: the hanging volume is not reported: %v", err)
	}
	return ctx.Err()
}

// statusEnds wants an exit code of pgsqlms status on a node.
func (p *Play) statusEnds(ctx context.Context, node string, code int) error {
	result, err := p.Lab.Exec(ctx, node, lab.ExecOptions{}, "pgsqlms", "status")
	if err == nil && result.Code != code {
		err = fmt.Errorf("pgsqlms status on %s ends with %d, not %d: %s", node, result.Code, code,
			strings.Join(strings.Fields(result.Stdout+result.Stderr), " "))
	}
	return err
}
