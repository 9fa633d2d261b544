package agent

import (
	"context"
	"errors"
	"slices"

	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// If a fence device reports success too early, the old primary runs on beside its successor. It gives up as soon as it sees the
// record. Until then no standby may confirm its commits.

// refuseSuperseded ends a primary that the record shows to be replaced. It does not wait for Pacemaker, which may have demoted
// the successor, and would let clients go on writing here through a round of notifications.
func (pm *primaryMonitor) refuseSuperseded(ctx context.Context, status pg.Status) error {
	self := pm.req.Node()
	if !pm.req.isPromoted() {
		return nil
	}
	wait, cancel := context.WithTimeout(ctx, supersededWait)
	defer cancel()
	record, err := pm.records.readIfChanged(wait)
	if err != nil {
		return nil //nolint:nilerr // the record is not written either without being read
	}
	h, err := pm.db.History(status.Current.Timeline)
	if err != nil {
		h = wal.History{Timeline: status.Current.Timeline}
	}
	if !record.Replaces(self, h) {
		return nil
	}
	err = sideBySide(func() { pm.scores.withdrawOwn(ctx) }, func() error { return pm.db.Shutdown(ctx, pg.Immediate) })
	return reasonSuperseded.Because(err, record.Successor(), h.Timeline)
}

// supersededWait is a part of monitorQueryTimeout: a monitor stays quick where the CIB does not answer.
const supersededWait = monitorQueryTimeout / 3

// errSuperseded keeps a replaced primary from writing the record.
var errSuperseded = errors.New("the cluster's record names a later primary")

// settleTwoPrimaries is for the notification before one of two primaries is demoted. The successor writes its record back, should
// the CIB have the old primary's, and the old one gives up.
func (pm *primaryMonitor) settleTwoPrimaries(ctx context.Context) error {
	if n := pm.req.Notify; len(n.Promoted) < 2 || !slices.Contains(n.Promoted, pm.req.Node()) {
		return nil
	}
	defer pm.records.expire() // the next monitor looks again
	if err := pm.records.refresh(ctx); err != nil {
		return err
	}
	wait, cancel := context.WithTimeout(ctx, roleWait)
	defer cancel()
	status, err := pm.server.status(wait)
	if err != nil || status.InRecovery {
		return nil //nolint:nilerr // its monitor tells
	}
	return pm.refuseSuperseded(ctx, status)
}

// oldPrimaryAnswers is the reason for which a standby may not connect: primary_conninfo leads to a primary on a timeline that the
// cluster has left. silent says that no server was reached, so that this may be so a moment later.
func (dv *divergenceJudge) oldPrimaryAnswers(ctx context.Context, record *election.Record, promoted ...string) (silent bool, refusal error) {
	ctx, cancel := context.WithTimeout(ctx, standbyQueryTimeout)
	defer cancel()
	s, err := dv.db.FirstServer(ctx)
	if err == nil && s.Primary && record.HasLeft(s.Timeline, promoted...) {
		return false, reasonOldPrimaryAnswers.With(s.Address, s.Timeline)
	}
	return pg.IsPassing(err) && !errors.Is(err, pg.ErrConninfo), nil
}

// refuseOldPrimary is for a start. A standby that has something of the cluster's timeline is safe: PostgreSQL does not stream
// from a primary that is behind.
func (dv *divergenceJudge) refuseOldPrimary(ctx context.Context, control pg.ControlData) error {
	if dv.req.Node() == "" {
		return nil
	}
	record, err := dv.records.readBriefly(ctx)
	if err != nil {
		record = dv.records.stored().Record
	}
	promoted := without(dv.req.Notify.Promoted, dv.req.Node())
	if !record.HasLeft(control.LatestTimeline(), promoted...) {
		return nil
	}
	_, reason := dv.oldPrimaryAnswers(ctx, record, promoted...)
	if reason != nil {
		dv.status.showText(ctx, ocf.Explain(reason))
	}
	return reason
}

// mayMeetOldPrimary is for a halted WAL receiver: the cluster has left its timeline, and the old primary answers, or may.
func (dv *divergenceJudge) mayMeetOldPrimary(ctx context.Context) (answers, may bool) {
	record, err := dv.records.readBriefly(ctx)
	if err != nil || record == nil {
		return false, false
	}
	control, err := dv.db.Control(ctx)
	if err != nil || !record.HasLeft(control.LatestTimeline()) {
		return false, false
	}
	silent, reason := dv.oldPrimaryAnswers(ctx, record)
	return reason != nil, silent || reason != nil
}

// haltOnLeftTimeline halts a WAL receiver that is sent WAL from beyond the place at which the cluster has left its timeline, and
// says whether it was so. It has met the old primary after all: the monitors compare it with the new one.
func (hd *receiverHold) haltOnLeftTimeline(ctx context.Context, record *election.Record, status pg.Status) bool {
	if record == nil || status.Receiver.End == nil {
		return false
	}
	left, found := record.History.SwitchPoint(status.Receiver.Timeline)
	if !found || *status.Receiver.End <= left || hd.note(haltedReceiver{Given: hd.host.Now(), Diverged: true}) != nil {
		return false
	}
	_, err := hd.db.HaltReceiver(ctx)
	hd.log.Warnf("this standby is sent WAL of timeline %d beyond %s, where the cluster has left it: its WAL receiver is halted", status.Receiver.Timeline, left)
	if err != nil {
		hd.file().remove() // the next monitor tries again
		hd.log.Infof("the WAL receiver goes on: %v", err)
	}
	return true
}
