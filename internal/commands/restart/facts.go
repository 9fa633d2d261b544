package restart

import (
	"cmp"
	"context"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/maybe"
)

// Facts are a survey plus what is needed to plan restarts.
type Facts struct {
	survey.Survey
	Versions maybe.Result[map[string]string] // of pgsqlms, on the nodes that have published one

	Installed maybe.Result[string] // the version of PostgreSQL's binaries on this node
}

// gather reads what the agents publish about the next start of each instance.
func gather(ctx context.Context, s survey.Surveyor, f survey.Survey) Facts {
	r := Facts{Survey: f}
	if f.StateErr == nil {
		r.Versions = s.AskVersions(ctx, f)
		r.Next = maybe.Of(s.NextStarts(ctx, f))
	}
	return r
}

// askInstalled fills in Installed, if this node's instance has answered.
func (f *Facts) askInstalled(ctx context.Context) {
	if f.ReportOf(f.Node) != nil {
		f.Installed = maybe.Of(survey.Bounded(ctx, survey.ToolWait, func(ctx context.Context) (string, error) {
			return survey.Ask(ctx, f.Instance, func(i *pg.Instance) (string, error) { return i.InstalledVersion(ctx) })
		}))
	}
}

// PublishesNextStart reports whether a node's agent publishes what the next start changes. If it has published nothing,
// its version tells it from PAF, which has none.
func (f Facts) PublishesNextStart(node string) (bool, error) {
	next, err := f.Next.Get()
	if _, told := next[node]; told || err != nil {
		return told, err
	}
	versions, err := f.Versions.Get()
	return versions[node] != "", err
}

// NodesWithUnknownSizes returns the nodes with an unknown new value of a setting that decides the order of restarts.
func (f Facts) NodesWithUnknownSizes() (nodes []string) {
	for _, node := range f.NodeNames() {
		if _, untold := f.NextSizes(node); len(untold) > 0 {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// NewProgram returns the PostgreSQL version that is installed on a node, if another one runs there. It returns ""
// otherwise, and if the published values could not be read.
func (f Facts) NewProgram(node string) string {
	report := f.ReportOf(node)
	next, err := f.Next.Get()
	if report == nil || err != nil || next[node].Version == report.Version {
		return ""
	}
	return next[node].Version
}

// ProgramsDiffer reports whether the nodes seem to have different versions of PostgreSQL installed. Just after an
// upgrade of all nodes, that only means that an agent has not published the new version yet.
func (f Facts) ProgramsDiffer() bool {
	installed, err := f.Installed.Get()
	versions := map[string]bool{installed: true}
	for _, node := range f.NodeNames() {
		if report := f.ReportOf(node); report != nil {
			versions[cmp.Or(f.NewProgram(node), report.Version)] = true
		}
	}
	delete(versions, "")
	return len(versions) > 1 || maybe.Failure(err) != nil // in doubt, the agents get their time
}

// primaryReport returns the report of the primary on a node or, without a node, at the site that this cluster follows.
// It is nil if that has not answered.
func primaryReport(s *survey.Survey, node string) *query.Report {
	if node == "" && s.Site.IsPrimary() {
		return &s.Site.Report
	}
	return s.ReportOf(node)
}
