package rejoin

import (
	"context"
	"time"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/maybe"
)

// System is all that a rejoin reaches outside its process, so that the simulator can take its place.
type System struct {
	Cluster Cluster
	Node    Node
}

// Cluster is what a rejoin needs of Pacemaker. crm.Cluster documents each method.
type Cluster interface {
	procedure.NoteWriter
	CIB(ctx context.Context) (crm.CIB, error)
	State(ctx context.Context) (crm.State, error)
	BanForRejoin(ctx context.Context, clone, node string) error
	UnbanAfterRejoin(ctx context.Context, clone, node string) error
	Cleanup(ctx context.Context, resource, node string) error
	SetRepairs(ctx context.Context, resource, node, value string) error
}

// Node makes the surveys, and opens the instance that one has found.
type Node interface {
	// Look surveys the cluster.
	Look(ctx context.Context, now time.Time) (survey.Survey, error)

	// Survey also inspects this node's data and the primary. With locked, it first takes the lock of the data if it
	// can. The caller closes that, also after an error.
	Survey(ctx context.Context, now time.Time, locked bool) (assess.Facts, Work, error)

	// TrySource has the primary open its files.
	TrySource(ctx context.Context, f *assess.Facts) maybe.Result[[]newdata.Obstacle]

	// AskSourceReport returns the primary's report.
	AskSourceReport(ctx context.Context, f assess.Facts) survey.Answer

	Queries(i survey.Instance) InstanceQueries
	Lock(i survey.Instance) (Work, error)
	OldData(i survey.Instance) OldData
}

// InstanceQueries are the queries of this node's instance and of the primary. pg.Instance documents each method.
type InstanceQueries interface {
	assess.WALFiles
	Processes(ctx context.Context) (pg.Processes, error)
	Replaying(ctx context.Context) (segment string, err error)
	RejoinControl(ctx context.Context) (datadir.RejoinControl, error)
	Report(ctx context.Context) (query.Report, error)
	AskPrimary(ctx context.Context) (remote.Upstream, error)
	AskRewindSource(ctx context.Context, c pg.Conninfo) (remote.RewindSource, error)
	AskSize(ctx context.Context, c pg.Conninfo) (uint64, error)
	CheckpointAt(ctx context.Context, c pg.Conninfo) error
	TryBackup(ctx context.Context, c pg.Conninfo) error
	RunBackupTrial(ctx context.Context, t remote.BackupTrial, c pg.Conninfo) error
}

// Work is the data of an instance under their lock. newdata.Rejoin documents each method.
type Work interface {
	Close()
	Dir() string
	Left() string
	Placed() bool
	TakeBack() error
	KeepUnarchived(ctx context.Context, of datadir.ClusterWAL) (dir string, err error)
	MakeRoom(ctx context.Context, of datadir.ClusterWAL) error
	RecoverInPlace(ctx context.Context) error
	Rewindable(ctx context.Context, c pg.Conninfo, stall time.Duration) error
	InPlace() InPlaceWork

	// Beside returns the rejoin that makes new data beside the old. The simulator has none.
	Beside() *newdata.Rejoin
}

// InPlaceWork changes the data where they are. newdata.InPlace documents each method.
type InPlaceWork interface {
	Begin(ctx context.Context, save newdata.WALSelection, primary newdata.Tablespaces) error
	KeepSafetyCopy(
		ctx context.Context, now time.Time, fork wal.Position, keep newdata.WALSelection, told func(done uint64),
	) error
	SafetyCopy() string
	Changed() bool
	Rewind(ctx context.Context, c pg.Conninfo, stall time.Duration, told newdata.Progress) error
	Clone(ctx context.Context, c newdata.Clone, primary newdata.Tablespaces) error
	PutBack(ctx context.Context) (done bool, err error)
	Finish(now time.Time) (kept string, err error)
	Abandon() (unfinished bool, err error)
}

// OldData is what earlier rejoins have kept. newdata.DataDir documents each method.
type OldData interface {
	OldData() ([]string, error)
	RemoveOldData(path string) error
	ReleaseSafetyCopies(history wal.History) (hasWAL map[string]bool, err error)
}

// localSystem returns the System of this machine.
func localSystem(s survey.Surveyor) System {
	return System{Cluster: s.Cluster, Node: localNode{s}}
}

// localNode implements Node for this machine.
type localNode struct{ survey.Surveyor }

func (n localNode) Survey(ctx context.Context, now time.Time, locked bool) (f assess.Facts, work Work, err error) {
	var lock *newdata.Rejoin
	if locked {
		f.Survey, lock, err = n.LookLocked(ctx, now)
	} else {
		f.Survey, err = n.Look(ctx, now)
	}
	if lock != nil {
		work = localWork{lock}
	}
	if err == nil {
		f, err = surveyForRejoin(ctx, f.Survey)
	}
	return f, work, err
}

func (n localNode) TrySource(ctx context.Context, f *assess.Facts) maybe.Result[[]newdata.Obstacle] {
	return assess.TrySource(ctx, n.Surveyor, f)
}

func (localNode) AskSourceReport(ctx context.Context, f assess.Facts) survey.Answer {
	return f.Ask(ctx, f.From)
}

func (localNode) Queries(i survey.Instance) InstanceQueries { return assess.Queries{Instance: i} }

func (localNode) Lock(i survey.Instance) (Work, error) {
	if i.Instance == nil {
		return nil, survey.ErrNotAsked
	}
	lock, err := i.LockRejoin()
	if err != nil {
		return nil, err
	}
	return localWork{lock}, nil
}

func (localNode) OldData(i survey.Instance) OldData { return newdata.Of(i.Instance) }

// localWork implements Work for this machine.
type localWork struct{ *newdata.Rejoin }

func (w localWork) InPlace() InPlaceWork    { return w.Rejoin.InPlace() }
func (w localWork) Beside() *newdata.Rejoin { return w.Rejoin }
