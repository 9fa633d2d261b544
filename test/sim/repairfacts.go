package sim

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/commands/rejoin"
	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/test/sim/machine"
)

// Look collects from the models what survey.Surveyor.Look finds on a real node.
func (r *repairNode) Look(ctx context.Context, now time.Time) (s survey.Survey, err error) {
	ctx, cancel := context.WithTimeout(ctx, survey.SurveyWait)
	defer cancel()
	s.Node, s.Taken, s.ByAddress.Err = r.node.Name, now, survey.ErrNotAsked
	if s.CIB, err = r.Cluster.CIB(ctx); err != nil {
		return s, err
	}
	if s.State, err = r.Cluster.State(ctx); err != nil {
		return s, err
	}
	s.Resource, _ = s.CIB.Resource(r.resource)
	s.Diverged, s.Others = map[string]journal.Divergence{}, map[string]survey.Answer{}
	for _, n := range r.nodes {
		told := func(name string) string { return r.pacemaker.Private(r.node.Node, n.Node, name) }
		if d, found := journal.ParseDivergence(told(crm.DivergedAttribute(r.resource))); found {
			s.Diverged[n.Name] = d.WithAlone(told(crm.AloneAttribute(r.resource)))
		}
	}
	if s.Local.Report, s.Local.Err = survey.Bounded(ctx, survey.InstanceWait, r.db.Report); s.Local.Err != nil {
		s.Processes, s.ProcessesErr = r.db.Processes()
		s.Control, s.ControlErr = survey.Bounded(ctx, survey.InstanceWait, r.db.Control)
	}
	for _, n := range r.others(r.node) {
		s.Others[n.Name] = r.ask(ctx, n)
	}
	return s, r.process.Sleep(r.process.Context(), 0)
}

// Survey adds what assess.Gather finds. The programs are always in order.
func (r *repairNode) Survey(
	ctx context.Context, now time.Time, locked bool,
) (f assess.Facts, work rejoin.Work, err error) {
	const version, list = 15, "synchronous_standby_names"
	f = assess.Facts{
		Programs: version, Data: version, AskedErr: survey.ErrNotAsked, FromErr: survey.ErrNotAsked,
		SQLErr: survey.ErrNotAsked,
	}
	if locked {
		work, _ = r.Lock(f.Instance) // a later attempt reports why
	}
	if f.Survey, err = r.Look(ctx, now); err != nil {
		return f, work, err
	}
	ctx, cancel := context.WithTimeout(ctx, 4*assess.SourceWait)
	defer cancel()
	data := r.data()
	if f.DataDirState, err = data.State(ctx); err != nil {
		return f, work, errors.Join(survey.ErrHangs, err)
	}
	f.Disk, f.DiskErr = data.RejoinControl(ctx)
	if settings, err := r.db.Settings(ctx, list); survey.Parameters(f.Resource).Sync != "" {
		f.Alone = journal.AloneBy(settings[list], err)
	}
	if f.Source = assess.SourceNode(&f.Survey); f.Source != "" && f.Source != f.Node {
		r.askSource(ctx, &f)
	}
	return f, work, r.process.Sleep(r.process.Context(), 0)
}

func (r *repairNode) askSource(ctx context.Context, f *assess.Facts) {
	data := r.data()
	held := f.ReadWAL(ctx, data)
	conninfo, err := r.db.ConfiguredConninfo(ctx)
	if f.FromErr = err; err != nil {
		return
	}
	f.From = conninfo.At(f.Source)
	f.Upstream, f.FromErr = survey.Bounded(ctx, assess.SourceWait, func(ctx context.Context) (remote.Source, error) {
		return held.CompareWith(ctx, data, f.From)
	})
	if f.FromErr == nil && f.Upstream.Standby {
		f.Upstream, f.FromErr = remote.Source{}, errors.New("what answers there is a standby")
	}
	if f.FromErr == nil {
		f.UpstreamSQL, f.SQLErr = data.AskRewindSource(ctx, f.From)
	}
	if streams, _ := f.Streams(); f.Local.OK() && f.Local.Report.InRecovery && !streams {
		f.Asked, f.AskedErr = survey.Bounded(ctx, assess.SourceWait, r.db.AskPrimary)
	}
	f.SearchCommits(ctx, data)
}

// TrySource finds no obstacle.
func (*repairNode) TrySource(context.Context, *assess.Facts) maybe.Result[[]newdata.Obstacle] {
	return maybe.Answered([]newdata.Obstacle(nil))
}

func (r *repairNode) AskSourceReport(ctx context.Context, f assess.Facts) survey.Answer {
	return r.ask(ctx, r.of(r.world.Node(f.Source)))
}

// ask returns another node's report, for which a backend is started there.
func (r *repairNode) ask(ctx context.Context, n *node) survey.Answer {
	ctx, cancel := context.WithTimeout(ctx, survey.NeighbourWait)
	defer cancel()
	if err := r.process.Call(ctx, machine.Query, "ReportAt", n.Name); err != nil {
		return survey.Answer{Err: err}
	}
	if !n.On() || !r.world.Data.Reaches(r.node.Node, n.Node) {
		return survey.Answer{Err: context.DeadlineExceeded}
	}
	var answer *survey.Answer
	var answered machine.Signal
	n.Start("backend", func(p *machine.Process) int {
		if report, err := r.postgres.Open(p)(pg.Config{}).Report(p.Context()); p.Alive() {
			answer = &survey.Answer{Report: report, Err: err}
			answered.Notify()
		}
		return 0
	})
	if err := r.process.Await(ctx, &answered, func() bool { return answer != nil }); err != nil {
		return survey.Answer{Err: err}
	}
	return *answer
}
