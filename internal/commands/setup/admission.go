package setup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/resource/topology"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

const (
	// shortReplay is how much WAL a new standby may have to replay while commits wait for it. That takes seconds.
	shortReplay = 1 << 30
	// withdrawWait is too short for a standby to start, replay more than that, and confirm a commit.
	withdrawWait = 5 * time.Second
	// admissionEvery is the pause of a wait that may take hours.
	admissionEvery = 5 * time.Second
)

// admission makes a new node a database node, but not while that would stop the primary's commits. With the third one,
// sync=auto has commits wait for a standby, and a new standby confirms none until it has replayed its backlog.
type admission struct {
	cluster interface {
		CIB(context.Context) (crm.CIB, error)
		State(context.Context) (crm.State, error)
		Apply(context.Context, crm.Change) error
		DeleteLocation(ctx context.Context, id string) error
	}
	resource, node string
	askPrimary     func(ctx context.Context, node string) (query.Report, error)
	replayStart    func(context.Context) (wal.LSN, error)

	toldUnknown, toldHang bool // why it waits
	stays                 bool // it is admitted, whatever a later try would find
}

var errWouldHang = errors.New("commits would hang")

// addAdmission appends the step that lets Pacemaker run the resource on a node that has yet to join.
func (p *joinPlanner) addAdmission(text string) {
	a := &admission{
		cluster: p.Cluster, resource: p.Resource, node: p.Node, askPrimary: p.reportOf, replayStart: p.DB.ReplayStart,
	}
	p.AddChange(text+p.syncChange(), crm.Join(p.Primitive.Clone, p.Node))
	step := &p.Steps[len(p.Steps)-1]
	step.Do, step.Until, step.Timeout, step.Every = nil, a.try, newdata.LongestReplay, admissionEvery
}

func (p *joinPlanner) reportOf(ctx context.Context, node string) (query.Report, error) {
	ctx, cancel := context.WithTimeout(ctx, connectWait)
	defer cancel()
	conn, err := p.DB.ConnectRemote(ctx, p.source.sql.At(node))
	if err != nil {
		return query.Report{}, err
	}
	defer conn.Close()
	return conn.Report(ctx)
}

// try admits the node, or returns why it has to wait. It has each kind of reason said once.
func (a *admission) try(ctx context.Context) (missing, fatal error) {
	if a.stays {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, plan.StepWait)
	defer cancel()
	missing, fatal = a.admit(ctx)
	told := &a.toldUnknown
	if errors.Is(missing, errWouldHang) {
		told = &a.toldHang
	}
	if missing != nil && fatal == nil && !*told {
		*told, fatal = true, plan.Headway("waits, because "+missing.Error())
	}
	return missing, fatal
}

func (a *admission) admit(ctx context.Context) (missing, fatal error) {
	cib, err := a.cluster.CIB(ctx)
	if err != nil {
		return fmt.Errorf("the CIB cannot be read: %w", err), nil
	}
	r, _ := cib.Resource(a.resource)
	b := backlog{node: a.node}
	switch err := a.measure(ctx, &b); {
	case err != nil && b.turnsStrict(cib, r):
		return fmt.Errorf("it is not known whether commits would continue: %w", err), nil
	case err != nil || b.bytes <= shortReplay || b.report.HasUsersList():
		return nil, a.cluster.Apply(ctx, crm.Join(r.Clone, a.node))
	}
	if missing = b.stopsCommits(cib, r); missing != nil {
		return missing, nil
	}
	if err := a.cluster.Apply(ctx, crm.Join(r.Clone, a.node)); err != nil {
		return nil, err
	}
	return a.yield(ctx, b, r)
}

// yield takes the admission back if another node has got in since the check, and commits would stop. The CIB keeps
// constraints in the order of their creation, so only the later node yields.
func (a *admission) yield(ctx context.Context, b backlog, r crm.Resource) (missing, fatal error) {
	ctx, cancel := context.WithTimeout(ctx, withdrawWait)
	defer cancel()
	cib, err := a.cluster.CIB(ctx)
	if err != nil { // by a later try, this node could have confirmed commits, so it stays
		a.stays = true
		return nil, plan.Headway("if another node has joined at the same moment, commits may wait until a standby " +
			"streams; that is not known, because the CIB cannot be read: " + console.FirstLine(err))
	}
	own, later := crm.JoinedID(r.Clone, a.node), false
	cib.Locations = slices.DeleteFunc(slices.Clone(cib.Locations), func(l crm.Location) bool {
		later = later || l.ID == own
		return later && l.ID == crm.JoinedID(r.Clone, l.Node)
	})
	if missing = b.stopsCommits(cib, r); missing != nil {
		return missing, a.cluster.DeleteLocation(ctx, own)
	}
	return nil, nil
}

// backlog is the WAL that a new node has to replay, with what the cluster was like at that moment.
type backlog struct {
	node, primary string
	bytes         uint64
	state         crm.State
	report        query.Report // the primary's
}

func (a *admission) measure(ctx context.Context, b *backlog) (err error) {
	if b.state, err = a.cluster.State(ctx); err != nil {
		return err
	}
	promoted := b.state.Promoted(a.resource)
	if len(promoted) != 1 {
		return errors.New("no node is the only primary")
	}
	b.primary = promoted[0]
	if b.report, err = a.askPrimary(ctx, b.primary); err != nil {
		return fmt.Errorf("%s cannot be asked: %s", b.primary, console.FirstLine(err))
	}
	start, err := a.replayStart(ctx)
	b.bytes = uint64(max(b.report.End.LSN, start) - start)
	return err
}

// turnsStrict reports whether one more database node has commits wait for a standby in any case.
func (b backlog) turnsStrict(cib crm.CIB, r crm.Resource) bool {
	before := len(topology.Read(cib, b.state, r.Name).Databases())
	return diagnosis.SyncChange(r, before, before+1) != ""
}

// stopsCommits returns an error if commits would wait for the backlog once the node is added to this CIB.
func (b backlog) stopsCommits(cib crm.CIB, r crm.Resource) error {
	if !b.turnsStrict(cib, r) {
		return nil
	}
	nodes := topology.Read(cib, b.state, r.Name)
	others := slices.DeleteFunc(nodes.Databases(), func(node string) bool { return node == b.primary })
	spec, _ := election.ParseSyncSpec(ParametersOf(r.Params).SyncStandbys) // status reports an error
	excluded := slices.DeleteFunc(nodes.Unsynchronized(spec.HasName), func(node string) bool { return node == b.node })
	rule := spec.Rule(b.primary, spec.Eligible(append(slices.Clone(others), b.node), excluded))
	streaming := slices.DeleteFunc(slices.Clone(rule.Of), func(node string) bool {
		row := survey.RowOf(&b.report, node)
		return row == nil || row.State != "streaming"
	})
	if len(streaming) >= rule.Need {
		return nil
	}
	todo := "let the primary go on alone: " + diagnosis.SetParameter(r, metadata.Sync, metadata.SyncPrefer)
	if len(others) == 1 && rule.Need == 1 && slices.Contains(rule.Of, others[0]) {
		todo = "wait until " + others[0] + " streams; if that node is lost for good, run on " + b.primary + ": " +
			shell.Line("pgsqlms", "remove", "--resource", r.Name, others[0]) + "; or " + todo
	}
	return fmt.Errorf("%w until %s has replayed %s of WAL: with a third database node they wait for "+
		"a standby, and too few stream; to do: %s", errWouldHang, b.node, console.Bytes(b.bytes), todo)
}
