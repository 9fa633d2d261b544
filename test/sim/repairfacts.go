package sim

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/past"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/survey"
	"pgsqlms/internal/wal"
	"pgsqlms/test/sim/machine"
)

// survey collects from the models what survey.ForRejoin finds on a real node. Programs, rights and room are always in order.
func (r *repairer) survey() (survey.RejoinFacts, error) {
	ctx, cancel := context.WithTimeout(r.process.Context(), 4*survey.SourceWait)
	defer cancel()
	const version, system = 15, "1"
	f := survey.RejoinFacts{Programs: version, Data: version, AskedErr: survey.ErrNotAsked}
	dir := &f.DataDirState
	dir.DataDir, dir.Exists, dir.Writable, dir.Size, dir.Sized, dir.Free = "/data", true, true, 1<<30, true, 1<<40
	f.Disk.System, f.Disk.Hints = system, true
	db := r.Open(pg.Config{})
	if err := errors.Join(r.surveyCluster(ctx, &f.Survey), r.surveyInstance(ctx, db, &f)); err != nil {
		return f, err
	}
	f.Source, f.Local.Report.System = f.SourceNode(), system
	up, err := db.AskPrimaryOrUseFiles(ctx)
	if err != nil && f.Source != "" && !f.Local.OK() {
		up, err = r.postgres.AskByName(ctx, r.process, f.Source)
	}
	f.FromErr, f.Upstream = err, pg.Source{
		System: system, Major: version, End: wal.Position{Timeline: up.Timeline, LSN: up.End}, History: up.History,
		Divergence: up.Divergence, Compared: up.Compared, Refusal: up.Refusal, Cause: up.Cause,
	}
	if f.Local.OK() {
		f.Asked, f.AskedErr = up, err
	} else if source := r.world.Node(f.Source); err == nil && source != nil && up.Divergence == nil && r.postgres.LacksWAL(r.node.Node, source) {
		f.Upstream.Refusal, f.Upstream.Cause = "requested WAL segment has already been removed", pg.CauseRemoved // see pg.AskSource
	}
	f.UpstreamSQL = pg.RewindSource{Allowed: true, MayCheckpoint: true, FullPageWrites: true, Timeline: up.Timeline, Checkpoint: up.Timeline}
	return f, r.process.Sleep(r.process.Context(), 0)
}

func (r *repairer) surveyCluster(ctx context.Context, s *survey.Survey) (err error) {
	s.Node, s.Taken, s.ByAddress.Err = r.node.Name, r.node.Now(), survey.ErrNotAsked
	if s.CIB, err = r.Cluster.CIB(ctx); err != nil {
		return err
	}
	if s.State, err = r.Cluster.State(ctx); err != nil {
		return err
	}
	s.Resource, _ = s.CIB.Resource(r.resource)
	s.Diverged, s.Others = map[string]past.Divergence{}, map[string]survey.Answer{}
	for _, n := range r.nodes {
		told := func(name string) string { return r.pacemaker.Private(r.node.Node, n.Node, name) }
		if d, found := past.ParseDivergence(told(crm.DivergedAttribute(r.resource))); found {
			s.Diverged[n.Name] = d.WithAlone(told(crm.AloneAttribute(r.resource)))
		}
	}
	for _, n := range r.others(r.node) {
		if s.Others[n.Name] = r.ask(n); !r.process.Alive() {
			return machine.ErrKilled
		}
	}
	return nil
}

func (r *repairer) surveyInstance(ctx context.Context, db system.Postgres, f *survey.RejoinFacts) error {
	if f.Local.Report, f.Local.Err = db.Report(ctx); f.Local.Err != nil {
		f.Processes, f.ProcessesErr = db.Processes()
	}
	const list = "synchronous_standby_names"
	if settings, err := db.Settings(ctx, list); r.plan.Setup.Sync != "" {
		f.Alone = past.AloneBy(settings[list], err)
	}
	f.Control, f.ControlErr = db.Control(ctx)
	f.Disk.ControlData, f.DiskErr = f.Control, f.ControlErr
	unfinished, err := db.UnfinishedRejoin()
	f.DataDirState.Unfinished = unfinished != ""
	return err
}

// ask returns another node's report, for which a backend is started there.
func (r *repairer) ask(n *node) survey.Answer {
	answer := survey.Answer{Err: context.DeadlineExceeded}
	if r.process.Sleep(r.process.Context(), time.Millisecond) != nil || !r.world.Data.Reaches(r.node.Node, n.Node) {
		return answer
	}
	backend := n.Start("backend", func(p *machine.Process) int {
		if report, err := r.postgres.Open(p)(pg.Config{}).Report(p.Context()); p.Alive() {
			answer = survey.Answer{Report: report, Err: err}
		}
		return 0
	})
	if r.await(survey.NeighbourWait, func() bool { return !backend.Alive() }) != nil {
		return survey.Answer{Err: context.DeadlineExceeded}
	}
	return answer
}
