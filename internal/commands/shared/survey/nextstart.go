package survey

import (
	"context"
	"maps"
	"slices"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
)

// NextStarts returns what the agents publish about the next start. They do so only if it changes something that SQL
// does not show.
func (s Surveyor) NextStarts(ctx context.Context, f Survey) (map[string]pg.NextStart, error) {
	next := map[string]pg.NextStart{}
	told, err := s.PrivateAttribute(ctx, crm.NextStartAttribute(f.Resource.Name))
	for node, text := range told {
		next[node] = pg.ParseNextStart(text)
	}
	return next, err
}

// NextSizes returns the values after a node's next start of the settings that must be at least as high on a standby as
// on its primary, or nil if the instance has not answered. untold are those that were changed to a value that is not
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
