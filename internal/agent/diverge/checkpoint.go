package diverge

import (
	"context"
	"maps"
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/metadata"
)

// pg_rewind needs a source that has completed a checkpoint on its timeline. PostgreSQL spreads the checkpoint after a
// promotion over minutes. The role in primary_conninfo may lack the right to hasten it: before PostgreSQL 15 only a
// superuser may, and later only a role with pg_checkpoint. So a rejoin asks the primary's agent, by the private
// attribute "checkpoint". The attribute names one timeline, so a request that is left over does no harm.
//
// The agent does not hasten the checkpoint after every promotion. It would compete for I/O with the returning clients,
// and remove WAL that an absent standby may need.

// checkpointDelay is the time from a promotion, or from a check that has failed, to the next check for a request.
// Otherwise each monitor checks, until the first checkpoint is complete.
const checkpointDelay = 2 * time.Second

// askForCheckpoint makes the request for a repair that has just been started, so that the primary answers it while the
// repair is planned.
//
// Without slots the request is left to the repair, whose plan may be to wait for an absent standby. Example: n2 is the
// new primary, n1 has diverged, and n3 is off. The checkpoint could remove WAL that n3 needs, and n3 would need a
// repair, too.
func (d *Detector) askForCheckpoint(ctx context.Context, record *election.Record) {
	repairs := d.Conf.Repair != metadata.RepairOff && d.Req.Node() != "" // an action that is run by hand has no node
	if !repairs || !d.Conf.Slots || record == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	const limit = "max_slot_wal_keep_size" // the agent makes no slot without it
	if found, err := d.DB.Settings(ctx, limit); err != nil || !query.SlotsBounded(found[limit]) {
		return
	}
	attribute := crm.CheckpointAttribute(d.Req.Instance)
	if err := d.CRM.SetPrivate(ctx, d.Req.Node(), attribute, record.History.Timeline.String()); err != nil {
		d.Log.Debugf("the request for the primary's checkpoint is left to the repair: %v", err)
	}
}

// HastenCheckpoint has a primary complete its first checkpoint on timeline t at once, if a rejoin waits for it. It does
// not wait for the checkpoint, and costs nothing after it.
func (d *Detector) HastenCheckpoint(ctx context.Context, t wal.Timeline) {
	st := d.State.Get()
	if st.CheckpointedOn == t || system.Within(d.Host, st.CheckpointFailedAt, checkpointDelay) ||
		system.Within(d.Host, d.Server.PromotedAt(), checkpointDelay) {
		return
	}
	ctx, cancel := timing.ForSlowStep(ctx, timing.MonitorShare)
	defer cancel()
	done, err := d.checkpointIfAsked(ctx, t)
	if err != nil {
		d.Log.Infof("a rejoin may have to wait for the first checkpoint on timeline %d: %v", t, err)
		d.State.Update(func(st *State) { st.CheckpointFailedAt = d.Host.Now() })
	}
	if done {
		d.State.Update(func(st *State) { st.CheckpointedOn = t })
	}
}

// checkpointIfAsked reports whether the first checkpoint on timeline t is complete, or has now been requested.
func (d *Detector) checkpointIfAsked(ctx context.Context, t wal.Timeline) (done bool, err error) {
	control, err := d.DB.Control(ctx)
	if err != nil || control.Timeline == t {
		return err == nil, err
	}
	asked, err := d.CRM.PrivateOfAll(ctx, crm.CheckpointAttribute(d.Req.Instance))
	if err != nil || !slices.Contains(slices.Collect(maps.Values(asked)), t.String()) {
		return false, err
	}
	conn, err := d.Server.ConnectToPrimary(ctx)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	if err := conn.RequestCheckpoint(ctx); err != nil {
		return false, err
	}
	d.Log.Infof("a rejoin waits for the first checkpoint on timeline %d: PostgreSQL is told to complete it at once", t)
	return true, nil
}
