package crash

import (
	"context"
	"errors"
	"strconv"

	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/crm"
)

// reportIfUnmeant is for a way that has failed. It may have taken long, and a person or Pacemaker may have acted meanwhile.
func (cr *Handler) reportIfUnmeant(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), claim.WatcherTimeout)
	defer cancel()
	state, unmeant, err := cr.judgeDeath(ctx)
	if !unmeant || cr.claim.IsTakenOver() {
		return err
	}
	return cr.reportOrLeave(ctx, state)
}

// reportOrLeave leaves a death to the next monitor if a report, counted twice, would reach migration-threshold one failure
// too soon. The instance would stay down, and no monitor would run to put the count right.
func (cr *Handler) reportOrLeave(ctx context.Context, s crm.State) error {
	left := s.FailuresLeft(cr.req.Instance, cr.req.Node())
	_, err := cr.host.Stat(cr.ReportedFile())
	uncorrected := err == nil // one of the failures counted may be none
	if left != 2 && (left != 1 || !uncorrected) {
		return cr.reportDeath(ctx)
	}
	cr.log.Warnf("the postmaster of %s was killed: the next monitor reports it, since migration-threshold is near", cr.conf.DataDir)
	cr.CorrectCount(ctx)
	return cr.claim.LeaveToMonitor()
}

// reportDeath tells Pacemaker.
func (cr *Handler) reportDeath(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err // a monitor would believe that Pacemaker has been told
	}
	if err := cr.claim.MarkReported(); err != nil {
		return err
	}
	cr.log.Warnf("the postmaster of %s was killed: Pacemaker is told", cr.conf.DataDir)
	cr.CorrectCount(ctx) // of a death just before, which would stay counted twice
	before, countErr := cr.crm.ReportedFailures(ctx, cr.req.Node(), cr.req.Instance)
	if err := cr.crm.ReportFailure(ctx, cr.req.Node(), cr.req.Instance); err != nil || countErr != nil {
		return errors.Join(err, countErr)
	}
	return cr.host.WriteFile(cr.ReportedFile(), []byte(strconv.Itoa(before)))
}
