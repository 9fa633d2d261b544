package setup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/pg"

	"pgsqlms/internal/command"
	"pgsqlms/internal/pg/process"
	"pgsqlms/internal/systemd"
)

// hostEditor adds the steps that change the operating system to the plan.
type hostEditor struct {
	*builder
	db         *pg.Instance
	postmaster int  // zero if none runs
	hasData    bool // the data directory is neither empty nor left by an interrupted run
}

// prepareHost appends the steps that make the operating system fit for an instance with files in these directories.
func (h hostEditor) prepareHost(ctx context.Context, dirs []string) error {
	if err := h.prepareUnits(ctx, dirs); err != nil {
		return err
	}
	const needrestart = "/etc/needrestart/conf.d"
	if _, err := os.Stat(h.Root + needrestart); err == nil {
		h.addEdit(fileEdit("keep needrestart from restarting the cluster", h.Root+needrestart+"/pgsqlms.conf",
			"$nrconf{override_rc}{qr(^(corosync|pacemaker|sbd))} = 0;\n"))
	}
	return h.holdPackages(ctx)
}

// holdPackages appends the step that keeps unattended upgrades from replacing programs that run.
func (h hostEditor) holdPackages(ctx context.Context) error {
	aptMark := h.Root + "/usr/bin/apt-mark"
	if _, err := os.Stat(aptMark); err != nil || !h.isDebian() {
		return nil //nolint:nilerr // other systems have no holds
	}
	held, err := command.Run(ctx, command.Cmd{Path: aptMark, Args: []string{"showhold"}})
	if err != nil {
		return err
	}
	packages := slices.DeleteFunc([]string{"postgresql-" + strconv.Itoa(h.layout.Major), "pacemaker", "corosync"}, func(name string) bool {
		return slices.Contains(strings.Fields(held.Stdout), name)
	})
	if len(packages) > 0 {
		h.addProgram("hold the packages that you upgrade node by node: "+strings.Join(packages, ", "), nil, aptMark, append([]string{"hold"}, packages...)...)
	}
	return nil
}

// adviseHolds says how to do with an rpm system's tool what holdPackages does. An upgrade of Pacemaker's rpm restarts the service.
func (h hostEditor) adviseHolds() {
	for _, tool := range []struct{ path, todo string }{
		{"/usr/bin/dnf", "add excludepkgs=postgresql*,pacemaker*,corosync* to /etc/dnf/dnf.conf"},
		{"/usr/bin/zypper", "zypper addlock 'postgresql*' 'pacemaker*' 'corosync*'"},
	} {
		if _, err := os.Stat(h.Root + tool.path); err == nil && !h.isDebian() {
			h.Next = append(h.Next, "keep routine updates from restarting Pacemaker, which stops PostgreSQL on this node: "+tool.todo)
		}
	}
}

// runningUnit returns the service whose main process is the postmaster; empty if it was started in another way.
func (h hostEditor) runningUnit(ctx context.Context) (string, error) {
	if h.postmaster == 0 || !h.hasSystemd() {
		return "", nil
	}
	unit, err := systemd.UnitOf(h.postmaster)
	if err != nil || !strings.HasSuffix(unit, ".service") {
		return "", nil //nolint:nilerr // a signal stops it
	}
	shown, err := h.systemctl().Show(ctx, []string{unit}, "MainPID")
	if err != nil || shown[0]["MainPID"] != strconv.Itoa(h.postmaster) {
		return "", err
	}
	return unit, nil
}

var errStillRuns = errors.New("PostgreSQL is still running")

// takeFromService appends the steps that stop the instance, and keep the distribution's service from starting it again.
func (h hostEditor) takeFromService(ctx context.Context) error {
	unit, err := h.runningUnit(ctx)
	if err != nil {
		return err
	}
	if h.postmaster != 0 {
		h.addStop(unit)
	}
	if h.isDebian() && h.hasData {
		h.addEdit(h.manualStartEdit())
	}
	if !h.hasSystemd() {
		return nil
	}
	units := h.bootUnits(ctx, h.layout)
	if unit != "" && !slices.Contains(units, unit) {
		units = append(units, unit)
	}
	if len(units) == 0 {
		return nil
	}
	shown, err := h.systemctl().Show(ctx, units, "UnitFileState")
	for n, properties := range shown {
		if properties["UnitFileState"] == "enabled" {
			h.addProgram("disable "+units[n]+", so that only Pacemaker starts PostgreSQL", nil, string(h.systemctl()), "disable", units[n])
		}
	}
	return err
}

// addStop appends the step that shuts the instance down: by its service if it has one, so that systemd does not restart it.
func (h hostEditor) addStop(unit string) {
	stop := command.Cmd{Path: string(h.systemctl()), Args: []string{"stop", unit}}
	s := Step{Text: "stop PostgreSQL", Timeout: shutdownWait, ByHand: byHand(stop)}
	s.Do = withoutProgress(func(ctx context.Context) error { return runProgram(ctx, stop) })
	if unit == "" {
		s.ByHand = byHand(command.Cmd{Path: h.layout.Program("pg_ctl"), Args: []string{"stop", "-D", h.layout.DataDir}, User: &h.layout.User})
		s.Do = withoutProgress(func(ctx context.Context) error { return h.db.Shutdown(ctx, process.Fast) })
	}
	s.Until = func(context.Context) (missing, fatal error) {
		processes, err := h.db.Processes()
		if processes.Running() {
			return errStillRuns, err
		}
		return nil, err
	}
	h.Steps = append(h.Steps, s)
}

// manualStartEdit returns the edit after which Debian's postgresql.service leaves the instance alone.
func (h hostEditor) manualStartEdit() edit {
	return h.userFileEdit("keep Debian's service from starting the instance", filepath.Join(filepath.Dir(h.layout.ConfigFile), "start.conf"), "manual\n")
}

// bootUnits returns the distribution's service for an instance, if it has one.
func (m Machine) bootUnits(ctx context.Context, l layout) []string {
	if major, name := m.debianName(l); major != "" {
		return []string{fmt.Sprintf("postgresql@%s-%s.service", major, name)}
	}
	if unit, dataDir := m.serviceOf(ctx, l.User, l.BinDir); dataDir == filepath.Clean(l.DataDir) {
		return []string{unit}
	}
	return nil
}
