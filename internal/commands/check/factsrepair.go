package check

import (
	"context"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/metadata"
)

// RepairNeeds are what automatic repair depends on, besides this node's settings.
type RepairNeeds struct {
	Allowed string                       // the value of the parameter repair
	InPlace bool                         // the value of the parameter repair_in_place
	Layout  maybe.Result[newdata.Layout] // of this node's data directory
	Source  remote.RewindSource          // the primary, as this node reaches it
	Err     error                        // why Source is unknown
	Size    maybe.Result[uint64]         // the size of the primary's databases
}

// askRepairNeeds queries the primary, but only if the parameter repair is set.
func askRepairNeeds(ctx context.Context, s *survey.Survey, conninfo pg.Conninfo) (needs RepairNeeds) {
	p := survey.Parameters(s.Resource)
	if needs.Allowed, needs.InPlace = p.Repair, p.RepairInPlace; needs.Allowed == metadata.RepairOff {
		return needs
	}
	conninfo = toPrimary(s, conninfo)
	needs.Layout = maybe.Of(survey.Look(ctx, s.Instance, func(of *pg.Instance) (newdata.Layout, error) {
		return newdata.Of(of).Layout()
	}))
	if needs.Source, needs.Err = survey.QueryAt(ctx, s.Instance, (*pg.Instance).AskRewindSource,
		conninfo); needs.Err == nil && !needs.InPlace {
		needs.Size = maybe.Of(survey.QueryAt(ctx, s.Instance, (*pg.Instance).AskSize, conninfo))
	}
	return needs
}

// toPrimary returns settings that reach the primary from its own node, too. A list of the other nodes does not.
func toPrimary(s *survey.Survey, conninfo pg.Conninfo) pg.Conninfo {
	hosts := strings.Split(conninfo.Host(), ",")
	if s.Local.OK() && !s.Local.Report.InRecovery && (len(hosts) > 1 || slices.Contains(s.CIB.NodeNames, hosts[0])) {
		return conninfo.At(s.Node)
	}
	return conninfo
}
