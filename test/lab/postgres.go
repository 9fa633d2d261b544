package lab

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// setUpPostgres leaves the databases as an administrator does before the
// resource is created: a primary on the first node and its standbys, all
// cleanly shut down, so that the agent has to find out who the primary is.
func (l *Lab) setUpPostgres(ctx context.Context) error {
	if l.plan.Config.StandbyOf != "" {
		return l.copyFirstSite(ctx)
	}
	nodes := l.Nodes()
	if err := l.makePrimary(ctx, nodes[0].Name); err != nil {
		return err
	}
	err := l.eachNode(func(n Node) error {
		if n.Name == nodes[0].Name {
			return nil
		}
		return l.makeStandby(ctx, nodes[0].Name, n.Name)
	})
	if err == nil && l.plan.hasVolume(nodes[0]) {
		err = l.moveWALToVolume(ctx, nodes[0].Name)
	}
	if err != nil {
		return err
	}
	return l.eachNode(func(n Node) error { return l.flush(n.Name) })
}

func (l *Lab) makePrimary(ctx context.Context, node string) error {
	f := l.plan.Facts
	_, err := l.runAs(ctx, node, "postgres", f.bindir()+"/initdb", "--pgdata", f.pgdata(),
		"--username", "postgres", "--auth", "peer", "--encoding", "UTF8", "--locale", "C.UTF-8", "--data-checksums",
		"--no-sync")
	if err != nil {
		return err
	}
	// Without its superuser attribute, the role still has the rights that the manual gives it.
	sql := "create role " + replUser + " login superuser replication in role pg_monitor; grant execute on function " +
		"pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean), pg_read_binary_file(text), " +
		"pg_read_binary_file(text, bigint, bigint, boolean), pg_show_all_file_settings(), pg_hba_file_rules() to " +
		replUser + "; grant select on pg_file_settings, pg_hba_file_rules to " + replUser + ";"
	// In single-user mode: there is no need to start a server for this.
	res, err := l.Exec(ctx, node, ExecOptions{User: "postgres", Stdin: strings.NewReader(sql + "\n")},
		f.bindir()+"/postgres", "--single", "-D", f.pgdata(), "-c", "config_file="+f.pgconf()+"/postgresql.conf", "-c",
		"logging_collector=off",
		// No standby is there yet to confirm the commit.
		"-c", "synchronous_standby_names=", "postgres")
	if err != nil {
		return err
	}
	if res.Code != 0 || strings.Contains(res.Stderr, "ERROR") {
		return fmt.Errorf("creating the role %s on %s: %s%s", replUser, node, res.Stdout, res.Stderr)
	}
	return nil
}

// makeStandby copies the primary's files, which are at rest, and runs the copy
// once as a standby, so that its shutdown is recorded as a standby's.
func (l *Lab) makeStandby(ctx context.Context, primary, node string) error {
	f := l.plan.Facts
	from := filepath.Join(nodeDir(l.dir, primary), "data")
	to := filepath.Join(nodeDir(l.dir, node), "data")
	if err := runTool(ctx, nil, "cp", "-a", from+"/.", to); err != nil {
		return err
	}
	if err := l.WriteFile(node, f.pgdata()+"/standby.signal", nil, 0o600, "postgres"); err != nil {
		return err
	}
	return l.runOnce(ctx, node)
}

// runOnce starts a node's instance, and shuts it down.
func (l *Lab) runOnce(ctx context.Context, node string) error {
	for _, action := range []string{"start", "stop"} {
		if err := l.PgCtl(ctx, node, action); err != nil {
			return err
		}
	}
	return nil
}

// PgCtl runs pg_ctl start, stop (fast), restart (fast) or promote on a node, as an
// administrator does by hand, and waits until it is done, unless further options say otherwise.
func (l *Lab) PgCtl(ctx context.Context, node, action string, options ...string) error {
	f := l.plan.Facts
	postmaster, _, _ := l.postgresProcesses(node) // pg_ctl says so if it needs one
	_, err := l.runAs(ctx, node, "postgres", append([]string{f.bindir() + "/pg_ctl", action, "--wait", "--silent",
		"--pgdata", f.pgdata(), "--log", "/var/log/postgresql/start.log", "--mode", "fast",
		"--options", "-c config_file=" + f.pgconf() + "/postgresql.conf"}, options...)...)
	if err != nil || action != "stop" || slices.Contains(options, "--no-wait") {
		return err
	}
	return Await(ctx, HangLimit, time.Millisecond, func(context.Context) error {
		// pg_ctl waits only until postmaster.pid is gone
		if now, runs := readProcess(postmaster.pid); runs && now.title == postmaster.title {
			return fmt.Errorf("the postmaster on %s has not exited", node)
		}
		return nil
	})
}

// ConfigurePostgres writes every powered node's configuration anew, with these settings added to
// or replacing those of the lab and of init, and has it read. Settings of an earlier call do not stay.
func (l *Lab) ConfigurePostgres(ctx context.Context, settings map[string]string) error {
	c := l.plan.Config
	c.PGConf = merged(merged(map[string]string{}, c.PGConf), settings)
	power, err := l.Power(ctx)
	if err != nil {
		return err
	}
	return l.eachNode(func(n Node) error {
		if !power[n.Name].Powered {
			return nil
		}
		file, text := "/postgresql.conf", pgConf(c, l.plan.Facts, l.Nodes(), n)
		if c.Init {
			file, text = changedSettings, renderSettings(settings)
		}
		if err := l.WriteFile(n.Name, l.PGConf()+file, []byte(text), 0o644, "postgres"); err != nil {
			return err
		}
		postmaster, _, err := l.postgresProcesses(n.Name)
		if err != nil {
			return nil // the next start reads it
		}
		return kill(unix.SIGHUP, postmaster) // a standby may answer no query
	})
}

// DataDir is where the host has a node's data directory; it is there without power, too, but for Config.Disks.
func (l *Lab) DataDir(node string) string {
	if l.plan.systemd() {
		return l.LogFile(node, l.PGData())
	}
	rel, _ := strings.CutPrefix(l.plan.Facts.pgdata(), dataInNode)
	return filepath.Join(nodeDir(l.dir, node), "data", rel)
}

// LogFile is where the host has a file that a node has written, by its path in
// the node; it is there without power, too.
func (l *Lab) LogFile(node, path string) string {
	return filepath.Join(nodeDir(l.dir, node), "upper", path)
}
