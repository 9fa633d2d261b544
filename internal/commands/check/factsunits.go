package check

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/sys/systemd"
)

// ErrNoSystemd means that it is unknown which services start at boot.
var ErrNoSystemd = errors.New("systemd does not run here")

// enabledUnits asks systemd about the services under which Debian's and PostgreSQL's own
// packages start an instance at boot.
func enabledUnits(ctx context.Context, i survey.Instance) (map[string]string, error) {
	if !systemd.Booted() {
		return nil, ErrNoSystemd
	}
	major, err := survey.Look(ctx, i, (*pg.Instance).Version)
	if errors.Is(err, datadir.ErrDataDirMissing) || errors.Is(err, datadir.ErrVersionMissing) {
		// a node without data, such as one that only provides quorum
		major = 0
	} else if err != nil {
		return nil, err
	}
	found := map[string]string{}
	for _, unit := range unitsOf(major, i.DataDir, i.StartOpts) {
		// It prints enabled, disabled, masked, ... and exits with 1 for most of them.
		result, err := runner.Run(ctx, runner.Cmd{Path: "/usr/bin/systemctl", Args: []string{"is-enabled", unit}})
		if err != nil {
			return nil, err
		}
		if found[unit], err = unitState(unit, result); err != nil {
			return nil, err
		}
	}
	if startsManually(ctx, i, major) {
		delete(found, allUnit)
	}
	return found, nil
}

// unitState returns the state that systemctl is-enabled printed. Older versions print none for a unit that does not
// exist, and exit as they do when systemd does not answer: only the message distinguishes the two.
func unitState(unit string, r runner.Result) (string, error) {
	if word := runner.FirstLine(r.Stdout); word != "" {
		return word, nil
	}
	if strings.Contains(r.Stderr, unit+": No such file or directory") {
		return "not-found", nil
	}
	return "",
		fmt.Errorf("systemctl is-enabled %s ended with exit code %d: %s", unit, r.Code, runner.FirstLine(r.Stderr))
}

// allUnit is the service with which Debian's packages start every instance whose start.conf says auto. PostgreSQL's own
// packages use it for an unversioned instance.
const allUnit = "postgresql.service"

// unitsOf returns the services that could start an instance. A major version of 0 means unknown.
func unitsOf(major int, dataDir, startOpts string) []string {
	units := []string{allUnit}
	if major == 0 {
		return units
	}
	return append(units, fmt.Sprintf("postgresql-%d.service", major),
		fmt.Sprintf("postgresql@%d-%s.service", major, systemd.DebianInstance(major, startOpts, dataDir)))
}

// EnabledAtBoot returns the units that systemd starts at boot. Debian's generator marks an instance with "auto" in its
// start.conf as enabled-runtime, whatever is enabled or disabled. Only postgresql.service wants that unit, so it is
// left out, and postgresql.service decides.
func EnabledAtBoot(units map[string]string) (found []string) {
	for _, unit := range slices.Sorted(maps.Keys(units)) {
		generated := strings.HasPrefix(unit, "postgresql@") && units[unit] == "enabled-runtime"
		if strings.HasPrefix(units[unit], "enabled") && !generated {
			found = append(found, unit)
		}
	}
	return found
}
