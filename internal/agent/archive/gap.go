package archive

import (
	"context"
	"maps"
	"slices"
	"strings"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/wal"
)

// gap returns the range of segments that is missing between the last archived file and the first later local one, if
// any.
func gap(last string, files []datadir.WALFile, segmentBytes uint64) (from, to string) {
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

// publishGap warns about WAL that no node has any more, and publishes the range for `pgsqlms check`.
func (ar *Keeper) publishGap(ctx context.Context, from, to string) {
	ar.Log.Warnf("the archive lacks WAL from %s to before %s: the last primary had not archived it, and it is not "+
		"here any more",
		from, to)
	if err := ar.CRM.SetPrivate(ctx, ar.Req.Node(), crm.ArchiveGapAttribute(ar.Req.Instance), from+" "+to); err != nil {
		ar.Log.Infof("pgsqlms check does not know what the archive lacks: %v", err)
	}
	ar.State.Save(func(st *State) { st.ArchiveGapEnd = to })
}

// inheritGaps takes over the gaps that earlier primaries have published, because only a primary sees the backup that
// closes them. It runs in the backfill, so that monitors need not ask.
func (ar *Keeper) inheritGaps(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, promotionTimeout)
	defer cancel()
	published, err := ar.CRM.PrivateOfAll(ctx, crm.ArchiveGapAttribute(ar.Req.Instance))
	if err != nil {
		ar.Log.Debugf("it is not known whether an earlier primary has found a gap in the archive: %v", err)
		return
	}
	last := ""
	for _, gap := range published {
		_, to, _ := strings.Cut(gap, " ")
		if _, err := wal.TimelineOfSegment(to); err == nil {
			last = max(last, to)
		}
	}
	ar.State.Save(func(st *State) { st.ArchiveGapEnd = last })
}

// closeGap deletes the published gaps once a later backup makes the missing WAL unnecessary. A backup from a primary
// leaves a backup history file.
func (ar *Keeper) closeGap(ctx context.Context, files []datadir.WALFile) {
	after := ar.State.Get().ArchiveGapEnd
	isLaterBackup := func(f datadir.WALFile) bool {
		return strings.HasSuffix(f.Name, ".backup") && f.Name[8:] >= after[8:]
	}
	if after == "" || !slices.ContainsFunc(files, isLaterBackup) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.MonitorQueryTimeout)
	defer cancel()
	name := crm.ArchiveGapAttribute(ar.Req.Instance)
	published, err := ar.CRM.PrivateOfAll(ctx, name)
	if err == nil {
		err = parallel.Each(slices.Collect(maps.Keys(published)), func(node string) error {
			return ar.CRM.DeletePrivate(ctx, node, name)
		})
	}
	if err == nil {
		ar.State.Update(func(st *State) { st.ArchiveGapEnd = "" })
	}
}
