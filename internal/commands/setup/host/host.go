package host

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/process"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/sys/systemd"
)

// Editor adds the steps that change the operating system to the plan.
type Editor struct {
	*plan.Builder
	DB         *pg.Instance
	Postmaster int     // zero if none runs
	HasData    bool    // the data directory is neither empty nor left by an interrupted run
	SBD        crm.SBD // zero if the cluster has none
}

// Prepare appends the steps that make the operating system fit for an instance with files in these directories.
func (h Editor) Prepare(ctx context.Context, dirs []string) error {
	h.linkFenceAgent()
	if err := h.prepareUnits(ctx, dirs, true); err != nil {
		return err
	}
	return h.markPackages(ctx, hold, "hold the packages that you upgrade node by node")
}

// aptCommand is a command of apt-mark.
type aptCommand string

const (
	hold   aptCommand = "hold" // keeps unattended upgrades from replacing programs that run
	unhold aptCommand = "unhold"
)

// markPackages appends the step that holds or releases the packages of PostgreSQL and of the cluster.
func (h Editor) markPackages(ctx context.Context, mark aptCommand, text string) error {
	aptMark := h.Root + "/usr/bin/apt-mark"
	if _, err := os.Stat(aptMark); err != nil || !h.IsDebian() {
		return nil // other systems have no holds
	}
	held, err := runner.Run(ctx, runner.Cmd{Path: aptMark, Args: []string{"showhold"}})
	if err != nil {
		return err
	}
	packages := slices.DeleteFunc([]string{"postgresql-" + strconv.Itoa(h.Layout.Major), "pacemaker", "corosync"},
		func(name string) bool {
			return slices.Contains(strings.Fields(held.Stdout), name) == (mark == hold)
		})
	if len(packages) > 0 {
		h.AddProgram(text+": "+strings.Join(packages, ", "), nil, aptMark,
			append([]string{string(mark)}, packages...)...)
	}
	return nil
}

// AdviseHolds says how to do with an rpm system's tool what a hold does. An upgrade of Pacemaker's rpm restarts the
// service.
func (h Editor) AdviseHolds() {
	for _, tool := range []struct{ path, todo string }{
		{"/usr/bin/dnf", "add excludepkgs=postgresql*,pacemaker*,corosync* to /etc/dnf/dnf.conf"},
		{"/usr/bin/zypper", "zypper addlock 'postgresql*' 'pacemaker*' 'corosync*'"},
	} {
		if _, err := os.Stat(h.Root + tool.path); err == nil && !h.IsDebian() {
			h.Next = append(h.Next,
				"keep routine updates from restarting Pacemaker, which stops PostgreSQL on this node: "+tool.todo)
		}
	}
}

// runningUnit returns the service whose main process is the postmaster; empty if it was started in another way.
func (h Editor) runningUnit(ctx context.Context) (string, error) {
	if h.Postmaster == 0 || !h.HasSystemd() {
		return "", nil
	}
	unit, err := systemd.UnitOf(h.Postmaster)
	if err != nil || !strings.HasSuffix(unit, ".service") {
		return "", nil // a signal stops it
	}
	shown, err := h.Systemctl().Show(ctx, []string{unit}, "MainPID")
	if err != nil || shown[0]["MainPID"] != strconv.Itoa(h.Postmaster) {
		return "", err
	}
	return unit, nil
}

var ErrStillRuns = errors.New("PostgreSQL is still running")

// TakeFromService appends the steps that stop the instance, and keep the distribution's service from starting it again.
func (h Editor) TakeFromService(ctx context.Context) error {
	unit, err := h.runningUnit(ctx)
	if err != nil {
		return err
	}
	if h.Postmaster != 0 {
		h.addStop(unit)
	}
	if h.IsDebian() && h.HasData {
		h.AddEdit(h.ManualStartEdit())
	}
	if !h.HasSystemd() {
		return nil
	}
	units := h.BootUnits(ctx, h.Layout)
	if unit != "" && !slices.Contains(units, unit) {
		units = append(units, unit)
	}
	if len(units) == 0 {
		return nil
	}
	shown, err := h.Systemctl().Show(ctx, units, "UnitFileState")
	for n, properties := range shown {
		if properties["UnitFileState"] == "enabled" {
			h.AddProgram("disable "+units[n]+", so that only Pacemaker starts PostgreSQL", nil, string(h.Systemctl()),
				"disable", units[n])
		}
	}
	return err
}

// addStop appends the step that shuts the instance down: by its service if it has one, so that systemd does not restart
// it.
func (h Editor) addStop(unit string) {
	stop := runner.Cmd{Path: string(h.Systemctl()), Args: []string{"stop", unit}}
	s := plan.Step{Text: "stop PostgreSQL", Timeout: plan.ShutdownWait, ByHand: plan.ByHand(stop)}
	s.Do = plan.WithoutProgress(func(ctx context.Context) error { return plan.RunProgram(ctx, stop) })
	if unit == "" {
		s.ByHand = plan.ByHand(runner.Cmd{
			Path: h.Layout.Program("pg_ctl"), Args: []string{"stop", "-D", h.Layout.DataDir}, User: &h.Layout.User,
		})
		s.Do = plan.WithoutProgress(func(ctx context.Context) error { return h.DB.Shutdown(ctx, process.Fast) })
	}
	s.Until = func(context.Context) (missing, fatal error) {
		processes, err := h.DB.Processes()
		if processes.Running() {
			return ErrStillRuns, err
		}
		return nil, err
	}
	h.Steps = append(h.Steps, s)
}

// ManualStartEdit returns the edit after which Debian's postgresql.service leaves the instance alone.
func (h Editor) ManualStartEdit() plan.Edit {
	return h.UserFileEdit("keep Debian's service from starting the instance",
		filepath.Join(filepath.Dir(h.Layout.ConfigFile), "start.conf"), "manual\n")
}
