package health

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/survey"
	"pgsqlms/internal/wal"
)

// Look is what was last found on this node. Each part says when that was.
type Look struct {
	Cluster  Cluster
	Database Database
	answers  bool // Pacemaker does, or need not
	counts   bool // what it said of the primary
}

// Cluster is what Pacemaker says of this node.
type Cluster struct {
	Asked       time.Time         `json:"asked,omitzero"`
	Named       time.Time         `json:"named,omitzero"` // when the node's name was asked for
	Node        string            `json:"node"`
	Nodes       []string          `json:"nodes"` // all of the cluster
	Resource    string            `json:"resource"`
	Clone       string            `json:"clone"`
	Parameters  map[string]string `json:"parameters"` // by which the instance is found
	Record      string            `json:"record"`     // as election.ParseRecord reads it
	Confirms    bool              `json:"confirms"`   // commits may wait for this node
	Quorum      bool              `json:"quorum"`     // or it is not needed
	Maintenance bool              `json:"maintenance"`
	Leaving     bool              `json:"leaving"` // the instance is being demoted or stopped
}

// Database is what the instance says, of which only what load balancers may know is told.
type Database struct {
	Asked   time.Time    `json:"asked,omitzero"`
	Running bool         `json:"running"` // it answers, or refuses for nothing but a lack of connections
	Standby bool         `json:"standby"`
	Ours    bool         `json:"ours"` // a primary that the cluster's record knows
	End     wal.Position `json:"end"`  // of a primary

	Streams bool    `json:"streams"`
	Head    wal.LSN `json:"head"`    // how far the primary was, as the standby has last heard; zero if that does not count
	Receive wal.LSN `json:"receive"` //
	Replay  wal.LSN `json:"replay"`  //
	Paused  bool    `json:"paused"`

	Standbys []Standby `json:"standbys"`

	// What one look hands to the next.
	Heard     Heard     `json:"heard,omitzero"`
	Followers []string  `json:"followers"`         // the nodes that have streamed from this primary since Pacemaker last answered
	Followed  time.Time `json:"followed,omitzero"` // when all of them last did
}

// Heard is the last that a standby knows of its primary's WAL.
type Heard struct {
	End     wal.Position `json:"end"`
	Current time.Time    `json:"current"` // when it was last known that no primary is further
}

// Standby is one that streams from this node.
type Standby struct {
	Name  string `json:"application_name"`
	State string `json:"state"`
	Sync  string `json:"sync_state"`
}

// databaseWait is how long an instance may take to answer.
const databaseWait = 2 * time.Second

// nameFor is how long a node's name is taken for known.
const nameFor = time.Minute

// Looker looks at this node.
type Looker struct {
	Surveyor survey.Surveyor
	Now      func() time.Time
}

// Cluster asks Pacemaker. Without an answer it is what was last said.
func (l Looker) Cluster(ctx context.Context, last Cluster) Cluster {
	node, named := last.Node, last.Named
	if age := l.Now().Sub(named); age < 0 || age > nameFor {
		node, named = "", l.Now()
	}
	f, err := l.Surveyor.Here(ctx, node)
	if err != nil {
		return last
	}
	return clusterOf(f, named)
}

// Database asks the instance that belongs to the resource. If it neither answers nor refuses, it is what it last said.
func (l Looker) Database(ctx context.Context, c Cluster, last Database) Database {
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
	return l.after(ctx, c, last, d)
}

// after adds to a look what still counts of the one before.
func (l Looker) after(ctx context.Context, c Cluster, last, d Database) Database {
	d.noteFollowers(c, last)
	switch {
	case !d.Standby:
	case d.Head != 0:
		d.Heard = Heard{wal.Position{Timeline: d.End.Timeline, LSN: d.Head}, d.Asked}
	case lately(d.Asked, last.Heard.Current, headPatience): // after that it is lost: a primary may have written meanwhile
		d.Heard, d.Head = last.Heard, max(last.Heard.End.LSN, d.Receive)
		if !lately(d.Asked, d.Heard.Current, vacancyFor) && l.vacant(ctx, c, d.Heard.End.Timeline) {
			d.Heard.Current = d.Asked
		}
	}
	return d
}

// vacancyFor is how long Pacemaker is not asked again whether there is a primary: it is busy with the failover.
const vacancyFor = 3 * time.Second

// vacant says whether no primary runs, and none has followed that of a timeline. Without a quorum, or under maintenance mode, one
// may run that Pacemaker does not see.
func (l Looker) vacant(ctx context.Context, c Cluster, t wal.Timeline) bool {
	record, err := election.ParseRecord(c.Record)
	if err != nil || record.History.Timeline != t || c.Maintenance {
		return false
	}
	state, err := survey.Bounded(ctx, survey.ToolWait, l.Surveyor.Cluster.State)
	f := survey.Survey{State: state, Resource: crm.Resource{Name: c.Resource}}
	return err == nil && state.Quorum && f.PromotedNode() == ""
}

// noteFollowers looks for the proof that no other node was promoted. One standby is not enough, because it may go on streaming
// from here after the promotion of another. A client such as pg_receivewal proves nothing.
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
	if d.Ours && len(d.Followers) > 0 && !slices.ContainsFunc(d.Followers, func(node string) bool { return !streams(node) }) {
		d.Followed = d.Asked
	}
}

func clusterOf(f survey.Survey, named time.Time) Cluster {
	r, text := f.Resource, f.CIB.Record(f.Resource.Name)
	record, err := election.ParseRecord(text)
	return Cluster{
		Asked: f.Taken, Named: named, Node: f.Node, Nodes: f.CIB.NodeNames, Resource: r.Name, Clone: r.Clone, Parameters: r.Params,
		Record:      text,
		Confirms:    err == nil && record.WaitsFor(f.Node),
		Quorum:      f.CIB.Quorum || f.CIB.NoQuorumPolicy() == crm.NoQuorumIgnore,
		Maintenance: ocf.IsTrue(f.CIB.Properties["maintenance-mode"]),
		Leaving:     f.CIB.UnderWay(r.Name, f.Node, "demote") || f.CIB.UnderWay(r.Name, f.Node, "stop"),
	}
}

func askDatabase(ctx context.Context, i survey.Instance, c Cluster) (Database, error) {
	s, err := i.Status(ctx)
	switch {
	case pg.IsTooManyConnections(err): // its clients are served, so it must not lose them for that
		return ofControl(ctx, i, c)
	case pg.IsTimeout(err), errors.Is(err, survey.ErrHangs):
		return Database{}, err
	case err != nil && isOnlyClosedToUs(ctx, i, err):
		return ofControl(ctx, i, c)
	case err != nil:
		return Database{}, nil //nolint:nilerr // it does not serve, which is an answer
	}
	d := Database{Running: true, Standby: s.InRecovery, End: s.Current, Paused: s.ReplayPaused, Streams: s.Streams(), Standbys: []Standby{}}
	for _, one := range s.Standbys {
		d.Standbys = append(d.Standbys, Standby{one.ApplicationName, one.State, one.SyncState})
	}
	if !s.InRecovery {
		d.Ours = claims(ctx, i, c, s.Current.Timeline)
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
			d.Head = max(*s.Receiver.End, d.Receive)
		}
	}
	return d, nil
}

// isOnlyClosedToUs says that a server which has refused the connection is ready for its clients: its socket is gone, say, or
// pg_hba.conf wants a password.
func isOnlyClosedToUs(ctx context.Context, i survey.Instance, refused error) bool {
	status, err := i.PostmasterStatus(ctx)
	return err == nil && status == pg.StatusReady && !pg.IsStartingUp(refused)
}

// ofControl takes the role of an instance that does not let this program in from pg_control.
func ofControl(ctx context.Context, i survey.Instance, c Cluster) (Database, error) {
	control, err := i.Control(ctx)
	if err != nil {
		return Database{}, err
	}
	d := Database{Running: true, Standby: control.State != pg.StateInProduction, End: wal.Position{Timeline: control.Timeline}}
	d.Ours = !d.Standby && claims(ctx, i, c, control.Timeline)
	return d, nil
}

// claims says whether the cluster's record knows this node as the primary of a timeline.
func claims(ctx context.Context, i survey.Instance, c Cluster, t wal.Timeline) bool {
	record, err := election.ParseRecord(c.Record)
	if err != nil {
		return false
	}
	h, err := i.History(ctx, t)
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, survey.ErrHangs) {
		return false
	}
	if err != nil {
		h = wal.History{Timeline: t} // as the agent does without the file
	}
	return record.Reigns(c.Node, h)
}
