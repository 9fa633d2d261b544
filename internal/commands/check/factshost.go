package check

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/volumes"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/sys/systemd"
)

// Host is the place of this node's instance among systemd's units. Nothing is queried where systemd does not run.
type Host struct {
	Unit   maybe.Result[string]          // the unit in which the postmaster runs; empty if there is no postmaster
	Mounts maybe.Result[[]systemd.Mount] // those that hold the instance's directories

	Restarted maybe.Result[[]string] // the cluster's services that needrestart may restart
}

func askHost(ctx context.Context, i survey.Instance) (h Host) {
	if !systemd.Booted() {
		return h
	}
	var asked sync.WaitGroup
	asked.Go(func() { h.Unit = maybe.Of(postmasterUnit(ctx, i)) })
	h.Restarted = maybe.Of(restartedServices(os.DirFS("/")))
	h.Mounts = maybe.Of(instanceMounts(ctx, i))
	asked.Wait()
	return h
}

func postmasterUnit(ctx context.Context, i survey.Instance) (string, error) {
	p, err := survey.Look(ctx, i, (*pg.Instance).Processes)
	if err != nil || p.Postmaster == 0 {
		return "", err
	}
	return systemd.UnitOf(p.Postmaster)
}

func instanceMounts(ctx context.Context, i survey.Instance) ([]systemd.Mount, error) {
	dirs, err := survey.Look(ctx, i, func(of *pg.Instance) ([]string, error) {
		c := of.Config()
		return volumes.Directories(c.User, c.PGData, c.DataDir)
	})
	if err != nil {
		return nil, err
	}
	return systemd.System.MountsOf(ctx, dirs)
}

// startsManually reports whether an instance's start.conf keeps Debian's postgresql.service from starting it. If the
// file cannot be read, the service may start the instance.
func startsManually(ctx context.Context, i survey.Instance, major int) bool {
	path := filepath.Join(systemd.DebianConfigs, strconv.Itoa(major),
		systemd.DebianInstance(major, i.StartOpts, i.DataDir), "start.conf")
	text, err := survey.Look(ctx, i, func(*pg.Instance) ([]byte, error) {
		return safefile.ReadAs(i.User, path, maxStartConf)
	})
	return err == nil && isManual(string(text))
}

const maxStartConf = 64 << 10

// isManual reports whether the text of a start.conf says manual or disabled, see pg_createcluster(1).
func isManual(startConf string) bool {
	for line := range strings.Lines(startConf) {
		line, _, _ = strings.Cut(line, "#")
		if mode := strings.TrimSpace(line); mode != "" {
			return mode == "manual" || mode == "disabled"
		}
	}
	return false
}
