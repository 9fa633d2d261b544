package crash

import (
	"context"
	"errors"
	"strconv"

	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/crm"
)

// reportIfUnexpected reports the death after a recovery has failed. It asks Pacemaker again first: the attempt may have
// taken long, and an administrator or Pacemaker may have acted meanwhile.
func (h *Handler) reportIfUnexpected(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), claim.WatcherTimeout)
	defer cancel()
	state, unexpected, err := h.isUnexpected(ctx)
	if !unexpected || h.Claim.IsTakenOver() {
		return err
	}
	return h.reportOrLeave(ctx, state)
}

// reportOrLeave reports the death, unless Pacemaker, which counts a report twice, would then reach migration-threshold
// one failure too soon. The instance would stay down, and no monitor would run to correct the count. Such a death is
// left to the next monitor.
func (h *Handler) reportOrLeave(ctx context.Context, s crm.State) error {
	left := s.FailuresLeft(h.Req.Instance, h.Req.Node())
	_, err := h.Host.Stat(h.ReportedFile())
	uncorrected := err == nil // the fail count may be one too high
	if left != 2 && (left != 1 || !uncorrected) {
		return h.reportDeath(ctx)
	}
	h.Log.Warnf("the postmaster of %s was killed: the next monitor reports it, since migration-threshold is near",
		h.Conf.DataDir)
	h.CorrectCount(ctx)
	return h.Claim.LeaveToMonitor()
}

// reportDeath reports a failure to Pacemaker, and saves the previous fail count for CorrectCount.
func (h *Handler) reportDeath(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err // a monitor would rely on a report that was never made
	}
	if err := h.Claim.MarkReported(); err != nil {
		return err
	}
	h.Log.Warnf("the postmaster of %s was killed: Pacemaker is told", h.Conf.DataDir)
	h.CorrectCount(ctx) // otherwise an earlier death would stay counted twice
	before, countErr := h.CRM.ReportedFailures(ctx, h.Req.Node(), h.Req.Instance)
	if err := h.CRM.ReportFailure(ctx, h.Req.Node(), h.Req.Instance); err != nil || countErr != nil {
		return errors.Join(err, countErr)
	}
	return h.Host.WriteFile(h.ReportedFile(), []byte(strconv.Itoa(before)))
}
