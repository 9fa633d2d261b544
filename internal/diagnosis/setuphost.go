package diagnosis

import (
	"strings"

	"pgsqlms/internal/shell"
	"pgsqlms/internal/systemd"
)

// remoteUnit runs the agent on a Pacemaker Remote node.
const remoteUnit = "pacemaker_remote.service"

// postmasterUnit warns of an instance that Pacemaker has found running. It stays in the unit in which it was started, and
// systemd stops it with that unit.
func (j *checker) postmasterUnit() {
	const check = "service"
	unit, err := j.Host.Unit.Get()
	j.unanswered("unit-unasked", check, "in which unit PostgreSQL runs", err, "systemctl status PID, with the first line of postmaster.pid")
	if unit == "" {
		return
	}
	found, stopper := "PostgreSQL runs in "+unit, "stopping that unit, as the next upgrade of its package does,"
	if strings.HasSuffix(unit, ".scope") || strings.HasPrefix(unit, "user@") {
		stopper = "a logout, or the end of that session at a shutdown,"
	}
	if unit == systemd.Pacemaker || unit == remoteUnit {
		j.pass(check, j.Node, found)
		return
	}
	todo := restartOn(j.Node)
	if j.InMaintenanceMode() {
		todo = "end the maintenance mode, then " + todo
	}
	j.warn("runs-in-other-unit", check, j.Node, found+": "+stopper+" can stop the instance without Pacemaker's knowledge",
		systemd.Pacemaker+", where the instance runs if Pacemaker has started it", todo)
}

// awaitedMounts warns of volumes that may be mounted only after Pacemaker has tried to start the instance.
func (j *checker) awaitedMounts() {
	const check = "mounts"
	mounts, err := j.Host.Mounts.Get()
	j.unanswered("mounts-unasked", check, "whether Pacemaker waits for the instance's volumes", err, "systemctl show --property=RequiresMountsFor "+systemd.Pacemaker)
	for _, m := range mounts {
		if m.Awaited {
			j.pass(check, j.Node, systemd.Pacemaker+" waits for "+m.Point)
			continue
		}
		j.warn("mount-not-awaited", check, j.Node, systemd.Pacemaker+" does not wait for "+m.Point+", which holds files of the instance",
			"a dependency: if the volume is mounted late at boot, PostgreSQL's start fails",
			"add RequiresMountsFor="+shell.Word(m.Point)+" under [Unit] with systemctl edit "+systemd.Pacemaker)
	}
}
