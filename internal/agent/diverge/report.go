package diverge

import (
	"context"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/syncrep"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/store/journal"
)

// Report shows and publishes a divergence, starts a repair, and returns the reason to stop the instance.
func (d *Detector) Report(ctx context.Context, divergence remote.Divergence) error {
	// The score is withdrawn first. Example: n3 votes, the new primary n2 leaves it a score, and n3 then finds that it
	// has diverged. If n2 were lost now, Pacemaker could choose n3 by that score. An election would still find that n3
	// is outside the record's lineage.
	d.Scores.DisqualifySelf(ctx)
	refusal := reason.Diverged.With(divergence.Left.Timeline, divergence.Left.LSN, divergence.Bytes, d.Conf.DataDir)
	d.Status.ShowText(ctx, refusal.Text)
	d.publish(ctx, divergence)
	d.startRepair(ctx)
	return refusal
}

// publish sets the attributes that say how much WAL only this node holds, and whether it ran without a standby.
func (d *Detector) publish(ctx context.Context, found remote.Divergence) {
	divergence := journal.Divergence{Left: found.Left, Bytes: found.Bytes, Alone: d.ranAlone(ctx)}
	d.Journal.NoteDivergence(divergence)
	ctx, cancel := d.Req.FinalContext(ctx)
	defer cancel()
	self, err := d.Req.NodeName(ctx)
	if err == nil && d.Records.KeepsList() {
		// This attribute comes first. If n1 has acknowledged commits alone, its diverged WAL may have the only copy of
		// them. Without the attribute, the divergence would look harmless.
		err = d.CRM.SetPrivate(ctx, self, crm.AloneAttribute(d.Req.Instance), divergence.AloneText())
	}
	if err == nil {
		err = d.CRM.SetPrivate(ctx, self, crm.DivergedAttribute(d.Req.Instance), divergence.String())
	}
	if err != nil {
		d.Log.Debugf("the other nodes are not told what was lost: %v", err)
	}
}

// ranAlone returns whether this node acknowledged commits without a standby. It reads the files, because the instance
// may be down.
func (d *Detector) ranAlone(ctx context.Context) journal.Alone {
	if !d.Records.KeepsList() {
		return journal.NotAlone
	}
	ctx, cancel := d.Req.FinalContext(ctx)
	defer cancel()
	settings, err := d.DB.Settings(ctx, syncrep.ListSetting)
	return journal.AloneBy(settings[syncrep.ListSetting], err)
}
