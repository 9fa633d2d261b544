package survey

import (
	"context"
	"maps"
	"slices"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/probe"
)

// RestartFacts are a survey plus what is needed to plan restarts.
type RestartFacts struct {
	Survey
	Version  string                          // this program's version
	Versions probe.Result[map[string]string] // its version on the nodes that have published one
}

// ForRestart reads what the agents publish about the next start of each instance.
func (s Surveyor) ForRestart(ctx context.Context, f Survey, version string) RestartFacts {
	r := RestartFacts{Survey: f, Version: version}
	if f.StateErr == nil {
		r.Versions = probe.Of(s.privateAttribute(ctx, crm.VersionAttribute(f.Resource.Name)))
		r.Next = probe.Of(s.nextStarts(ctx, f))
	}
	return r
}

// PublishesNextStart reports whether a node's agent publishes what the next start changes. If it has published nothing, that is certain
// only for an agent of this version.
func (f RestartFacts) PublishesNextStart(node string) (bool, error) {
	next, err := f.Next.Get()
	if _, told := next[node]; told || err != nil {
		return told, err
	}
	versions, err := f.Versions.Get()
	version, told := versions[node]
	return told && version == f.Version, err
}

// nextStarts returns what the agents publish about the next start. They do so only if it changes something that SQL does
// not show.
func (s Surveyor) nextStarts(ctx context.Context, f Survey) (map[string]pg.NextStart, error) {
	next := map[string]pg.NextStart{}
	told, err := s.privateAttribute(ctx, crm.NextStartAttribute(f.Resource.Name))
	for node, text := range told {
		next[node] = pg.ParseNextStart(text)
	}
	return next, err
}

// AskNext returns nextStarts for a switchover, which restarts the primary. It queries only if the new value of a setting
// matters.
func (s Surveyor) AskNext(ctx context.Context, f Survey) (next probe.Result[map[string]pg.NextStart]) {
	if _, untold := f.NextSizes(f.PromotedNode()); f.StateErr != nil || len(untold) == 0 {
		return next
	}
	return probe.Of(s.nextStarts(ctx, f))
}

// NextSizes returns the values after a node's next start of the settings that must be at least as high on a standby as on
// its primary, or nil if the instance has not answered. untold are those that were changed to a value that is not
// published.
func (f *Survey) NextSizes(node string) (sizes map[string]int, untold []string) {
	report := f.ReportOf(node)
	if report == nil {
		return nil, nil
	}
	sizes = maps.Clone(report.Sizes)
	next, err := f.Next.Get()
	for name := range report.Sizes {
		if !slices.Contains(report.PendingRestart, name) {
			continue
		}
		value, told := next[node].Sizes[name]
		if err != nil || !told {
			untold = append(untold, name)
			continue
		}
		sizes[name] = value
	}
	slices.Sort(untold)
	return sizes, untold
}

// NodesWithUnknownSizes returns the nodes with an unknown new value of a setting that decides the order of restarts.
func (f RestartFacts) NodesWithUnknownSizes() (nodes []string) {
	for _, node := range f.NodeNames() {
		if _, untold := f.NextSizes(node); len(untold) > 0 {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// NewProgram returns the PostgreSQL version that is installed on a node, if another one runs there. It returns ""
// otherwise, and if the published values could not be read.
func (f RestartFacts) NewProgram(node string) string {
	report := f.ReportOf(node)
	next, err := f.Next.Get()
	if report == nil || err != nil || next[node].Version == report.Version {
		return ""
	}
	return next[node].Version
}
