package check

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/poolpause"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/sys/systemd"
)

// Facts are a survey plus what only `pgsqlms check` queries. Maps are by node.
type Facts struct {
	survey.Survey
	Version     string                          // this program's version
	Versions    maybe.Result[map[string]string] // its version on the nodes that have published one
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
	OldData     maybe.Result[[]newdata.Kept] // the old data directories that rejoins have kept
	Files       maybe.Result[newdata.Files]  // of this node's instance
	Repair      RepairNeeds
	Units       maybe.Result[map[string]string]   // what systemctl is-enabled says about PostgreSQL's own services
	Quorum      maybe.Result[crm.Quorum]          // queried only with two nodes
	Fencers     map[string]maybe.Result[[]string] // the devices with which this node could fence each other one
	// the record in this node's own copy of the CIB; queried only with the parameter sync
	OwnCopy   maybe.Result[string]
	Detection maybe.Result[crm.Detection] // how long Corosync takes to detect a lost node

	OutsiderWAL map[string]maybe.Result[restored.Segment] // by outsider: the segment that it has last confirmed

	Filter maybe.Result[bool] // see restored.TryFilter; of this node's server

	Remembered maybe.Result[[]string] // the hosts for which the name service is slow or fails
	Misnamed   []string               // the nodes for which it lacks the address that Corosync has

	Subscriptions maybe.Result[[]query.Subscription] // from this node's instance, which has the primary's catalog

	HealthSocket maybe.Result[HealthSocket]
	Host         Host
	Watchdog     Watchdog
	Lease        Lease
	Pools        diagnosis.Findings // what a switchover from this node would find of the stored pools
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
func gather(ctx context.Context, cluster *crm.Cluster, s survey.Survey, version string, environ []string) Facts {
	f := Facts{Survey: s, Version: version}
	longer, cancelLonger := runner.WithTimeout(ctx, outsiderWait)
	defer cancelLonger()
	ctx, cancel := runner.WithTimeout(ctx, survey.CheckWait)
	defer cancel()
	var asked sync.WaitGroup
	if s.StateErr == nil {
		asked.Go(func() {
			f.Versions = maybe.Of(cluster.PrivateOfAllStrict(ctx, crm.VersionAttribute(s.Resource.Name)))
		})
	}
	asked.Go(func() { f.Detection = maybe.Of(cluster.Detection(ctx)) })
	asked.Go(func() { f.Fencers = askFencers(ctx, &s, cluster) })
	if s.StateErr == nil && s.Node != "" && survey.Parameters(s.Resource).Sync != "" {
		asked.Go(func() { f.OwnCopy = maybe.Of(cluster.PropertyAt(ctx, s.Node, s.Resource.Name)) })
	}
	asked.Go(func() { f.Watchdog = askWatchdog(ctx, &s, cluster) })
	asked.Go(func() { f.Lease = askLease(ctx, &s) })
	asked.Go(func() { f.HealthSocket = askHealthSocket(ctx) })
	asked.Go(func() { f.Pools = askPools(ctx, &s, environ) })
	if s.HasTwoNodes() {
		asked.Go(func() { f.Quorum = maybe.Of(cluster.Quorum(ctx)) })
	}
	if s.Instance.Instance == nil { // its parameters are wrong
		f.ConninfoErr, f.SpaceErr = s.Local.Err, s.Local.Err
		asked.Wait()
		return f
	}
	f.askDisks(ctx, &s, &asked)
	asked.Go(func() { f.Units = maybe.Of(enabledUnits(ctx, s.Instance)) })
	asked.Go(func() { f.OutsiderWAL = tryOutsiders(longer, &s) })
	asked.Go(func() { f.Host = askHost(ctx, s.Instance) })
	conninfo, err := s.PrimaryConninfo(ctx)
	var there, here []string
	if f.ConninfoErr = err; err == nil {
		f.AppName, f.Hosts, f.Sessions, f.Database = conninfo.ApplicationName(), conninfo.Host(),
			conninfo.TargetSessionAttrs(), conninfo.Database()
		there = s.QueryableNodes()
		asked.Go(func() { f.lookUp(ctx, slices.Concat(s.CIB.NodeNames, conninfo.Names())) })
		asked.Go(func() { f.Repair = askRepairNeeds(ctx, &s, conninfo) })
	}
	if s.Local.OK() {
		here = []string{s.Node}
		asked.Go(func() { f.Subscriptions = maybe.Of(survey.Query(ctx, s.Instance, (*pg.Instance).Subscriptions)) })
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

func askFencers(ctx context.Context, s *survey.Survey, cluster *crm.Cluster) map[string]maybe.Result[[]string] {
	return survey.OfEach(s.NodesToFence(), func(node string) maybe.Result[[]string] {
		devices, err := cluster.Fencers(ctx, node)
		resetsNothing := func(name string) bool { return name == s.CIB.LeaseDevice() }
		return maybe.Of(slices.DeleteFunc(devices, resetsNothing), err)
	})
}

func askPools(ctx context.Context, s *survey.Survey, environ []string) (found diagnosis.Findings) {
	poolpause.CheckPools(ctx, &found, poolpause.Stored(&found, *s, environ, ""), s.VirtualIPs(), "")
	return found
}

func tryFilter(ctx context.Context, i survey.Instance) maybe.Result[bool] {
	return maybe.Of(survey.Ask(ctx, i, func(of *pg.Instance) (bool, error) { return restored.TryFilter(ctx, of) }))
}

// lookUp finds the hosts that this node reaches only by other addresses than the name service gives.
func (f *Facts) lookUp(ctx context.Context, hosts []string) {
	hosts = names.Among(hosts...)
	known := names.Default.Known(ctx, hosts)
	f.Misnamed = slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return !known[host].Corrected })
	f.Remembered = maybe.Of(slices.DeleteFunc(hosts, func(host string) bool { return !known[host].Remembered }),
		ctx.Err())
}

// outsiderWait limits the tests of restore_command, which may log in to another machine three times.
const outsiderWait = 15 * time.Second

// tryOutsiders has this node's restore_command fetch, for each outsider that streams, the segment that it has last
// confirmed.
func tryOutsiders(ctx context.Context, s *survey.Survey) map[string]maybe.Result[restored.Segment] {
	confirming := slices.DeleteFunc(s.Outsiders(), func(name string) bool {
		row, _, _ := s.OutsiderRow(name)
		return row.Flush == nil || !s.Local.OK()
	})
	return survey.OfEach(confirming, func(name string) maybe.Result[restored.Segment] {
		row, timeline, _ := s.OutsiderRow(name)
		return maybe.Of(survey.Ask(ctx, s.Instance, func(i *pg.Instance) (restored.Segment, error) {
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
	SBD         maybe.Result[crm.SBD]
	QdeviceSync maybe.Result[time.Duration]  // 0 without a qdevice
	Sleeps      maybe.Result[systemd.Sleeps] // of Corosync's service; not asked unless sbd has a delay
}

// askWatchdog queries nothing in a cluster without sbd, or on a node that is left out of the fencing by watchdog.
func askWatchdog(ctx context.Context, s *survey.Survey, cluster *crm.Cluster) Watchdog {
	if !s.CIB.HasWatchdog() || s.CIB.WatchdogFencing() && !s.CIB.WatchdogCovers(s.Node) {
		return Watchdog{}
	}
	w := Watchdog{SBD: maybe.Of(crm.ReadSBD("")), QdeviceSync: maybe.Of(cluster.QdeviceSync(ctx))}
	if sbd, err := w.SBD.Get(); err == nil && sbd.Delay > 0 && systemd.Booted() {
		w.Sleeps = maybe.Of(systemd.System.Sleeps(ctx, systemd.Corosync, systemd.CorosyncDelayFile))
	}
	return w
}

// askDisks starts the looks at this node's volumes and files.
func (f *Facts) askDisks(ctx context.Context, s *survey.Survey, asked *sync.WaitGroup) {
	asked.Go(func() { f.Space, f.SpaceErr = survey.Look(ctx, s.Instance, (*pg.Instance).Space) })
	asked.Go(func() {
		f.OldData = maybe.Of(survey.Look(ctx, s.Instance, func(of *pg.Instance) ([]newdata.Kept, error) {
			return newdata.Of(of).KeptData()
		}))
	})
	asked.Go(func() {
		f.Files = maybe.Of(survey.Ask(ctx, s.Instance, func(of *pg.Instance) (newdata.Files, error) {
			return newdata.Of(of).Files(ctx)
		}))
	})
}
