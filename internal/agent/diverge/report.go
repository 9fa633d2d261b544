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
func (j *Judge) Report(ctx context.Context, divergence remote.Divergence) error {
	// The score is withdrawn first. Example: n3 votes, the new primary n2 leaves it a score, and n3 then finds that it
	// has diverged. If n2 were lost now, Pacemaker could choose n3 by that score. An election would still find that n3
	// is outside the record's lineage.
	j.Scores.DisqualifySelf(ctx)
	refusal := reason.Diverged.With(divergence.Left.Timeline, divergence.Left.LSN, divergence.Bytes, j.Conf.DataDir)
	j.Status.ShowText(ctx, refusal.Text)
	j.publish(ctx, divergence)
	j.startRepair(ctx)
	return refusal
}

// publish sets the attributes that say how much WAL only this node holds, and whether it ran without a standby.
func (j *Judge) publish(ctx context.Context, found remote.Divergence) {
	divergence := journal.Divergence{Left: found.Left, Bytes: found.Bytes, Alone: j.ranAlone(ctx)}
	j.Journal.NoteDivergence(divergence)
	ctx, cancel := j.Req.FinalContext(ctx)
	defer cancel()
	self, err := j.Req.NodeName(ctx)
	if err == nil && j.Records.KeepsList() {
		// This attribute comes first. If n1 has acknowledged commits alone, its diverged WAL may have the only copy of
		// them. Without the attribute, the divergence would look harmless.
		err = j.CRM.SetPrivate(ctx, self, crm.AloneAttribute(j.Req.Instance), divergence.AloneText())
	}
	if err == nil {
		err = j.CRM.SetPrivate(ctx, self, crm.DivergedAttribute(j.Req.Instance), divergence.String())
	}
	if err != nil {
		j.Log.Debugf("the other nodes are not told what was lost: %v", err)
	}
}

// ranAlone returns whether this node acknowledged commits without a standby. It reads the files, because the instance
// may be down.
func (j *Judge) ranAlone(ctx context.Context) journal.Alone {
	if !j.Records.KeepsList() {
		return journal.NotAlone
	}
	ctx, cancel := j.Req.FinalContext(ctx)
	defer cancel()
	settings, err := j.DB.Settings(ctx, syncrep.ListSetting)
	return journal.AloneBy(settings[syncrep.ListSetting], err)
}
