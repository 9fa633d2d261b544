package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/metadata"
	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// largeBound ends each command and each wait on a large database.
const largeBound = 15 * time.Minute

// largeTurns times the commands on a database of many bytes, and on one of many files. It acts in the last turn.
func (s *series) largeTurns(ctx context.Context, turn int, tasks []task) (errs []error) {
	if turn+1 != s.options.n {
		return nil
	}
	o := s.options
	for _, size := range []struct {
		number int
		unit   string
		fill   func(*cluster, context.Context, int) error
	}{{o.largeMB, "MB", (*cluster).fill}, {o.largeFiles, "files", (*cluster).fillWithTables}} {
		if size.number == 0 {
			continue
		}
		err := s.withLab(ctx, turn, tasks[0], o.repairConfig(tasks[0].agent), func(c *cluster) error {
			l := largeCluster{cluster: c, series: s, database: fmt.Sprint(size.number, " ", size.unit)}
			c.say = func(text string) { s.progress(l.database + ": " + text) }
			err := errors.Join(c.pgbench(ctx, "--initialize", "--quiet", "--scale", scenario.PgbenchScale),
				c.allowRepair(ctx, false), size.fill(c, ctx, size.number))
			for turn := 0; err == nil && turn < o.n; turn++ {
				err = l.play(ctx)
			}
			return err
		})
		if err != nil {
			s.progress(err.Error()) // the next database takes long
			errs = append(errs, err)
		}
	}
	return errs
}

// fillWithTables adds empty tables, of four files each, until the database has that many files.
func (c *cluster) fillWithTables(ctx context.Context, files int) error {
	const filesOfTable, batch = 4, 250 // a transaction holds a lock for each relation
	c.say("creating the tables")
	primary, err := c.Primary(ctx)
	if err == nil {
		_, err = c.SQL(ctx, primary, tablesSQL)
	}
	for from := 0; err == nil && from*filesOfTable < files; from += batch {
		_, err = c.SQL(ctx, primary, fmt.Sprintf(`do $$ begin for n in %d..%d loop
			execute format('create table t%%s(k text primary key)', n); end loop; end $$`, from, from+batch-1))
	}
	if err != nil {
		return err
	}
	return errors.Join(c.checkpointAll(ctx, primary), c.WaitWhole(ctx))
}

// largeCluster is a cluster with a large database, whose repair is off.
type largeCluster struct {
	*cluster
	series   *series
	database string // its size
}

// timed notes how long something takes.
func (l largeCluster) timed(ctx context.Context, what string, do func(context.Context) (string, error)) error {
	ctx, cancel := context.WithTimeout(ctx, largeBound)
	defer cancel()
	began := time.Now()
	out, err := do(ctx)
	if err != nil {
		return fmt.Errorf("%s, %s: %w", l.database, what, err)
	}
	f := largeFigure{Database: l.database, What: what, Took: time.Since(began).Seconds(), Output: out}
	l.series.report.Large = append(l.series.report.Large, f)
	l.series.save()
	l.say(what + ": " + seconds(f.Took))
	return nil
}

// command times a command on a node. It is named without its flags for consent.
func (l largeCluster) command(ctx context.Context, node, line string) error {
	return l.timed(ctx, strings.TrimSuffix(line, " --yes"), func(ctx context.Context) (string, error) {
		result, err := l.Exec(ctx, node, lab.ExecOptions{}, "sh", "-c", "cd /tmp && "+metadata.Name+" "+line)
		hasFinding := result.Code == 1 && !strings.HasSuffix(line, " --yes") // of a command that only reads
		if err == nil && result.Code != 0 && !hasFinding {
			err = fmt.Errorf("exit code %d: %s", result.Code, result.Stdout+result.Stderr)
		}
		return result.Stdout, err
	})
}

// play times everything once, and leaves the cluster whole.
func (l largeCluster) play(ctx context.Context) error {
	for _, part := range []func(context.Context) error{
		l.playJoin, l.playRewind,
		func(ctx context.Context) error { return l.playRejoin(ctx, rejoinInPlace) },
		func(ctx context.Context) error { return l.playRejoin(ctx, rejoinBeside) }, l.playOthers,
	} {
		if err := part(ctx); err != nil {
			return err
		}
		if err := l.WaitWhole(ctx); err != nil {
			return err
		}
	}
	return nil
}

// playJoin gives an emptied standby its data twice: with pg_basebackup alone, and with join.
func (l largeCluster) playJoin(ctx context.Context) error {
	primary, err := l.Primary(ctx)
	if err != nil {
		return err
	}
	node := l.Nodes()[slices.IndexFunc(l.Nodes(), func(n lab.Node) bool { return n.Name != primary })].Name
	empty := func() error { return l.settle(ctx, node, "find "+l.PGData()+"/ -mindepth 1 -delete") }
	if err := errors.Join(l.checkpointAll(ctx, primary), l.StopCluster(ctx, node), empty()); err != nil {
		return err
	}
	err = l.timed(ctx, bareClone, func(ctx context.Context) (string, error) {
		return "", l.asPostgres(ctx, node, l.PGBin()+"/pg_basebackup", "--pgdata", l.PGData(), "--checkpoint", "fast",
			"--dbname", l.replicationDSN(primary))
	})
	if err = errors.Join(err, empty(), l.StartCluster(ctx, node)); err != nil {
		return err
	}
	if err := lab.Await(ctx, largeBound, repairPoll, func(ctx context.Context) error {
		return l.hasRefusedStart(ctx, node)
	}); err != nil {
		return err
	}
	return l.command(ctx, node, joinCommand+" --yes")
}

// settle runs a script on a node, and leaves the disk nothing to write, which the next command would pay for.
func (l largeCluster) settle(ctx context.Context, node, script string) error {
	_, err := l.Run(ctx, node, "sh", "-c", script+" && sync")
	return err
}

// playRewind repairs a diverged primary by hand.
func (l largeCluster) playRewind(ctx context.Context) error {
	d, err := l.diverge(ctx)
	if err == nil {
		err = errors.Join(l.beforeRepair(ctx, d, byHand), l.settle(ctx, d.old, "true"))
	}
	if err != nil {
		return err
	}
	err = l.timed(ctx, bareRewindAndStart, func(ctx context.Context) (string, error) {
		err := l.timed(ctx, bareRewind, func(ctx context.Context) (string, error) { return "", l.rewindByHand(ctx, d) })
		if err == nil {
			err = l.PgCtl(ctx, d.old, "start")
		}
		if err != nil {
			return "", err
		}
		follows := func(ctx context.Context) error { return l.followsAgain(ctx, d) }
		return "", lab.Await(ctx, largeBound, repairPoll, follows)
	})
	if err != nil {
		return err
	}
	return l.afterRepair(ctx, d, byHand)
}

// playRejoin repairs a diverged primary with a command, and removes what that has kept.
func (l largeCluster) playRejoin(ctx context.Context, line string) error {
	d, err := l.diverge(ctx)
	if err == nil {
		err = errors.Join(l.beforeRepair(ctx, d, byCommand), l.settle(ctx, d.old, "true"))
	}
	if err == nil {
		err = l.command(ctx, d.old, line+" --yes")
	}
	if err != nil {
		return err
	}
	return errors.Join(l.followsAgain(ctx, d), l.settle(ctx, d.old, "rm -rf "+l.PGData()+".before-rejoin-*"))
}

// playOthers times the other commands of every day, each on the primary's node.
func (l largeCluster) playOthers(ctx context.Context) error {
	for _, line := range []string{
		"status", "check", "history", "explain", "config show", "report", "drill --dry-run", "init --dry-run",
		"join --dry-run", "config set work_mem=5MB --yes", "config unset work_mem --yes", "switchover --yes",
		"restart --yes",
	} {
		primary, err := l.Primary(ctx)
		if err == nil {
			err = errors.Join(l.command(ctx, primary, line), l.WaitWhole(ctx))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
