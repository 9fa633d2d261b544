package check

import (
	"context"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/rejoin"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/probe"
	"pgsqlms/internal/survey"
	"pgsqlms/metadata"
)

// RepairNeeds are what automatic repair depends on, besides this node's settings.
type RepairNeeds struct {
	Allowed string                      // the value of the parameter repair
	InPlace bool                        // the value of the parameter repair_in_place
	Layout  probe.Result[rejoin.Layout] // of this node's data directory
	Source  remote.RewindSource         // the primary, as this node reaches it
	Err     error                       // why Source is unknown
	Size    probe.Result[uint64]        // the size of the primary's databases
}

// askRepairNeeds queries the primary, but only if the parameter repair is set.
func askRepairNeeds(ctx context.Context, s *survey.Survey, conninfo pg.Conninfo) (needs RepairNeeds) {
	p := survey.Parameters(s.Resource)
	if needs.Allowed, needs.InPlace = p.Repair, p.RepairInPlace; needs.Allowed == metadata.RepairOff {
		return needs
	}
	needs.Layout = probe.Of(survey.Look(ctx, s.Instance, func(of *pg.Instance) (rejoin.Layout, error) { return rejoin.Of(of).Layout() }))
	if needs.Source, needs.Err = survey.QueryAt(ctx, s.Instance, (*pg.Instance).AskRewindSource, conninfo); needs.Err == nil && !needs.InPlace {
		needs.Size = probe.Of(survey.QueryAt(ctx, s.Instance, (*pg.Instance).AskSize, conninfo))
	}
	return needs
}
