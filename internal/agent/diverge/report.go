package diverge

import (
	"context"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/syncrep"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/past"
	"pgsqlms/internal/pg/remote"
)

// Report shows and publishes a divergence, starts a repair, and returns the reason to stop the instance. The node cannot be promoted
// either: an election finds it off the record's lineage, and the score that a new primary leaves to a voter is withdrawn first.
func (j *Judge) Report(ctx context.Context, d remote.Divergence) error {
	j.Scores.DisqualifySelf(ctx)
	e := reason.Diverged.With(d.Left.Timeline, d.Left.LSN, d.Bytes, j.Conf.DataDir)
	j.Status.ShowText(ctx, e.Text)
	j.publish(ctx, d)
	j.startRepair(ctx)
	return e
}

// publish sets the attributes that say how much WAL only this node holds, and whether it ran without a standby.
func (j *Judge) publish(ctx context.Context, found remote.Divergence) {
	d := past.Divergence{Left: found.Left, Bytes: found.Bytes, Alone: j.ranAlone(ctx)}
	j.Journal.NoteDivergence(d)
	ctx, cancel := j.Req.FinalContext(ctx)
	defer cancel()
	self, err := j.Req.NodeName(ctx)
	if err == nil && j.Records.KeepsList() { // first, or the divergence would look harmless
		err = j.CRM.SetPrivate(ctx, self, crm.AloneAttribute(j.Req.Instance), d.AloneText())
	}
	if err == nil {
		err = j.CRM.SetPrivate(ctx, self, crm.DivergedAttribute(j.Req.Instance), d.String())
	}
	if err != nil {
		j.Log.Debugf("the other nodes are not told what was lost: %v", err)
	}
}

// ranAlone returns whether this node acknowledged commits without a standby. It reads the files, because the instance may be down.
func (j *Judge) ranAlone(ctx context.Context) past.Alone {
	if !j.Records.KeepsList() {
		return past.NotAlone
	}
	ctx, cancel := j.Req.FinalContext(ctx)
	defer cancel()
	settings, err := j.DB.Settings(ctx, syncrep.ListSetting)
	return past.AloneBy(settings[syncrep.ListSetting], err)
}
