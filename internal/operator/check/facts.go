package check

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"pgsqlms/internal/command"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/names"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/rejoin"
	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/probe"
	"pgsqlms/internal/survey"
	"pgsqlms/internal/systemd"
	"pgsqlms/internal/wal"
)

// Facts are a survey plus what only `pgsqlms check` queries. Maps are by node.
type Facts struct {
	survey.Survey
	Version     string                          // this program's version
	Versions    probe.Result[map[string]string] // its version on the nodes that have published one
	AppName     string                          // application_name in this node's primary_conninfo
	Hosts       string                          // host in primary_conninfo, verbatim
	Sessions    string                          // target_session_attrs in primary_conninfo
	Database    string                          // dbname in primary_conninfo
	ConninfoErr error
	SelfTried   bool  // a replication connection from this node to itself was tried
	SelfErr     error // the result of that
	Checkups    map[string]survey.Checkup
	Replication map[string]survey.ReplicationTest
	Space       []datadir.Space
	SpaceErr    error
	OldData     probe.Result[[]rejoin.Kept] // the old data directories that rejoins have kept
	Files       probe.Result[rejoin.Files]  // of this node's instance
	Repair      RepairNeeds
	Units       probe.Result[map[string]string]   // what systemctl is-enabled says about PostgreSQL's own services
	Quorum      probe.Result[crm.Quorum]          // queried only with two nodes
	Fencers     map[string]probe.Result[[]string] // the devices with which this node could fence each other one
	// the record in this node's own copy of the CIB; queried only with the parameter sync
	OwnCopy   probe.Result[string]
	Detection probe.Result[crm.Detection] // how long Corosync takes to detect a lost node

	OutsiderWAL map[string]probe.Result[restored.Segment] // by outsider: the segment that it has last confirmed

	Filter probe.Result[bool] // see restored.TryFilter; of this node's server

	Remembered probe.Result[[]string] // the hosts for which the name service is slow or fails

	Subscriptions probe.Result[[]query.Subscription] // from this node's instance, which has the primary's catalog

	HealthSocket probe.Result[HealthSocket]
	Host         Host
	Watchdog     Watchdog
}

// askCheckups asks this node's instance directly, and the other nodes by conninfo.
func askCheckups(
	ctx context.Context, s *survey.Survey, conninfo pg.Conninfo, nodes []string,
) map[string]survey.Checkup {
	return survey.OfEach(nodes, func(node string) survey.Checkup {
		if node == s.Node {
			c, err := survey.Query(ctx, s.Instance, (*pg.Instance).Checkup)
			return survey.Checkup{Checkup: c, Err: err}
		}
		c, err := survey.QueryAt(ctx, s.Instance, (*pg.Instance).CheckupAt, conninfo.At(node))
		return survey.Checkup{Checkup: c, Err: err}
	})
}

// gather concurrently queries what a check needs beyond the survey.
func gather(ctx context.Context, cluster *crm.Cluster, s survey.Survey, version string) Facts {
	f := Facts{Survey: s, Version: version}
	longer, cancelLonger := command.WithTimeout(ctx, outsiderWait)
	defer cancelLonger()
	ctx, cancel := command.WithTimeout(ctx, survey.CheckWait)
	defer cancel()
	var asked sync.WaitGroup
	if s.StateErr == nil {
		asked.Go(func() {
			f.Versions = probe.Of(cluster.PrivateOfAllStrict(ctx, crm.VersionAttribute(s.Resource.Name)))
		})
	}
	asked.Go(func() { f.Detection = probe.Of(cluster.Detection(ctx)) })
	asked.Go(func() {
		f.Fencers = survey.OfEach(s.NodesToFence(), func(node string) probe.Result[[]string] {
			return probe.Of(cluster.Fencers(ctx, node))
		})
	})
	if s.StateErr == nil && s.Node != "" && survey.Parameters(s.Resource).Sync != "" {
		asked.Go(func() { f.OwnCopy = probe.Of(cluster.PropertyAt(ctx, s.Node, s.Resource.Name)) })
	}
	asked.Go(func() { f.Watchdog = askWatchdog(ctx, &s, cluster) })
	asked.Go(func() { f.HealthSocket = askHealthSocket(ctx) })
	if s.HasTwoNodes() {
		asked.Go(func() { f.Quorum = probe.Of(cluster.Quorum(ctx)) })
	}
	if s.Instance.Instance == nil { // its parameters are wrong
		f.ConninfoErr, f.SpaceErr = s.Local.Err, s.Local.Err
		asked.Wait()
		return f
	}
	asked.Go(func() { f.Space, f.SpaceErr = survey.Look(ctx, s.Instance, (*pg.Instance).Space) })
	asked.Go(func() {
		f.OldData = probe.Of(survey.Look(ctx, s.Instance, func(of *pg.Instance) ([]rejoin.Kept, error) {
			return rejoin.Of(of).KeptData()
		}))
	})
	asked.Go(func() {
		f.Files = probe.Of(survey.Ask(ctx, s.Instance, func(of *pg.Instance) (rejoin.Files, error) {
			return rejoin.Of(of).Files(ctx)
		}))
	})
	asked.Go(func() { f.Units = probe.Of(enabledUnits(ctx, s.Instance)) })
	asked.Go(func() { f.OutsiderWAL = tryOutsiders(longer, &s) })
	asked.Go(func() { f.Host = askHost(ctx, s.Instance) })
	conninfo, err := s.PrimaryConninfo(ctx)
	var there, here []string
	if f.ConninfoErr = err; err == nil {
		f.AppName, f.Hosts, f.Sessions, f.Database = conninfo.ApplicationName(), conninfo.Host(),
			conninfo.TargetSessionAttrs(), conninfo.Database()
		there = s.QueryableNodes()
		asked.Go(func() { f.Remembered = rememberedAmong(ctx, slices.Concat(s.CIB.NodeNames, conninfo.Names())) })
		asked.Go(func() { f.Repair = askRepairNeeds(ctx, &s, conninfo) })
	}
	if s.Local.OK() {
		here = []string{s.Node}
		asked.Go(func() { f.Subscriptions = probe.Of(survey.Query(ctx, s.Instance, (*pg.Instance).Subscriptions)) })
		asked.Go(func() { f.Filter = tryFilter(longer, s.Instance) })
	}
	if f.SelfTried = err == nil && s.Local.OK() && s.Node != ""; f.SelfTried {
		asked.Go(func() {
			_, f.SelfErr = survey.QueryAt(ctx, s.Instance, (*pg.Instance).TryReplication, conninfo.At(s.Node))
		})
	}
	asked.Go(func() { f.Checkups = askCheckups(ctx, &s, conninfo, append(here, there...)) })
	f.Replication = survey.OfEach(there, func(node string) survey.ReplicationTest {
		system, err := survey.QueryAt(ctx, s.Instance, (*pg.Instance).TryReplication, conninfo.At(node))
		return survey.ReplicationTest{System: system, Err: err}
	})
	asked.Wait()
	f.Resolve(context.WithoutCancel(ctx), survey.LookWait, strings.Split(f.Hosts, ",")...)
	return f
}

func tryFilter(ctx context.Context, i survey.Instance) probe.Result[bool] {
	return probe.Of(survey.Ask(ctx, i, func(of *pg.Instance) (bool, error) { return restored.TryFilter(ctx, of) }))
}

// rememberedAmong returns the hosts that this node reaches only by their last known addresses.
func rememberedAmong(ctx context.Context, hosts []string) probe.Result[[]string] {
	hosts = names.Among(hosts...)
	known := names.Default.Known(ctx, hosts)
	return probe.Of(slices.DeleteFunc(hosts, func(host string) bool { return !known[host].Remembered }), ctx.Err())
}

// outsiderWait limits the tests of restore_command, which may log in to another machine three times.
const outsiderWait = 15 * time.Second

// tryOutsiders has this node's restore_command fetch, for each outsider that streams, the segment that it has last
// confirmed.
func tryOutsiders(ctx context.Context, s *survey.Survey) map[string]probe.Result[restored.Segment] {
	confirming := slices.DeleteFunc(s.Outsiders(), func(name string) bool {
		row, _, _ := s.OutsiderRow(name)
		return row.Flush == nil || !s.Local.OK()
	})
	return survey.OfEach(confirming, func(name string) probe.Result[restored.Segment] {
		row, timeline, _ := s.OutsiderRow(name)
		return probe.Of(survey.Ask(ctx, s.Instance, func(i *pg.Instance) (restored.Segment, error) {
			archive, err := restored.Open(ctx, i)
			if err != nil {
				return restored.Segment{}, err
			}
			segment, _, err := archive.Segment(ctx, wal.Position{Timeline: timeline, LSN: *row.Flush - 1})
			if err == nil {
				err = archive.CheckAbsent(ctx)
			}
			return segment, err
		}))
	})
}

// Watchdog is what decides when this node's watchdog resets it.
type Watchdog struct {
	SBD         probe.Result[crm.SBD]
	QdeviceSync probe.Result[time.Duration]     // 0 without a qdevice
	Sleeps      probe.Result[map[string]string] // of Corosync's service; not asked unless sbd has a delay
}

// askWatchdog queries nothing in a cluster without sbd, or on a node that is left out of the fencing by watchdog.
func askWatchdog(ctx context.Context, s *survey.Survey, cluster *crm.Cluster) Watchdog {
	if !s.CIB.HasWatchdog() || s.CIB.WatchdogFencing() && !s.CIB.WatchdogCovers(s.Node) {
		return Watchdog{}
	}
	w := Watchdog{SBD: probe.Of(crm.ReadSBD("")), QdeviceSync: probe.Of(cluster.QdeviceSync(ctx))}
	if sbd, err := w.SBD.Get(); err == nil && sbd.Delay > 0 && systemd.Booted() {
		w.Sleeps = probe.Of(systemd.System.Sleeps(ctx, systemd.Corosync))
	}
	return w
}
