package diverge

import (
	"context"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/syncrep"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/past"
	"pgsqlms/internal/pg"
)

// Report shows what is the matter, and is the reason to stop the instance. It cannot
// be promoted either: in an election it has left the lineage, and a score that a new
// primary still leaves to it, for having voted, is taken away before.
func (j *Judge) Report(ctx context.Context, d pg.Divergence) error {
	j.scores.WithdrawOwn(ctx)
	e := reason.Diverged.With(d.Left.Timeline, d.Left.LSN, d.Bytes, j.conf.DataDir)
	j.status.ShowText(ctx, e.Text)
	j.publish(ctx, d)
	j.repairLater(ctx)
	return e
}

// publish has the other nodes know how much this one holds that nobody else has, and whether it ran without a standby.
func (j *Judge) publish(ctx context.Context, found pg.Divergence) {
	d := past.Divergence{Left: found.Left, Bytes: found.Bytes, Alone: j.ranAlone(ctx)}
	j.journal.NoteDivergence(d)
	ctx, cancel := j.req.FinalContext(ctx)
	defer cancel()
	self, err := j.req.NodeName(ctx)
	if err == nil && j.records.KeepsList() { // first: without it the divergence passes for a harmless one
		err = j.crm.SetPrivate(ctx, self, crm.AloneAttribute(j.req.Instance), d.AloneText())
	}
	if err == nil {
		err = j.crm.SetPrivate(ctx, self, crm.DivergedAttribute(j.req.Instance), d.String())
	}
	if err != nil {
		j.log.Debugf("the other nodes are not told what was lost: %v", err)
	}
}

// ranAlone reads this node's own setting from its files, since a diverged instance may not run.
func (j *Judge) ranAlone(ctx context.Context) past.Alone {
	if !j.records.KeepsList() {
		return past.NotAlone
	}
	ctx, cancel := j.req.FinalContext(ctx)
	defer cancel()
	settings, err := j.db.Settings(ctx, syncrep.ListSetting)
	return past.AloneBy(settings[syncrep.ListSetting], err)
}
