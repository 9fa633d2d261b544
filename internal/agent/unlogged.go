package agent

import (
	"context"
	"strings"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/unlogged"
)

// unloggedWait limits a look at the kept files of unlogged tables, and their deletion. The next monitor deletes what is left.
const unloggedWait = time.Second

// discardOutdatedUnlogged frees the disk space of the kept files of unlogged tables, once no promotion can use them.
func (a *agent) discardOutdatedUnlogged(ctx context.Context, status pg.Status) {
	kept := a.keptUnlogged(ctx)
	if !kept.IsOutdated(status) {
		return
	}
	if kept.Usable() {
		a.Log.Infof("the kept rows of unlogged tables are deleted: the WAL has gone on without them")
	}
	a.discardUnlogged(ctx)
}

// discardSupersededUnlogged keeps a promotion from bringing back the rows of unlogged tables if another node was promoted since.
// The WAL does not show that if the other node was lost before this one received any of it.
func (a *agent) discardSupersededUnlogged(ctx context.Context) {
	if !a.keptUnlogged(ctx).Usable() || a.Req.Node() == "" {
		return
	}
	record, err := a.Records.ReadBriefly(ctx)
	if err != nil || record == nil || strings.EqualFold(record.LastToldToPromote(), a.Req.Node()) {
		return
	}
	a.Log.Infof("the kept rows of unlogged tables are deleted: %s was promoted since", record.LastToldToPromote())
	a.discardUnlogged(ctx)
}

// keptUnlogged returns what is kept; nothing if that cannot be read.
func (a *agent) keptUnlogged(ctx context.Context) unlogged.Kept {
	ctx, cancel := context.WithTimeout(ctx, unloggedWait)
	defer cancel()
	kept, err := a.DB.KeptUnlogged(ctx)
	if err != nil {
		a.Log.Debugf("it is not known whether files of unlogged tables are kept: %v", err)
		return unlogged.Kept{}
	}
	return kept
}

func (a *agent) discardUnlogged(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, unloggedWait)
	defer cancel()
	if err := a.DB.DiscardUnlogged(ctx); err != nil {
		a.Log.Infof("the next monitor goes on deleting the kept files of unlogged tables: %v", err)
	}
}
