package setup

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/systemd"
)

// prepareUnits appends the steps that write this resource's drop-ins, for an instance with files in these directories.
func (p *planner) prepareUnits(ctx context.Context, dirs []string) error {
	if !p.hasSystemd() {
		return nil
	}
	changed := p.addEdit(p.mountsEdit(dirs))
	changed = p.isDebian() && p.addEdit(p.reloadEdit()) || changed
	shown, err := p.systemctl().Show(ctx, []string{systemd.Pacemaker}, "NeedDaemonReload") // after an interruption
	if err == nil && (changed || shown[0]["NeedDaemonReload"] == "yes") {
		p.addProgram("have systemd read its units again", nil, string(p.systemctl()), "daemon-reload")
	}
	return err
}

const unitSection = "[Unit]"

// mountsEdit returns the edit that makes Pacemaker wait for the instance's volumes at boot. It keeps the directories that the file
// has, and removes all other lines: earlier releases wrote the line breaks in a directory's name, and what followed them.
func (p *planner) mountsEdit(dirs []string) edit {
	path := p.dropIn(systemd.Pacemaker)
	old, _ := p.read(edit{path: path, root: true}) // addEdit reports the error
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
		p.warn("systemd", fmt.Sprintf("%s has the lines %q, which are removed", path, foreign), "only RequiresMountsFor=",
			"if they are yours, add them with systemctl edit "+systemd.Pacemaker+"; otherwise a database superuser may have had root's rights here")
	}
	for _, dir := range dirs {
		line, exact := systemd.MountDependency(dir)
		if !exact {
			p.warn("systemd", fmt.Sprintf("the directory %q has an unprintable character, so Pacemaker waits only for the volume of a parent", dir),
				"a name that a unit can hold", "find out who has named it so, and rename it")
		}
		if !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return fileEdit("have Pacemaker wait for the instance's volumes at boot", path, strings.Join(lines, "\n")+"\n")
}

// reloadEdit returns the edit by which Debian's postgresql.service reloads this instance. By itself it reloads only those that
// run in a unit of their own, and reports success.
func (p *planner) reloadEdit() edit {
	major, name := p.debianName(p.layout)
	reload, err := systemd.Command("/usr/bin/pg_ctlcluster", "--skip-systemctl-redirect", major+"-"+name, "reload")
	text := "[Service]\nExecReload=" + reload + "\n"
	e := fileEdit("have \"service postgresql reload\" reach the instance", p.dropIn("postgresql.service"), text)
	e.change = func(string) (string, error) { return text, err }
	return e
}

// dropIn returns the path of this resource's additions to a unit.
func (p *planner) dropIn(unit string) string {
	return filepath.Join(p.Root, "/etc/systemd/system", unit+".d", "pgsqlms-"+p.Resource+".conf")
}

// mendUnits is prepareUnits for a node that may have been set up by hand, and then gets no drop-in.
func (p *planner) mendUnits(ctx context.Context) error {
	if text, err := p.read(edit{path: p.dropIn(systemd.Pacemaker), root: true}); err != nil || text == "" {
		return err
	}
	return p.prepareUnits(ctx, nil)
}
