package httpserver

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/store/recordfile"
	"pgsqlms/metadata"
)

// Snapshot is the last known state of this node. Each part has its own time.
type Snapshot struct {
	Cluster        Cluster
	Database       Database
	pacemakerAlive bool // Pacemaker answers, or maintenance mode is on
	clusterValid   bool // its last answer is still valid for deciding on the primary
}

// Cluster is this node's state according to Pacemaker.
type Cluster struct {
	Asked       time.Time         `json:"asked,omitzero"`
	Named       time.Time         `json:"named,omitzero"` // when the node's name was asked for
	Node        string            `json:"node"`
	Nodes       []string          `json:"nodes"` // all nodes of the cluster
	Resource    string            `json:"resource"`
	Clone       string            `json:"clone"`
	Parameters  map[string]string `json:"parameters"` // of the resource; they locate the instance
	Record      string            `json:"record"`     // as election.ParseRecord reads it
	Confirms    bool              `json:"confirms"`   // commits may wait for this node
	Quorum      bool              `json:"quorum"`     // also true with no-quorum-policy=ignore
	Maintenance bool              `json:"maintenance"`
	Leaving     bool              `json:"leaving"` // the instance is being demoted or stopped

	NoLoadBalance bool `json:"noloadbalance,omitempty"` // the administrator keeps readers away
	Delayed       bool `json:"delayed,omitempty"`       // it has a recovery_min_apply_delay
	StandbySite   bool `json:"standby_site,omitempty"`  // the cluster follows another site
}

// Database is the state of the instance, limited to what load balancers may know.
type Database struct {
	Asked           time.Time    `json:"asked,omitzero"`
	Running         bool         `json:"running"` // it answers, or refuses for nothing but a lack of connections
	Standby         bool         `json:"standby"`
	RecordedPrimary bool         `json:"ours"` // a primary that the cluster's record knows
	End             wal.Position `json:"end"`  // of a primary

	Streams    bool    `json:"streams"`
	Cascades   bool    `json:"cascades,omitempty"` // it streams from another standby
	PrimaryLSN wal.LSN `json:"head"`               // the primary's last known LSN; zero if it is unknown or has expired
	Receive    wal.LSN `json:"receive"`
	Replay     wal.LSN `json:"replay"`
	Paused     bool    `json:"paused"`

	Standbys []Standby `json:"standbys"`

	// State that is carried from one probe to the next.
	LastPrimary PrimaryPosition `json:"heard,omitzero"`
	// the nodes that have streamed from this primary since Pacemaker last answered
	Followers []string  `json:"followers"`
	Followed  time.Time `json:"followed,omitzero"` // when all of them last did
}

// PrimaryPosition is the primary's end of WAL as a standby last knew it.
type PrimaryPosition struct {
	End     wal.Position `json:"end"`
	Current time.Time    `json:"current"` // when it was last known that no primary is further
}

// Standby is a standby that streams from this node.
type Standby struct {
	Name  string `json:"application_name"`
	State string `json:"state"`
	Sync  string `json:"sync_state"`
}

// databaseWait is how long an instance may take to answer.
const databaseWait = 2 * time.Second

// nodeNameValidity is how long the node's name is cached.
const nodeNameValidity = time.Minute

// Prober queries Pacemaker and PostgreSQL on this node.
type Prober struct {
	Surveyor survey.Surveyor
	Now      func() time.Time
	Environ  []string // says where the agent keeps its files
}

// Cluster queries Pacemaker. It returns last if there is no answer.
func (l Prober) Cluster(ctx context.Context, last Cluster) Cluster {
	node, named := last.Node, last.Named
	if age := l.Now().Sub(named); age < 0 || age > nodeNameValidity {
		node, named = "", l.Now()
	}
	f, err := l.Surveyor.Here(ctx, node)
	if err != nil {
		return last
	}
	c := clusterOf(f, named)
	c.Record = l.withOwnPromotion(c)
	return c
}

// withOwnPromotion returns the record, with a promotion of this node that the agent has stored and not yet written to
// the CIB. It reads only the copy in memory, so that no disk can hold it up.
func (l Prober) withOwnPromotion(c Cluster) string {
	file := recordfile.Of(l.Environ, c.Resource)
	inCIB, err := election.ParseRecord(c.Record)
	if err != nil || !file.IsCopied() {
		return c.Record
	}
	if stored, err := file.Read(); err == nil && stored.Record.BeginsPromotionAfter(inCIB, c.Node) {
		return stored.Record.String()
	}
	return c.Record
}

// Database queries the resource's instance. It returns last if the instance neither answers nor refuses.
func (l Prober) Database(ctx context.Context, c Cluster, last Database) Database {
	ctx, cancel := context.WithTimeout(ctx, databaseWait)
	defer cancel()
	asked := l.Now()
	i, err := l.Surveyor.Open(ctx, crm.Resource{Name: c.Resource, Params: c.Parameters})
	if err != nil {
		return last
	}
	d, err := askDatabase(ctx, i, c)
	if err != nil {
		return last
	}
	d.Asked = asked
	return l.carryOver(ctx, c, last, d)
}

// carryOver returns d with what is still valid of the previous result.
func (l Prober) carryOver(ctx context.Context, c Cluster, last, d Database) Database {
	d.noteFollowers(c, last)
	switch {
	case !d.Standby:
	case d.PrimaryLSN != 0:
		d.LastPrimary = PrimaryPosition{wal.Position{Timeline: d.End.Timeline, LSN: d.PrimaryLSN}, d.Asked}
	case isRecent(d.Asked, last.LastPrimary.Current, primaryLSNValidity):
		// it expires then, because a primary may have written meanwhile
		d.LastPrimary, d.PrimaryLSN = last.LastPrimary, max(last.LastPrimary.End.LSN, d.Receive)
		if !isRecent(d.Asked, d.LastPrimary.Current, noPrimaryValidity) &&
			l.noPrimarySince(ctx, c, d.LastPrimary.End.Timeline) {
			d.LastPrimary.Current = d.Asked
		}
	}
	return d
}

// noPrimaryValidity is how long Pacemaker is not asked again whether there is a primary, because it is busy with the
// failover.
const noPrimaryValidity = 3 * time.Second

// noPrimarySince reports whether no primary runs, and none was promoted after timeline t. It is false without a quorum
// and in maintenance mode, where one may run that Pacemaker does not see.
func (l Prober) noPrimarySince(ctx context.Context, c Cluster, t wal.Timeline) bool {
	record, err := election.ParseRecord(c.Record)
	if err != nil || record.History.Timeline != t || c.Maintenance {
		return false
	}
	state, err := survey.Bounded(ctx, survey.ToolWait, l.Surveyor.Cluster.State)
	f := survey.Survey{State: state, Resource: crm.Resource{Name: c.Resource}}
	return err == nil && state.Quorum && f.PromotedNode() == ""
}

// noteFollowers records when all known standbys last streamed from here, which proves that no other node was promoted.
// One standby is not enough, because it may keep streaming from here after another's promotion. A client such as
// pg_receivewal proves nothing.
func (d *Database) noteFollowers(c Cluster, last Database) {
	d.Followed = last.Followed
	if !c.Asked.After(last.Asked) {
		d.Followers = slices.Clone(last.Followers)
	}
	streams := func(node string) bool {
		return slices.ContainsFunc(d.Standbys, func(s Standby) bool {
			return strings.EqualFold(s.Name, node) && (s.State == "streaming" || s.State == "catchup")
		})
	}
	for _, node := range c.Nodes {
		if node != c.Node && streams(node) && !slices.Contains(d.Followers, node) {
			d.Followers = append(d.Followers, node)
		}
	}
	if d.RecordedPrimary && len(d.Followers) > 0 &&
		!slices.ContainsFunc(d.Followers, func(node string) bool { return !streams(node) }) {
		d.Followed = d.Asked
	}
}

func clusterOf(f survey.Survey, named time.Time) Cluster {
	r, text := f.Resource, f.CIB.Record(f.Resource.Name)
	record, err := election.ParseRecord(text)
	self := f.ReadTopology().Node(f.Node)
	return Cluster{
		NoLoadBalance: self.NoLoadBalance, Delayed: self.Delay > 0, StandbySite: r.Params[metadata.RemotePrimary] != "",
		Asked: f.Taken, Named: named, Node: f.Node, Nodes: f.CIB.NodeNames, Resource: r.Name, Clone: r.Clone,
		Parameters: r.Params, Record: text, Confirms: err == nil && record.WaitsFor(f.Node),
		Quorum:      f.CIB.Quorum || f.CIB.NoQuorumPolicy() == crm.NoQuorumIgnore,
		Maintenance: ocf.IsTrue(f.CIB.Properties["maintenance-mode"]),
		Leaving:     f.CIB.UnderWay(r.Name, f.Node, "demote") || f.CIB.UnderWay(r.Name, f.Node, "stop"),
	}
}

func askDatabase(ctx context.Context, i survey.Instance, c Cluster) (Database, error) {
	s, err := askStatus(ctx, i)
	switch {
	case query.IsTooManyConnections(err): // its clients are served, so it must not lose them for that
		return databaseFromControl(ctx, i, c)
	case query.IsTimeout(err), errors.Is(err, survey.ErrHangs):
		return Database{}, err
	case err != nil && refusesOnlyUs(ctx, i, err):
		return databaseFromControl(ctx, i, c)
	case err != nil:
		return Database{}, nil // it does not serve, which is an answer
	}
	d := Database{
		Running: true, Standby: s.InRecovery, End: s.Current, Paused: s.ReplayPaused, Streams: s.Streams(),
		Standbys: []Standby{},
	}
	for _, one := range s.Standbys {
		d.Standbys = append(d.Standbys, Standby{one.ApplicationName, one.State, one.SyncState})
	}
	if !s.InRecovery {
		d.RecordedPrimary = isRecordedPrimary(ctx, i, c, s.Current.Timeline)
		return d, nil
	}
	if s.Receive != nil {
		d.Receive = *s.Receive
	}
	if s.Replay != nil {
		d.Replay = *s.Replay
	}
	if s.Receiver != nil {
		d.End.Timeline = s.Receiver.Timeline
		if d.Streams && s.Receiver.End != nil {
			d.PrimaryLSN = max(*s.Receiver.End, d.Receive)
		}
	}
	if s.Route.Upstream != "" {
		d.Cascades, d.PrimaryLSN = true, askPrimaryLSN(ctx, i, d)
	}
	return d, nil
}

// refusesOnlyUs reports whether a server that refused the connection is ready for its clients, as when its socket is
// gone or pg_hba.conf requires a password.
func refusesOnlyUs(ctx context.Context, i survey.Instance, refused error) bool {
	status, err := survey.Look(ctx, i, func(of *pg.Instance) (pg.PostmasterStatus, error) {
		return of.PostmasterStatus(), nil
	})
	return err == nil && status == pg.StatusReady && !query.IsStartingUp(refused)
}

// databaseFromControl reads the role from pg_control, for an instance that refuses this program's connection.
func databaseFromControl(ctx context.Context, i survey.Instance, c Cluster) (Database, error) {
	control, err := survey.Query(ctx, i, (*pg.Instance).Control)
	if err != nil {
		return Database{}, err
	}
	d := Database{
		Running: true, Standby: control.State != datadir.StateInProduction, End: wal.Position{
			Timeline: control.Timeline,
		},
	}
	d.RecordedPrimary = !d.Standby && isRecordedPrimary(ctx, i, c, control.Timeline)
	return d, nil
}

// isRecordedPrimary reports whether the cluster's record names this node as the primary of a timeline.
func isRecordedPrimary(ctx context.Context, i survey.Instance, c Cluster, t wal.Timeline) bool {
	record, err := election.ParseRecord(c.Record)
	if err != nil {
		return false
	}
	h, err := survey.Ask(ctx, i, func(of *pg.Instance) (wal.History, error) { return of.History(t) })
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, survey.ErrHangs) {
		return false
	}
	if err != nil {
		h = wal.History{Timeline: t} // as the agent does without the file
	}
	return record.IsPrimary(c.Node, h)
}

// askStatus runs the same query as the agent's monitor.
func askStatus(ctx context.Context, i survey.Instance) (query.Status, error) {
	return survey.Ask(ctx, i, func(of *pg.Instance) (query.Status, error) {
		c, err := of.Connect(ctx)
		if err != nil {
			return query.Status{}, err
		}
		defer c.Close()
		return c.Status(ctx)
	})
}
