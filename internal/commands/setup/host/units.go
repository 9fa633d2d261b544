package host

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/sys/systemd"
)

// prepareUnits appends the steps that sbd needs. With own, it also writes this resource's drop-ins, for an instance
// with files in these directories.
func (h Editor) prepareUnits(ctx context.Context, dirs []string, own bool) error {
	if !h.HasSystemd() {
		return nil
	}
	changed, err := h.suitSBD(ctx)
	if err != nil {
		return err
	}
	if own {
		changed = h.AddEdit(h.mountsEdit(dirs)) || changed
		changed = h.IsDebian() && h.AddEdit(h.reloadEdit()) || changed
	}
	// after an interruption
	shown, err := h.Systemctl().Show(ctx, []string{systemd.Pacemaker, systemd.Corosync}, "NeedDaemonReload")
	isStale := func(unit systemd.Properties) bool { return unit["NeedDaemonReload"] == "yes" }
	if changed || slices.ContainsFunc(shown, isStale) {
		h.addDaemonReload()
	}
	return err
}

func (h Editor) addDaemonReload() {
	h.AddProgram("have systemd read its units again", nil, string(h.Systemctl()), "daemon-reload")
}

const unitSection = "[Unit]"

// mountsEdit returns the edit that makes Pacemaker wait for the instance's volumes at boot. It keeps the directories
// that the file has, and removes all other lines: a stored file may have the line breaks of a directory's name,
// and what followed them.
func (h Editor) mountsEdit(dirs []string) plan.Edit {
	path := h.dropIn(systemd.Pacemaker)
	old, _ := h.Read(plan.Edit{Path: path, Root: true}) // AddEdit reports the error
	lines, foreign := []string{unitSection}, []string{}
	for line := range strings.SplitSeq(old, "\n") {
		switch {
		case systemd.IsMountDependency(line):
			lines = append(lines, line)
		case line != "" && line != unitSection:
			foreign = append(foreign, line)
		}
	}
	if len(foreign) > 0 {
		h.Checks.Warn("systemd", "", fmt.Sprintf("%s has the lines %q, which are removed", path, foreign),
			"only RequiresMountsFor=",
			"if they are yours, add them with systemctl edit "+systemd.Pacemaker+
				"; otherwise a database superuser may have had root's rights here")
	}
	for _, dir := range dirs {
		line, exact := systemd.MountDependency(dir)
		if !exact {
			h.Checks.Warn("systemd", "",
				fmt.Sprintf("the directory %q has an unprintable character, so Pacemaker waits only for the volume "+
					"of a parent", dir),
				"a name that a unit can hold", "find out who has named it so, and rename it")
		}
		if !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return plan.FileEdit("have Pacemaker wait for the instance's volumes at boot", path, strings.Join(lines, "\n")+"\n")
}

// reloadEdit returns the edit by which Debian's postgresql.service reloads this instance. By itself it reloads only
// those that run in a unit of their own, and reports success.
func (h Editor) reloadEdit() plan.Edit {
	major, name := h.DebianName(h.Layout)
	reload, err := systemd.Command("/usr/bin/pg_ctlcluster", "--skip-systemctl-redirect", major+"-"+name, "reload")
	text := "[Service]\nExecReload=" + reload + "\n"
	e := plan.FileEdit("have \"service postgresql reload\" reach the instance", h.dropIn(debianService), text)
	e.Change = func(string) (string, error) { return text, err }
	return e
}

// dropIn returns the path of this resource's additions to a unit.
func (h Editor) dropIn(unit string) string {
	return filepath.Join(h.Root, "/etc/systemd/system", unit+".d", "pgsqlms-"+h.Resource+".conf")
}

// MendUnits is prepareUnits for a node that may have been set up by hand, and then gets no drop-in of the resource.
func (h Editor) MendUnits(ctx context.Context) error {
	h.linkFenceAgent()
	return h.prepareUnits(ctx, nil, h.IsPrepared())
}
