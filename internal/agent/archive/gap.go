package archive

import (
	"context"
	"maps"
	"slices"
	"strings"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// gap says what lies between the last file that the archive has and the first later one that is here.
func gap(last string, files []pg.WALFile, segmentBytes uint64) (from, to string) {
	from = wal.NextSegment(last, segmentBytes)
	for _, f := range files {
		if _, err := wal.TimelineOfSegment(f.Name); err == nil && from != "" && f.Name[8:] >= last[8:] {
			if f.Name[8:] <= from[8:] {
				return "", ""
			}
			return from, f.Name
		}
	}
	return "", ""
}

// publishGap lets `pgsqlms check` know of what no node has any more.
func (ar *Keeper) publishGap(ctx context.Context, from, to string) {
	ar.log.Warnf("the archive lacks WAL from %s to before %s: the last primary had not archived it, and it is not here any more", from, to)
	if err := ar.crm.SetPrivate(ctx, ar.req.Node(), crm.ArchiveGapAttribute(ar.req.Instance), from+" "+to); err != nil {
		ar.log.Infof("pgsqlms check does not know what the archive lacks: %v", err)
	}
	ar.state.Save(func(m *State) { m.ArchiveGapEnd = to })
}

// inheritGaps has a new primary look after the gaps that earlier ones have told, because only a primary sees a backup. Asked
// here, it costs the monitors nothing.
func (ar *Keeper) inheritGaps(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, promotionWatched)
	defer cancel()
	told, err := ar.crm.PrivateOfAll(ctx, crm.ArchiveGapAttribute(ar.req.Instance))
	if err != nil {
		ar.log.Debugf("it is not known whether an earlier primary has found a gap in the archive: %v", err)
		return
	}
	last := ""
	for _, gap := range told {
		_, to, _ := strings.Cut(gap, " ")
		if _, err := wal.TimelineOfSegment(to); err == nil {
			last = max(last, to)
		}
	}
	ar.state.Save(func(m *State) { m.ArchiveGapEnd = last })
}

// closeGap is for a monitor: after a backup that began later nobody needs what is missing. A backup from a primary leaves a file.
func (ar *Keeper) closeGap(ctx context.Context, files []pg.WALFile) {
	after := ar.state.Get().ArchiveGapEnd
	if after == "" || !slices.ContainsFunc(files, func(f pg.WALFile) bool { return strings.HasSuffix(f.Name, ".backup") && f.Name[8:] >= after[8:] }) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.MonitorQueryTimeout)
	defer cancel()
	name := crm.ArchiveGapAttribute(ar.req.Instance)
	told, err := ar.crm.PrivateOfAll(ctx, name)
	if err == nil {
		err = parallel.Each(slices.Collect(maps.Keys(told)), func(node string) error { return ar.crm.DeletePrivate(ctx, node, name) })
	}
	if err == nil {
		ar.state.Update(func(m *State) { m.ArchiveGapEnd = "" })
	}
}
