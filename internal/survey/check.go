package survey

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"pgsqlms/internal/command"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/rejoin"
	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/probe"
	"pgsqlms/internal/systemd"
)

// checkWait limits the queries that follow the survey. A healthy cluster needs a tenth of it.
const checkWait = 3 * time.Second

// CheckFacts are a survey plus what only `pgsqlms check` queries. Maps are by node.
type CheckFacts struct {
	Survey
	Version     string                          // this program's version
	Versions    probe.Result[map[string]string] // its version on the nodes that have published one
	AppName     string                          // application_name in this node's primary_conninfo
	Hosts       string                          // host in primary_conninfo, verbatim
	Sessions    string                          // target_session_attrs in primary_conninfo
	Database    string                          // dbname in primary_conninfo
	ConninfoErr error
	SelfTried   bool  // a replication connection from this node to itself was tried
	SelfErr     error // the result of that
	Checkups    map[string]Checkup
	Replication map[string]ReplicationTest
	Space       []pg.Space
	SpaceErr    error
	OldData     probe.Result[[]rejoin.Kept] // the old data directories that rejoins have kept
	Files       probe.Result[rejoin.Files]  // of this node's instance
	Repair      RepairNeeds
	Units       probe.Result[map[string]string]   // what systemctl is-enabled says about PostgreSQL's own services
	Quorum      probe.Result[crm.Quorum]          // queried only with two nodes
	Fencers     map[string]probe.Result[[]string] // the devices with which this node could fence each other one
	OwnCopy     probe.Result[string]              // the record in this node's own copy of the CIB; queried only with the parameter sync
	Detection   probe.Result[crm.Detection]       // how long Corosync takes to detect a lost node

	OutsiderWAL map[string]probe.Result[restored.Segment] // by outsider: the segment that it has last confirmed

	HealthSocket probe.Result[HealthSocket]
	Host         Host
	Watchdog     Watchdog
}

// Checkup is an instance's report of its settings, slots and clock.
type Checkup struct {
	pg.Checkup
	Err error
}

// ReplicationTest is the result of a replication connection: the server's system identifier, or an error.
type ReplicationTest struct {
	System string
	Err    error
}

// ForCheck concurrently queries what a check needs beyond the survey.
func ForCheck(ctx context.Context, cluster *crm.Cluster, s Survey, version string) CheckFacts {
	f := CheckFacts{Survey: s, Version: version}
	longer, cancelLonger := command.WithTimeout(ctx, outsiderWait)
	defer cancelLonger()
	ctx, cancel := command.WithTimeout(ctx, checkWait)
	defer cancel()
	var asked sync.WaitGroup
	if s.StateErr == nil {
		asked.Go(func() { f.Versions = probe.Of(cluster.PrivateOfAllStrict(ctx, crm.VersionAttribute(s.Resource.Name))) })
	}
	asked.Go(func() { f.Detection = probe.Of(cluster.Detection(ctx)) })
	asked.Go(func() {
		f.Fencers = ofEach(s.NodesToFence(), func(node string) probe.Result[[]string] { return probe.Of(cluster.Fencers(ctx, node)) })
	})
	if s.StateErr == nil && s.Node != "" && Parameters(s.Resource).Sync != "" {
		asked.Go(func() { f.OwnCopy = probe.Of(cluster.PropertyAt(ctx, s.Node, s.Resource.Name)) })
	}
	asked.Go(func() { f.Watchdog = s.askWatchdog(ctx, cluster) })
	asked.Go(func() { f.HealthSocket = askHealthSocket(ctx) })
	if s.HasTwoNodes() {
		asked.Go(func() { f.Quorum = probe.Of(cluster.Quorum(ctx)) })
	}
	if s.Instance.Instance == nil { // its parameters are wrong
		f.ConninfoErr, f.SpaceErr = s.Local.Err, s.Local.Err
		asked.Wait()
		return f
	}
	asked.Go(func() { f.Space, f.SpaceErr = s.Instance.Space(ctx) })
	asked.Go(func() { f.OldData = probe.Of(s.Instance.OldData(ctx)) })
	asked.Go(func() { f.Files = probe.Of(s.Instance.Files(ctx)) })
	asked.Go(func() { f.Units = probe.Of(enabledUnits(ctx, s.Instance)) })
	asked.Go(func() { f.OutsiderWAL = s.tryOutsiders(longer) })
	asked.Go(func() { f.Host = askHost(ctx, s.Instance) })
	conninfo, err := s.conninfo(ctx)
	var there, here []string
	if f.ConninfoErr = err; err == nil {
		f.AppName, f.Hosts, f.Sessions, f.Database = conninfo.ApplicationName(), conninfo.Host(), conninfo.TargetSessionAttrs(), conninfo.Database()
		there = s.QueryableNodes()
		asked.Go(func() { f.Repair = s.askRepairNeeds(ctx, conninfo) })
	}
	if s.Local.OK() {
		here = []string{s.Node}
	}
	if f.SelfTried = err == nil && s.Local.OK() && s.Node != ""; f.SelfTried {
		asked.Go(func() { _, f.SelfErr = s.Instance.TryReplication(ctx, conninfo.At(s.Node)) })
	}
	asked.Go(func() {
		f.Checkups = ofEach(append(here, there...), func(node string) Checkup {
			if node == s.Node {
				c, err := s.Instance.Checkup(ctx)
				return Checkup{c, err}
			}
			c, err := s.Instance.CheckupAt(ctx, conninfo.At(node))
			return Checkup{c, err}
		})
	})
	f.Replication = ofEach(there, func(node string) ReplicationTest {
		system, err := s.Instance.TryReplication(ctx, conninfo.At(node))
		return ReplicationTest{system, err}
	})
	asked.Wait()
	f.Resolve(context.WithoutCancel(ctx), LookWait, strings.Split(f.Hosts, ",")...)
	return f
}

// ErrNoSystemd means that it is unknown which services start at boot.
var ErrNoSystemd = errors.New("systemd does not run here")

// enabledUnits asks systemd about the services under which Debian's and PostgreSQL's own
// packages start an instance at boot.
func enabledUnits(ctx context.Context, i Instance) (map[string]string, error) {
	if !systemd.Booted() {
		return nil, ErrNoSystemd
	}
	major, err := i.Version(ctx)
	if errors.Is(err, pg.ErrDataDirMissing) || errors.Is(err, pg.ErrVersionMissing) { // a node without data, such as one that only provides quorum
		major = 0
	} else if err != nil {
		return nil, err
	}
	found := map[string]string{}
	for _, unit := range unitsOf(major, i.DataDir, i.startOpts) {
		// It prints enabled, disabled, masked, ... and exits with 1 for most of them.
		result, err := command.Run(ctx, command.Cmd{Path: "/usr/bin/systemctl", Args: []string{"is-enabled", unit}})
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

// unitState returns the state that systemctl is-enabled printed. Older versions print none for a unit that does not exist,
// and exit as they do when systemd does not answer: only the message distinguishes the two.
func unitState(unit string, r command.Result) (string, error) {
	if word := command.FirstLine(r.Stdout); word != "" {
		return word, nil
	}
	if strings.Contains(r.Stderr, unit+": No such file or directory") {
		return "not-found", nil
	}
	return "", fmt.Errorf("systemctl is-enabled %s ended with exit code %d: %s", unit, r.Code, command.FirstLine(r.Stderr))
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
	return append(units, fmt.Sprintf("postgresql-%d.service", major), fmt.Sprintf("postgresql@%d-%s.service", major, systemd.DebianInstance(major, startOpts, dataDir)))
}

// EnabledAtBoot returns the units that systemd starts at boot. Debian's generator marks an instance with "auto" in its start.conf
// as enabled-runtime, whatever is enabled or disabled. Only postgresql.service wants that unit, so it is left out, and
// postgresql.service decides.
func EnabledAtBoot(units map[string]string) (found []string) {
	for _, unit := range slices.Sorted(maps.Keys(units)) {
		generated := strings.HasPrefix(unit, "postgresql@") && units[unit] == "enabled-runtime"
		if strings.HasPrefix(units[unit], "enabled") && !generated {
			found = append(found, unit)
		}
	}
	return found
}
