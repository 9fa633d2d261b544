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
func (a *agent) refuseSuperseded(ctx context.Context, status pg.Status) error {
	self := a.req.Node()
	if !a.isPromoted() {
		return nil
	}
	wait, cancel := context.WithTimeout(ctx, supersededWait)
	defer cancel()
	record, err := a.recordNow(wait)
	if err != nil {
		return nil //nolint:nilerr // the record is not written either without being read
	}
	h, err := a.db.History(status.Current.Timeline)
	if err != nil {
		h = wal.History{Timeline: status.Current.Timeline}
	}
	if !record.Replaces(self, h) {
		return nil
	}
	err = sideBySide(func() { a.disqualify(ctx) }, func() error { return a.db.Shutdown(ctx, pg.Immediate) })
	return reasonSuperseded.Because(err, record.Successor(), h.Timeline)
}

// supersededWait is a part of scoreWait: a monitor stays quick where the CIB does not answer.
const supersededWait = scoreWait / 3

// errSuperseded keeps a replaced primary from writing the record.
var errSuperseded = errors.New("the cluster's record names a later primary")

// settleTwoPrimaries is for the notification before one of two primaries is demoted. The successor writes its record back, should
// the CIB have the old primary's, and the old one gives up.
func (a *agent) settleTwoPrimaries(ctx context.Context) error {
	if n := a.req.Notify; len(n.Promoted) < 2 || !slices.Contains(n.Promoted, a.req.Node()) {
		return nil
	}
	defer a.expireRecord() // the next monitor looks again
	if err := a.lookAtRecord(ctx); err != nil {
		return err
	}
	wait, cancel := context.WithTimeout(ctx, roleWait)
	defer cancel()
	status, err := a.ask(wait)
	if err != nil || status.InRecovery {
		return nil //nolint:nilerr // its monitor tells
	}
	return a.refuseSuperseded(ctx, status)
}

// oldPrimaryAnswers is the reason for which a standby may not connect: primary_conninfo leads to a primary on a timeline that the
// cluster has left. silent says that no server was reached, so that this may be so a moment later.
func (a *agent) oldPrimaryAnswers(ctx context.Context, record *election.Record, promoted ...string) (silent bool, reason error) {
	ctx, cancel := context.WithTimeout(ctx, watchWait)
	defer cancel()
	s, err := a.db.FirstServer(ctx)
	if err == nil && s.Primary && record.HasLeft(s.Timeline, promoted...) {
		return false, reasonOldPrimaryAnswers.With(s.Address, s.Timeline)
	}
	return pg.IsPassing(err) && !errors.Is(err, pg.ErrConninfo), nil
}

// refuseOldPrimary is for a start. A standby that has something of the cluster's timeline is safe: PostgreSQL does not stream
// from a primary that is behind.
func (a *agent) refuseOldPrimary(ctx context.Context, control pg.ControlData) error {
	if a.req.Node() == "" {
		return nil
	}
	record, err := a.recordSoon(ctx)
	if err != nil {
		record = a.stored().Record
	}
	promoted := without(a.req.Notify.Promoted, a.req.Node())
	if !record.HasLeft(control.LatestTimeline(), promoted...) {
		return nil
	}
	_, reason := a.oldPrimaryAnswers(ctx, record, promoted...)
	if reason != nil {
		a.trouble(ctx, ocf.Explain(reason))
	}
	return reason
}

// mayMeetOldPrimary is for a halted WAL receiver: the cluster has left its timeline, and the old primary answers, or may.
func (a *agent) mayMeetOldPrimary(ctx context.Context) (answers, may bool) {
	record, err := a.recordSoon(ctx)
	if err != nil || record == nil {
		return false, false
	}
	control, err := a.db.Control(ctx)
	if err != nil || !record.HasLeft(control.LatestTimeline()) {
		return false, false
	}
	silent, reason := a.oldPrimaryAnswers(ctx, record)
	return reason != nil, silent || reason != nil
}

// haltOnLeftTimeline halts a WAL receiver that is sent WAL from beyond the place at which the cluster has left its timeline, and
// says whether it was so. It has met the old primary after all: the monitors compare it with the new one.
func (a *agent) haltOnLeftTimeline(ctx context.Context, record *election.Record, status pg.Status) bool {
	if record == nil || status.Receiver.End == nil {
		return false
	}
	left, found := record.History.SwitchPoint(status.Receiver.Timeline)
	if !found || *status.Receiver.End <= left || a.note(promise{Given: a.host.Now(), Diverged: true}) != nil {
		return false
	}
	_, err := a.db.HaltReceiver(ctx)
	a.log.Warnf("this standby is sent WAL of timeline %d beyond %s, where the cluster has left it: its WAL receiver is halted", status.Receiver.Timeline, left)
	if err != nil {
		a.promises().remove() // the next monitor tries again
		a.log.Infof("the WAL receiver goes on: %v", err)
	}
	return true
}
