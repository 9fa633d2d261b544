package survey

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/pg/unlogged"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
)

// The timeouts of a survey. Together they limit how long a person waits; a healthy cluster answers in a tenth of the
// time. Each stretches to the patience of its context, which the flag --query-timeout sets.
const (
	SurveyWait = 8 * time.Second // for the whole survey
	// for one of Pacemaker's tools, which normally takes some 50 ms, and seconds on a loaded machine
	ToolWait      = 5 * time.Second
	InstanceWait  = 1200 * time.Millisecond // for the local instance to answer
	LookWait      = 500 * time.Millisecond  // for a user, a setting, pg_controldata
	trialWait     = 2 * time.Second         // for postgres to read its configuration, concurrently with the rest
	NeighbourWait = 1200 * time.Millisecond // for the other nodes, concurrently
)

// queriesInSequence is how many slow queries a survey has time for, one after the other.
const queriesInSequence = 4

// Survey is the raw facts about the cluster. The basic sources have their error in a field next to them. A new probe
// should be a maybe.Result, with an entry in diagnosis.unansweredConditions.
type Survey struct {
	Taken   time.Time
	Node    string // this node's name in the cluster; empty if unknown
	NodeErr error  // why it is empty

	Waited time.Duration // the timeout for each of Pacemaker's tools

	State      crm.State // live, from crm_mon; see Own
	StateErr   error
	CIB        crm.CIB
	cibErr     error
	FromDisk   bool  // CIB is this node's copy on disk, without a status section
	LiveCIBErr error // why the live CIB could not be read

	Beside []string // the other resources of this agent that run on some node

	Resource     crm.Resource
	Instance     Instance
	NoInstance   bool // this node has no PostgreSQL, so only Pacemaker was asked
	Local        Answer
	Processes    pg.Processes // set if the local instance did not answer
	ProcessesErr error
	Control      datadir.ControlData // set if it did not answer, and none of its processes runs
	ControlErr   error
	HasBackup    maybe.Result[bool] // asked if it did not answer: whether it has a backup that was never started

	Stall       maybe.Result[query.Stall] // of the primary's commits
	BinariesErr error                     // set if the instance answers: datadir.ErrBinary, or why that is unknown

	Others    map[string]Answer                    // by node
	Waits     map[string]maybe.Result[query.Waits] // by node
	ByAddress Answer                               // from the address in primary_conninfo, whose node is not known
	Address   string                               // that address, or a list; valid if ByAddress is OK
	Site      SiteAnswer                           // from the site that this cluster follows, if it does
	Resolved  Resolved                             // the hosts that are compared with the cluster's own

	Configurations map[string]maybe.Result[settings.Snapshot] // by node; see AskConfigurations

	Next maybe.Result[map[string]pg.NextStart] // by node: what its agent publishes about the next start

	Unlogged maybe.Result[unlogged.List] // see AskUnlogged

	Start maybe.Result[pg.StartTrial] // a trial start of this node's instance, if that has answered

	Diverged    map[string]journal.Divergence // by node, as each publishes it, even after a rejoin; nil if not queried
	DivergedErr error

	Statuses  maybe.Result[map[string]nodereport.Status] // by node; see StatusOf
	Readiness Readiness

	Votes maybe.Result[map[string]string] // the ballots of the online nodes

	Stored maybe.Result[map[string]election.StoredSummary] // by node; see AskForForecast

	Corosync maybe.Result[crm.Quorum]
	Qdevice  maybe.Result[bool] // whether Corosync has one; queried only if NeedsQdevice

	BeingReplaced []string // the nodes for which crm.AwaitsReplacement holds on this node

	WatchdogWait time.Duration         // see crm.AdvisedWatchdogWait; only if sbd runs
	SBD          maybe.Result[crm.SBD] // this node's; only if sbd runs
}

// Answer is one instance's report, or the error of querying it.
type Answer struct {
	Report query.Report
	Err    error
}

func (a Answer) OK() bool { return a.Err == nil }

var (
	ErrNotAsked   = maybe.ErrNotAsked
	ErrNoConninfo = errors.New("primary_conninfo is not set")
)

// Surveyor takes surveys.
type Surveyor struct {
	Cluster      *crm.Cluster
	resource     string // the resource to look at; empty for the only one
	CIBFile      string
	CorosyncFile string
	Certain      bool     // get the parameters from Pacemaker itself, if it can supply them
	Hanging      *Hanging // the queries that hung storage has not returned

	Trial   *newdata.Trial       // remembers from one survey to the next
	Default func(crm.CIB) string // if set, it chooses the resource when none is named
}

// ForWholeSurvey returns the context for all queries of a survey.
func ForWholeSurvey(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, max(SurveyWait, queriesInSequence*runner.MaxTimeout(ctx)))
}

// NewSurveyor returns a Surveyor for a resource, or for the only one if the name is empty.
func NewSurveyor(environment []string, resource string) Surveyor {
	return Surveyor{
		Cluster: crm.New(runner.Variable(environment, "HA_SBIN_DIR"), environment), resource: resource,
		CIBFile: crm.CIBFile, CorosyncFile: crm.CorosyncFile, Hanging: &Hanging{}, Trial: &newdata.Trial{},
	}
}

// Look takes a full survey. It fails only if the cluster has no resource to look at, or several: then there is nothing
// to show.
func (s Surveyor) Look(ctx context.Context, now time.Time) (Survey, error) {
	return s.lookWith(ctx, now, func(Instance) {})
}

// LookLocked is Look that takes the lock of a rejoin before it inspects this node's instance. The lock is nil if it
// cannot be taken, and a later attempt reports why. Otherwise the caller closes it, also after an error.
func (s Surveyor) LookLocked(ctx context.Context, now time.Time) (f Survey, lock *newdata.Rejoin, err error) {
	f, err = s.lookWith(ctx, now, func(i Instance) {
		if held, err := i.LockRejoin(); err == nil {
			lock = held
		}
	})
	return f, lock, err
}

// lookWith is Look, and calls prepare before any query of this node's instance.
func (s Surveyor) lookWith(ctx context.Context, now time.Time, prepare func(Instance)) (Survey, error) {
	ctx, cancel := ForWholeSurvey(ctx)
	defer cancel()
	f, err := s.Begin(ctx, now)
	if err != nil || !f.NoInstance && !errors.Is(f.Local.Err, ErrNotAsked) {
		return f, err
	}
	var asked sync.WaitGroup
	if f.StateErr == nil {
		s.askAgents(ctx, &f, &asked)
	}
	if f.StateErr == nil && len(f.ClusterSources().DivergedNow()) > 0 {
		asked.Go(func() { f.Diverged, f.DivergedErr = s.AskDiverged(ctx, f.Resource.Name) })
	}
	if f.NoInstance {
		asked.Wait()
		return f, nil
	}
	prepare(f.Instance)
	f.askLocal(ctx)
	if f.Local.OK() {
		asked.Go(func() { f.Start = maybe.Of(QueryFor(ctx, trialWait, f.Instance, (*pg.Instance).TryStart)) })
	}
	var site []SiteAnswer
	if address := f.FollowedSite(); address != "" {
		asked.Go(func() { site = f.AskHosts(ctx, address) })
	}
	f.askOtherNodes(ctx)
	asked.Go(func() { f.Stall = f.askStall(ctx) })
	f.Resolve(ctx, LookWait, f.senders()...)
	f.askReadiness(ctx)
	asked.Wait()
	f.askNeeds(ctx)
	f.Site = MostTelling(f.Identified(site))
	return f, nil
}

// Begin takes the part of a survey that needs no PostgreSQL: Pacemaker's status, the resource, and the location of its
// local instance. An error in the latter is put into Local.Err.
func (s Surveyor) Begin(ctx context.Context, now time.Time) (Survey, error) {
	f := Survey{
		Taken: now, Waited: max(ToolWait, runner.MaxTimeout(ctx)), Local: Answer{Err: ErrNotAsked},
		ByAddress: Answer{Err: ErrNotAsked}, Others: map[string]Answer{},
	}
	s.askPacemaker(ctx, &f)
	s.askWatchdog(&f)
	for _, node := range f.CIB.NodeNames {
		if crm.AwaitsReplacement(s.CorosyncFile, node) {
			f.BeingReplaced = append(f.BeingReplaced, node)
		}
	}
	var err error
	if f.Resource, err = s.choose(f); err != nil {
		return f, err
	}
	for _, other := range f.CIB.Resources {
		if other.Name != f.Resource.Name && len(f.State.NotStopped(other.Name)) > 0 {
			f.Beside = append(f.Beside, other.Name)
		}
	}
	f.State = f.Own(f.State)
	if f.Node != "" && f.HasNotJoined(f.Node) { // its PostgreSQL is not the cluster's
		return f, fmt.Errorf("%s has not joined %s; to do: pgsqlms join, or run this on a node that has joined", f.Node,
			f.Resource.Name)
	}
	s.askParameters(ctx, &f)
	if f.Instance, err = OpenInstance(ctx, f.Resource); err != nil {
		f.Local.Err = err
	}
	f.Instance.Hanging = s.Hanging
	if f.NoInstance = f.lacksInstance(ctx); f.NoInstance {
		f.Instance, f.Local.Err = Instance{Hanging: s.Hanging}, OpenError{Err: ErrNoInstance}
	}
	return f, nil
}

func (s Surveyor) askPacemaker(ctx context.Context, f *Survey) {
	ctx, cancel := runner.WithTimeout(ctx, ToolWait)
	defer cancel()
	var asked sync.WaitGroup
	asked.Go(func() { f.State, f.StateErr = s.Cluster.State(ctx) })
	asked.Go(func() { f.CIB, f.cibErr = s.Cluster.CIB(ctx) })
	asked.Go(func() { f.Node, f.NodeErr = s.Cluster.NodeName(ctx) })
	asked.Wait()
	if f.cibErr != nil {
		live := f.cibErr
		if f.CIB, f.cibErr = crm.CIBOnDisk(s.CIBFile); f.cibErr == nil {
			f.CIB, f.FromDisk, f.LiveCIBErr = f.CIB.WithoutRemovedNodes(s.CorosyncFile), true, live
		} else {
			f.cibErr = fmt.Errorf("%w; and %w", live, f.cibErr)
		}
	}
	if f.Node == "" {
		f.Node = nameByHost(f.CIB.NodeNames)
	}
	if f.Node != "" {
		f.NodeErr = nil
	}
}

// PrivateAttribute returns the values of a private attribute, by node.
func (s Surveyor) PrivateAttribute(ctx context.Context, attribute string) (map[string]string, error) {
	ctx, cancel := runner.WithTimeout(ctx, ToolWait)
	defer cancel()
	return s.Cluster.PrivateOfAllStrict(ctx, attribute)
}

// nameByHost returns the host name, if the cluster has a node of that name. It is the fallback when Pacemaker does not
// run here.
func nameByHost(nodes []string) string {
	host, err := os.Hostname()
	if err != nil {
		return ""
	}
	short, _, _ := strings.Cut(host, ".")
	for _, name := range nodes {
		if name == host || name == short {
			return name
		}
	}
	return ""
}

// ChoiceError means that the administrator must choose a resource, or choose another one.
type ChoiceError struct{ error }

func notChosen(format string, args ...any) error { return ChoiceError{fmt.Errorf(format, args...)} }

// choose returns the requested resource, or the only one.
func (s Surveyor) choose(f Survey) (crm.Resource, error) {
	if errors.Is(f.cibErr, fs.ErrPermission) {
		return crm.Resource{}, NeedsRoot(fmt.Errorf("the cluster's configuration cannot be read: %w", f.cibErr))
	}
	if f.cibErr != nil {
		return crm.Resource{},
			fmt.Errorf("the cluster's configuration cannot be read: %w; to do: run it as root on a node of the "+
				"cluster; on a new node, Pacemaker must have started once", f.cibErr)
	}
	var names []string
	for _, r := range f.CIB.Resources {
		names = append(names, r.Name)
	}
	if s.resource == "" && s.Default != nil {
		s.resource = s.Default(f.CIB)
	}
	if s.resource != "" {
		r, found := f.CIB.Resource(s.resource)
		if !found {
			return r, notChosen("--resource: the cluster has no resource %q of ocf:heartbeat:%s, found %s", s.resource,
				crm.AgentType, console.OrNone(names))
		}
		return r, nil
	}
	switch len(f.CIB.Resources) {
	case 0:
		return crm.Resource{},
			fmt.Errorf("the cluster has no resource of ocf:heartbeat:%s; to do: create one with pgsqlms init",
				crm.AgentType)
	case 1:
		return f.CIB.Resources[0], nil
	}
	return crm.Resource{},
		notChosen("the cluster has more than one resource of ocf:heartbeat:%s; say which with --resource, one of %s",
			crm.AgentType, console.OrNone(names))
}

// NeedsName reports whether the cluster has, or may have, another resource than the requested one, which need not exist
// yet.
func (s Surveyor) NeedsName(ctx context.Context) bool {
	cib, err := Bounded(ctx, ToolWait, s.Cluster.CIB)
	if err != nil {
		cib, err = crm.CIBOnDisk(s.CIBFile)
	}
	return err != nil || slices.ContainsFunc(cib.Resources, func(r crm.Resource) bool {
		return r.Name != s.resource && r.Clone != s.resource
	})
}

// askLocal queries this node's instance. If it does not answer, it inspects its processes and pg_control.
func (s *Survey) askLocal(ctx context.Context) {
	s.Local.Report, s.Local.Err = QueryFor(ctx, InstanceWait, s.Instance, (*pg.Instance).Report)
	if s.Local.OK() { // a running server answers whatever bindir is now
		_, s.BinariesErr = Look(ctx, s.Instance, func(of *pg.Instance) (any, error) { return nil, of.CheckBinaries() })
		return
	}
	s.Processes, s.ProcessesErr = Look(ctx, s.Instance, (*pg.Instance).Processes)
	s.HasBackup = maybe.Of(Look(ctx, s.Instance, (*pg.Instance).BackupLabel))
	s.ControlErr = ErrNotAsked
	if s.ProcessesErr == nil && !s.Processes.Running() {
		s.Control, s.ControlErr = QueryFor(ctx, LookWait, s.Instance, (*pg.Instance).Control)
	}
}

// askOtherNodes queries the other nodes' instances as this node's WAL receiver would connect to a primary: as the same
// user, at their node names. Their pg_hba.conf may refuse that; the primary also reports what is sent to each standby.
func (s *Survey) askOtherNodes(ctx context.Context) {
	conninfo, err := Bounded(ctx, LookWait, s.PrimaryConninfo)
	err = hideLocalTimeout(err)
	ctx, cancel := runner.WithTimeout(ctx, NeighbourWait)
	defer cancel()
	var asked sync.WaitGroup
	if err == nil && (!s.Local.OK() || s.Local.Report.InRecovery) {
		s.Address = conninfo.Host()
		asked.Go(func() { s.ByAddress = s.Ask(ctx, conninfo) })
	}
	s.Others = OfEach(s.QueryableNodes(), func(node string) Answer {
		if err != nil {
			return Answer{Err: err}
		}
		return s.Ask(ctx, conninfo.At(node))
	})
	asked.Wait()
}

// hideLocalTimeout keeps only the text of a timeout on this node, which must not be taken for the silence of another
// server.
func hideLocalTimeout(err error) error {
	if query.IsTimeout(err) {
		return errors.New(err.Error())
	}
	return err
}

// ErrOtherCluster means that a name or an address leads to a server outside this cluster.
var ErrOtherCluster = errors.New("the server there is not of this cluster")

func (s *Survey) Ask(ctx context.Context, c pg.Conninfo) Answer {
	report, err := QueryAt(ctx, s.Instance, (*pg.Instance).ReportAt, c)
	switch {
	case err != nil:
	case s.Local.OK() && report.System != s.Local.Report.System:
		err = fmt.Errorf("%w: its system identifier is %s, this node's is %s", ErrOtherCluster, report.System,
			s.Local.Report.System)
	case s.Local.OK() && report.Started.Equal(s.Local.Report.Started) && report.InRecovery == s.Local.Report.InRecovery:
		err = fmt.Errorf("%w: the name leads to this node itself", ErrOtherCluster)
	}
	return Answer{report, err}
}
