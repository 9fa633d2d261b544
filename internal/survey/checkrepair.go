package survey

import (
	"context"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/probe"
	"pgsqlms/metadata"
)

// RepairNeeds are what automatic repair depends on, besides this node's settings.
type RepairNeeds struct {
	Allowed string               // the value of the parameter repair
	Source  pg.RewindSource      // the primary, as this node reaches it
	Err     error                // why Source is unknown
	Size    probe.Result[uint64] // the size of the primary's databases
}

// askRepairNeeds queries the primary, but only if the parameter repair is set.
func (s *Survey) askRepairNeeds(ctx context.Context, conninfo pg.Conninfo) (needs RepairNeeds) {
	if needs.Allowed = Parameters(s.Resource).Repair; needs.Allowed == metadata.RepairOff {
		return needs
	}
	if needs.Source, needs.Err = s.Instance.AskRewindSource(ctx, conninfo); needs.Err == nil {
		needs.Size = probe.Of(s.Instance.AskSize(ctx, conninfo))
	}
	return needs
}
