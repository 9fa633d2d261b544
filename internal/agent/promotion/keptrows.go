package promotion

import (
	"context"
	"strings"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/unlogged"
)

// RowDiscarder deletes the rows of unlogged tables that a start has kept, once no promotion may bring them back.
type RowDiscarder struct {
	action.Env
	Records *record.Recorder
}

// unloggedWait limits a look at the kept files of unlogged tables, and their deletion. The next monitor deletes what is
// left.
const unloggedWait = time.Second

// DiscardOutdated frees the disk space of the kept files of unlogged tables, once no promotion can use them.
func (d *RowDiscarder) DiscardOutdated(ctx context.Context, status query.Status) {
	kept := d.kept(ctx)
	if !kept.IsOutdated(status) {
		return
	}
	if kept.Usable() {
		d.Log.Infof("the kept rows of unlogged tables are deleted: the WAL has gone on without them")
	}
	d.discard(ctx)
}

// DiscardSuperseded keeps a promotion from bringing back the rows of unlogged tables if another node was promoted
// since. The WAL does not show that if the other node was lost before this one received any of it.
func (d *RowDiscarder) DiscardSuperseded(ctx context.Context) {
	if !d.kept(ctx).Usable() || d.Req.Node() == "" {
		return
	}
	record, err := d.Records.ReadBriefly(ctx)
	if err != nil || record == nil || strings.EqualFold(record.LastToldToPromote(), d.Req.Node()) {
		return
	}
	d.Log.Infof("the kept rows of unlogged tables are deleted: %s was promoted since", record.LastToldToPromote())
	d.discard(ctx)
}

// kept returns what is kept; nothing if that cannot be read.
func (d *RowDiscarder) kept(ctx context.Context) unlogged.Kept {
	ctx, cancel := context.WithTimeout(ctx, unloggedWait)
	defer cancel()
	kept, err := d.DB.KeptUnlogged(ctx)
	if err != nil {
		d.Log.Debugf("it is not known whether files of unlogged tables are kept: %v", err)
		return unlogged.Kept{}
	}
	return kept
}

func (d *RowDiscarder) discard(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, unloggedWait)
	defer cancel()
	if err := d.DB.DiscardUnlogged(ctx); err != nil {
		d.Log.Infof("the next monitor goes on deleting the kept files of unlogged tables: %v", err)
	}
}
