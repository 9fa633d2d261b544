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

	"pgsqlms/internal/command"
	"pgsqlms/internal/pg/process"
	"pgsqlms/internal/systemd"
)

// prepareHost appends the steps that make the operating system fit for an instance with files in these directories.
func (p *planner) prepareHost(ctx context.Context, dirs []string) error {
	if err := p.prepareUnits(ctx, dirs); err != nil {
		return err
	}
	const needrestart = "/etc/needrestart/conf.d"
	if _, err := os.Stat(p.Root + needrestart); err == nil {
		p.addEdit(fileEdit("keep needrestart from restarting the cluster", p.Root+needrestart+"/pgsqlms.conf",
			"$nrconf{override_rc}{qr(^(corosync|pacemaker|sbd))} = 0;\n"))
	}
	return p.holdPackages(ctx)
}

// holdPackages appends the step that keeps unattended upgrades from replacing programs that run.
func (p *planner) holdPackages(ctx context.Context) error {
	aptMark := p.Root + "/usr/bin/apt-mark"
	if _, err := os.Stat(aptMark); err != nil || !p.isDebian() {
		return nil //nolint:nilerr // other systems have no holds
	}
	held, err := command.Run(ctx, command.Cmd{Path: aptMark, Args: []string{"showhold"}})
	if err != nil {
		return err
	}
	packages := slices.DeleteFunc([]string{"postgresql-" + strconv.Itoa(p.layout.Major), "pacemaker", "corosync"}, func(name string) bool {
		return slices.Contains(strings.Fields(held.Stdout), name)
	})
	if len(packages) > 0 {
		p.addProgram("hold the packages that you upgrade node by node: "+strings.Join(packages, ", "), nil, aptMark, append([]string{"hold"}, packages...)...)
	}
	return nil
}

// adviseHolds says how to do with an rpm system's tool what holdPackages does. An upgrade of Pacemaker's rpm restarts the service.
func (p *planner) adviseHolds() {
	for _, tool := range []struct{ path, todo string }{
		{"/usr/bin/dnf", "add excludepkgs=postgresql*,pacemaker*,corosync* to /etc/dnf/dnf.conf"},
		{"/usr/bin/zypper", "zypper addlock 'postgresql*' 'pacemaker*' 'corosync*'"},
	} {
		if _, err := os.Stat(p.Root + tool.path); err == nil && !p.isDebian() {
			p.Next = append(p.Next, "keep routine updates from restarting Pacemaker, which stops PostgreSQL on this node: "+tool.todo)
		}
	}
}

// runningUnit returns the service whose main process is the postmaster; empty if it was started in another way.
func (p *planner) runningUnit(ctx context.Context) (string, error) {
	if p.data.postmaster == 0 || !p.hasSystemd() {
		return "", nil
	}
	unit, err := systemd.UnitOf(p.data.postmaster)
	if err != nil || !strings.HasSuffix(unit, ".service") {
		return "", nil //nolint:nilerr // a signal stops it
	}
	shown, err := p.systemctl().Show(ctx, []string{unit}, "MainPID")
	if err != nil || shown[0]["MainPID"] != strconv.Itoa(p.data.postmaster) {
		return "", err
	}
	return unit, nil
}

var errStillRuns = errors.New("PostgreSQL is still running")

// takeFromService appends the steps that stop the instance, and keep the distribution's service from starting it again.
func (p *planner) takeFromService(ctx context.Context) error {
	unit, err := p.runningUnit(ctx)
	if err != nil {
		return err
	}
	if p.data.postmaster != 0 {
		p.addStop(unit)
	}
	if p.isDebian() && p.data.contents != nothing && p.data.contents != unfinished {
		p.addEdit(p.manualStartEdit())
	}
	if !p.hasSystemd() {
		return nil
	}
	units := p.bootUnits(ctx)
	if unit != "" && !slices.Contains(units, unit) {
		units = append(units, unit)
	}
	if len(units) == 0 {
		return nil
	}
	shown, err := p.systemctl().Show(ctx, units, "UnitFileState")
	for n, properties := range shown {
		if properties["UnitFileState"] == "enabled" {
			p.addProgram("disable "+units[n]+", so that only Pacemaker starts PostgreSQL", nil, string(p.systemctl()), "disable", units[n])
		}
	}
	return err
}

// addStop appends the step that shuts the instance down: by its service if it has one, so that systemd does not restart it.
func (p *planner) addStop(unit string) {
	stop := command.Cmd{Path: string(p.systemctl()), Args: []string{"stop", unit}}
	s := Step{Text: "stop PostgreSQL", Timeout: shutdownWait, ByHand: byHand(stop)}
	s.Do = withoutProgress(func(ctx context.Context) error { return runProgram(ctx, stop) })
	if unit == "" {
		s.ByHand = byHand(command.Cmd{Path: p.layout.Program("pg_ctl"), Args: []string{"stop", "-D", p.layout.DataDir}, User: &p.layout.User})
		s.Do = withoutProgress(func(ctx context.Context) error { return p.db.Shutdown(ctx, process.Fast) })
	}
	s.Until = func(context.Context) (missing, fatal error) {
		processes, err := p.db.Processes()
		if processes.Running() {
			return errStillRuns, err
		}
		return nil, err
	}
	p.Steps = append(p.Steps, s)
}

// manualStartEdit returns the edit after which Debian's postgresql.service leaves the instance alone.
func (p *planner) manualStartEdit() edit {
	return p.userFileEdit("keep Debian's service from starting the instance", filepath.Join(filepath.Dir(p.layout.ConfigFile), "start.conf"), "manual\n")
}

// bootUnits returns the distribution's service for this instance, if it has one.
func (p *planner) bootUnits(ctx context.Context) []string {
	if major, name := p.debianName(p.layout); major != "" {
		return []string{fmt.Sprintf("postgresql@%s-%s.service", major, name)}
	}
	if unit, dataDir := p.serviceOf(ctx, p.layout.User, p.layout.BinDir); dataDir == filepath.Clean(p.layout.DataDir) {
		return []string{unit}
	}
	return nil
}
