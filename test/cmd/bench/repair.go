package main

import (
	"cmp"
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

// repairWay is who makes a diverged primary a standby again.
type repairWay string

const (
	bySystem  repairWay = "by itself"
	byCommand repairWay = "rejoin --in-place"
	byHand    repairWay = "pg_rewind by hand"
)

// waysOf are the ways that measure each thing. They take turns.
var waysOf = map[string][]repairWay{whatRepair: {bySystem}, whatRejoin: {byCommand, byHand}}

const (
	// repairBound ends each wait for a failover or a repair.
	repairBound = 3 * time.Minute
	// repairPoll is the pause between two looks during a repair, and so the precision of its figures.
	repairPoll = 200 * time.Millisecond
)

// repairConfig is the lab in which an agent repairs. Each system keeps as much WAL as it does by default.
func (o options) repairConfig(a agent) lab.Config {
	c := o.configOf(a)
	c.FenceReboot = -1 // the bench gives the power back
	if !c.Init {
		c.PGConf = map[string]string{"shared_buffers": "128MB"} // as in the instance that init finds
	}
	return c
}

// repairTurns plays all turns at all sizes on one cluster, because filling it takes longer than they do. It acts in the
// last turn.
func (s *series) repairTurns(ctx context.Context, turn int, tasks []task) []error {
	a := tasks[0].agent
	if turn+1 != s.options.n {
		return nil
	}
	return untilDone(ctx, slices.Sorted(slices.Values(s.options.repairMB)), func(sizes []int) (done int, err error) {
		err = s.withLab(ctx, turn, tasks[0], s.options.repairConfig(a), func(c *cluster) error {
			c.say = func(text string) { s.progress(a.Name + ": " + text) }
			err := c.pgbench(ctx, "--initialize", "--quiet", "--scale", scenario.PgbenchScale)
			for ; err == nil && done < len(sizes); done++ {
				err = s.repairsAt(ctx, c, sizes[done])
			}
			return err
		})
		return done, err
	})
}

// repairsAt grows the database to a size, and plays all repairs.
func (s *series) repairsAt(ctx context.Context, c *cluster, mb int) error {
	if err := c.fill(ctx, mb); err != nil {
		return fmt.Errorf("fill the database to %d MB: %w", mb, err)
	}
	for _, what := range repairs {
		if err := s.repairsOf(ctx, c, what, mb); err != nil {
			return err
		}
	}
	return nil
}

// repairsOf plays all turns of one thing at one size. The first failure ends them.
func (s *series) repairsOf(ctx context.Context, c *cluster, what string, mb int) error {
	turns := s.options.n * s.options.samplesOf(c.agent, what)
	if turns == 0 {
		return nil
	}
	if err := c.allowRepair(ctx, what == whatRepair); err != nil {
		return err
	}
	for turn := 1; turn <= turns; turn++ {
		for _, way := range waysOf[what] {
			f := repairFigures{Agent: c.agent.Name, Turn: turn, Way: way, MB: mb}
			err := c.playRepair(ctx, &f)
			if err != nil {
				f.Error = err.Error()
			}
			s.report.Repairs = append(s.report.Repairs, f)
			s.save()
			if err != nil {
				return fmt.Errorf("%d MB, %s: %w", mb, way, err)
			}
			c.say(fmt.Sprintf("%d MB, turn %d, %s: all nodes stream after %s", mb, turn, way, seconds(f.Took)))
		}
	}
	return nil
}

// allowRepair says whether this agent may repair a node without a person.
func (c *cluster) allowRepair(ctx context.Context, may bool) error {
	if !c.agent.ours() {
		return nil
	}
	mode := metadata.RepairOff
	if may {
		mode = cmp.Or(c.ResourceParams()[metadata.Repair], metadata.RepairAuto)
	}
	_, err := c.Run(ctx, c.Nodes()[0].Name, "crm_resource", "--resource", lab.Resource, "--set-parameter",
		metadata.Repair, "--parameter-value", mode)
	if err != nil {
		return err
	}
	return c.WaitWhole(ctx)
}

// playRepair loses the primary, has it repaired, and leaves the cluster whole.
func (c *cluster) playRepair(ctx context.Context, f *repairFigures) error {
	d, err := c.diverge(ctx)
	if err != nil {
		return err
	}
	f.Node, f.DivergedBytes = d.old, d.bytes
	if f.SourceWALBytes, err = diskUsage(c.DataDir(d.primary)+"/pg_wal", ""); err != nil {
		return err
	}
	if err := c.beforeRepair(ctx, d, f.Way); err != nil {
		return err
	}
	disk, err := watchDisk(ctx, c.DataDir(d.old), d.ballast)
	if err != nil {
		return err
	}
	began := time.Now()
	f.Output, err = c.repair(ctx, d, f.Way)
	if err == nil {
		err = lab.Await(ctx, repairBound, repairPoll, func(ctx context.Context) error { return c.followsAgain(ctx, d) })
	}
	ended := time.Now()
	var diskErr error
	f.Disk, diskErr = disk.end()
	if err := errors.Join(err, diskErr); err != nil {
		return err
	}
	f.Measured, f.Took = true, ended.Sub(began).Seconds()
	if f.Way == bySystem {
		f.SinceLoss = ended.Sub(d.lost).Seconds()
	}
	return c.afterRepair(ctx, d, f.Way)
}

// beforeRepair brings the node to where a person would begin. The floor has no Pacemaker on it.
func (c *cluster) beforeRepair(ctx context.Context, d divergence, way repairWay) error {
	switch way {
	case byHand:
		return c.BootBare(ctx, d.old)
	case byCommand:
		if err := c.Boot(ctx, d.old); err != nil {
			return err
		}
		return lab.Await(ctx, repairBound, 200*time.Millisecond, func(ctx context.Context) error {
			return c.hasRefusedStart(ctx, d.old)
		})
	}
	return nil
}

// hasRefusedStart says what is missing until the agent has refused to start a node, and Pacemaker has nothing left to
// do.
func (c *cluster) hasRefusedStart(ctx context.Context, node string) error {
	s, err := c.Status(ctx)
	switch {
	case err != nil:
		return err
	case !slices.ContainsFunc(s.Failures, func(failure string) bool {
		return strings.Contains(failure, " on "+node+":")
	}):
		return fmt.Errorf("no action has failed on %s, expected a refused start", node)
	case s.DCState != "S_IDLE":
		return fmt.Errorf("the DC is in state %q, expected S_IDLE", s.DCState)
	}
	return nil
}

// repair does what the clock runs for, and returns the lines that pgsqlms rejoin prints.
func (c *cluster) repair(ctx context.Context, d divergence, way repairWay) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, repairBound)
	defer cancel()
	switch way {
	case byHand:
		if err := c.rewindByHand(ctx, d); err != nil {
			return nil, err
		}
		return nil, c.PgCtl(ctx, d.old, "start")
	case byCommand:
		out, err := c.Run(ctx, d.old, metadata.Name, "rejoin", "--yes", "--checkpoint", "--in-place")
		return strings.Split(strings.TrimSpace(out), "\n"), err
	}
	return nil, c.Boot(ctx, d.old)
}

// configFileMajor is the first version whose pg_rewind can run crash recovery with a configuration outside the data
// directory.
const configFileMajor = 15

// rewindByHand is the least that lets the old primary start as a standby. pg_rewind runs the crash recovery.
func (c *cluster) rewindByHand(ctx context.Context, d divergence) error {
	if _, err := c.SQL(ctx, d.primary, "checkpoint"); err != nil {
		return err
	}
	autoConf := c.PGData() + "/postgresql.auto.conf" // names the node's own slot, and pg_rewind replaces it
	own, err := c.ReadFile(d.old, autoConf)
	if err != nil {
		return err
	}
	rewind := []string{
		c.PGBin() + "/pg_rewind", "--target-pgdata", c.PGData(), "--source-server",
		c.replicationDSN(c.VIP()),
	}
	if c.PGVersion() >= configFileMajor {
		rewind = append(rewind, "--config-file", c.PGConf()+"/postgresql.conf")
	}
	if err := c.asPostgres(ctx, d.old, rewind...); err != nil {
		return err
	}
	return errors.Join(c.WriteFile(d.old, autoConf, own, 0o600, "postgres"),
		c.WriteFile(d.old, c.PGData()+"/standby.signal", nil, 0o600, "postgres"))
}

// replicationDSN is how one node logs in at another. The nodes require TLS of each other.
func (c *cluster) replicationDSN(host string) string {
	return c.DSN(host) + " sslmode=prefer user=" + c.ReplicationUser()
}

func (c *cluster) asPostgres(ctx context.Context, node string, argv ...string) error {
	result, err := c.Exec(ctx, node, lab.ExecOptions{User: "postgres"}, argv...)
	if err == nil && result.Code != 0 {
		err = fmt.Errorf("%s ended with exit code %d: %s", argv[0], result.Code, result.Stderr)
	}
	return err
}

// afterRepair hands a node that was started by hand back to Pacemaker, and waits until the cluster is whole.
func (c *cluster) afterRepair(ctx context.Context, d divergence, way repairWay) error {
	if way == byHand {
		if err := c.PgCtl(ctx, d.old, "stop"); err != nil {
			return err
		}
		if err := c.StartCluster(ctx, d.old); err != nil {
			return err
		}
	}
	return c.WaitWhole(ctx)
}
