package check

import (
	"strings"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/sys/systemd"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// remoteUnit runs the agent on a Pacemaker Remote node.
const remoteUnit = "pacemaker_remote.service"

// postmasterUnit warns of an instance that Pacemaker has found running. It stays in the unit in which it was started,
// and systemd stops it with that unit.
func (j *checker) postmasterUnit() {
	const check = "service"
	unit, err := j.Host.Unit.Get()
	j.unanswered("unit-unasked", check, "in which unit PostgreSQL runs", err, "ps -o unit,pid,args -C postgres")
	if unit == "" {
		return
	}
	found := "PostgreSQL runs in " + unit
	if unit == systemd.Pacemaker || unit == remoteUnit {
		j.Pass(check, j.Node, found)
		return
	}
	// A restart does not suffice for a service. When the old postmaster exits, systemd runs the unit's ExecStop, which
	// stops the new one if that has started by then, as it has in a demotion.
	result, todo := "the next upgrade of PostgreSQL's package may stop it, and a switchover from it may fail",
		diagnosis.StandbyAndWait(j.Node)+"; "+diagnosis.Unstandby(j.Node)
	if strings.HasSuffix(unit, ".scope") || strings.HasPrefix(unit, "user@") {
		result, todo = "a logout may stop it, and a shutdown stops it without waiting for Pacemaker",
			diagnosis.RestartOn(j.Node)
	}
	if j.InMaintenanceMode() {
		todo = "end the maintenance mode, then " + todo
	}
	j.Warn("runs-in-other-unit", check, j.Node, found+": "+result,
		systemd.Pacemaker+", where it runs if Pacemaker has started it", todo)
}

// awaitedMounts warns of volumes that may be mounted only after Pacemaker has tried to start the instance.
func (j *checker) awaitedMounts() {
	const check = "mounts"
	mounts, err := j.Host.Mounts.Get()
	j.unanswered("mounts-unasked", check, "whether Pacemaker waits for the instance's volumes", err,
		"systemctl show --property=RequiresMountsFor "+systemd.Pacemaker)
	for _, m := range mounts {
		if m.Awaited {
			j.Pass(check, j.Node, systemd.Pacemaker+" waits for "+m.Point)
			continue
		}
		line, _ := systemd.MountDependency(m.Point)
		j.Warn("mount-not-awaited", check, j.Node, systemd.Pacemaker+" does not wait for "+m.Point+
			", which holds files of the instance",
			"a dependency: if the volume is mounted late at boot, PostgreSQL's start fails",
			"add "+line+" under [Unit] with systemctl edit "+systemd.Pacemaker)
	}
}

// needrestart warns of a node that lacks the package's file for needrestart, as after an installation of the binary
// alone.
func (j *checker) needrestart() {
	const check = "needrestart"
	services, err := j.Host.Restarted.Get()
	j.unanswered("needrestart-unasked", check, "whether needrestart leaves the cluster alone", err, "correct that file")
	if len(services) > 0 {
		j.Warn("needrestart", check, j.Node, "after the upgrade of a library, needrestart may restart "+
			console.And(services)+", which stops PostgreSQL",
			"an exception for the cluster's services, as the package of pgsqlms installs it",
			shell.Line("echo", needrestartLine)+" >>"+shell.Word(needrestartFile))
	}
}

// nameService warns while the agent makes up for DNS, which hides the trouble from everything else.
func (j *checker) nameService() {
	const check = "name service"
	switch hosts, err := j.Remembered.Get(); {
	case j.ConninfoErr != nil: // other conditions say why
	case err != nil:
		j.unanswered("name-service-unasked", check, "whether the nodes' names resolve", err, "run pgsqlms check again")
	case len(hosts) > 0:
		j.Warn("name-service-fails", check, j.Node,
			"lookups of "+strings.Join(hosts, ", ")+" are slow or fail, so the last known addresses are used",
			"an answer within "+names.Prompt.String(), "repair DNS, or add the names to /etc/hosts, on "+j.Node)
	case len(j.Misnamed) > 0:
		j.Warn("name-service-wrong", check, j.Node,
			"lookups of "+strings.Join(j.Misnamed, ", ")+" lack the address that Corosync has, so that one is used",
			"the same address in both", "correct DNS or /etc/hosts, on "+j.Node)
	}
}
