package crash

import (
	"context"
	"errors"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/metadata"
)

const (
	// keepDownTimeout is how long the instance is kept down if no standby is promoted. The election may need its vote
	// after all.
	keepDownTimeout = 15 * time.Second

	// constraintLifetime is when the constraint expires, in case the watcher is killed. It must exceed keepDownTimeout.
	constraintLifetime = 2 * keepDownTimeout

	// keepDownPollInterval is the pause before each query to Pacemaker. It is long because the election needs the CPU.
	keepDownPollInterval = 2 * time.Second
)

// keptDownFile returns the path of a file that holds the clone's name as long as the constraint may exist.
func (h *Handler) keptDownFile() string { return h.Dir.Path(".keptdown") }

// IsKeptDown reports whether a constraint may be keeping this instance down.
func (h *Handler) IsKeptDown() bool {
	_, err := h.Host.Stat(h.keptDownFile())
	return err == nil
}

// keepDown keeps the crashed instance down until a standby has been promoted, and then lets it start.
//
// Pacemaker restarts a failed instance before it promotes any node, and that start and its replay delay the election.
// With a constraint instead of a reported failure, it promotes a standby in one transition. Removing the constraint is
// always safe: that only lets the instance start.
//
// The crash is counted, but is no failed action.
func (h *Handler) keepDown(ctx context.Context, clone string) error {
	began := h.Host.Now()
	err := h.Ban(ctx, clone)
	ctx = context.WithoutCancel(ctx)
	defer h.removeConstraintWithRetries(ctx, clone) // also after an error: the constraint may have been created
	if err != nil {
		h.Log.Infof("the crashed PostgreSQL cannot be kept down while a standby takes over: %v", err)
		return h.reportIfUnexpected(ctx)
	}
	h.Log.Warnf("the postmaster of %s was killed: a standby takes over, and PostgreSQL is started here after that",
		h.Conf.DataDir)
	s := h.awaitSuccessor(ctx, began)
	if !h.failedSince(s, began, func(f crm.Failure) bool { return f.Node == h.Req.Node() }) {
		h.countCrash(ctx) // otherwise a monitor's failure has been counted
	}
	return nil
}

// Ban creates the constraint, and only then gives up the watcher's claim. Until then every action waits, so the
// constraint cannot stop a server that was started meanwhile.
//
// If the watcher is killed, the constraint expires after constraintLifetime, and a monitor on any node removes it
// (removeStaleBans in package agent).
func (h *Handler) Ban(ctx context.Context, clone string) error {
	err := h.Host.WriteFile(h.keptDownFile(), []byte(clone))
	if err == nil {
		err = h.CRM.KeepCrashedDown(ctx, clone, h.Req.Node(), h.Host.Now().Add(constraintLifetime))
	}
	if err != nil {
		return errors.Join(err, h.Claim.EndRestart())
	}
	return h.Claim.MarkReported()
}

// awaitSuccessor waits until another node is the primary or a promotion has failed, and returns the last cluster state
// that it read.
func (h *Handler) awaitSuccessor(ctx context.Context, began time.Time) (last crm.State) {
	ctx, cancel := context.WithTimeout(ctx, keepDownTimeout)
	defer cancel()
	time.Sleep(keepDownPollInterval)
	_ = timing.Poll(ctx, keepDownPollInterval, func() (bool, error) {
		s, err := h.CRM.State(ctx)
		if err != nil {
			return false, nil // the next poll tries again
		}
		last = s
		promoted := len(action.Without(s.Primaries(h.Req.Instance), h.Req.Node())) > 0
		refused := h.failedSince(s, began, func(f crm.Failure) bool { return f.Task == metadata.Promote })
		return (promoted || refused) && len(s.UnderWay("")) == 0, nil
	})
	return last
}

// failedSince reports whether the resource has a matching failure at or after since. Pacemaker records whole seconds.
func (h *Handler) failedSince(s crm.State, since time.Time, matches func(crm.Failure) bool) bool {
	return slices.ContainsFunc(s.Failures, func(f crm.Failure) bool {
		return f.Resource() == h.Req.Instance && !f.At.Before(since.Truncate(time.Second)) && matches(f)
	})
}

// removeConstraintWithRetries keeps trying to remove the constraint. Its expiry is not relied on, because that goes by
// the DC's clock, which may be behind.
func (h *Handler) removeConstraintWithRetries(ctx context.Context, clone string) {
	ctx, cancel := context.WithTimeout(ctx, 2*constraintLifetime)
	defer cancel()
	var last error
	_ = timing.Poll(ctx, keepDownPollInterval, func() (bool, error) {
		last = h.removeConstraint(ctx, clone)
		return last == nil, nil
	})
	if last != nil {
		h.Log.Warnf("the constraint %s could not be removed: %v", crm.CrashedID(clone, h.Req.Node()), last)
	}
}

// AllowStart removes the expired constraint that a killed watcher has left behind. A start calls it.
func (h *Handler) AllowStart(ctx context.Context) {
	if clone, err := h.Host.ReadFile(h.keptDownFile()); err == nil {
		if err := h.removeConstraint(ctx, string(clone)); err != nil {
			h.Log.Infof("the next start removes the constraint %s: %v", crm.CrashedID(string(clone), h.Req.Node()), err)
		}
	}
}

func (h *Handler) removeConstraint(ctx context.Context, clone string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err := h.CRM.LetCrashedStart(ctx, clone, h.Req.Node())
	if err == nil {
		_ = h.Host.Remove(h.keptDownFile()) // a start may have done so
	}
	return err
}

// RemoveLeftoverConstraint removes a constraint of Ban, of any node, that its watcher has left.
func (h *Handler) RemoveLeftoverConstraint(ctx context.Context, cib crm.CIB, clone, node string) error {
	h.Log.Infof("removing the constraint %s, which was left over from a crash", crm.CrashedID(clone, node))
	return h.CRM.RemoveCrashedBan(ctx, cib, clone, node)
}

// RecallKeptDown records a constraint of Ban that was found in the CIB, so that AllowStart removes it.
func (h *Handler) RecallKeptDown(clone string) {
	_ = h.Host.WriteFile(h.keptDownFile(), []byte(clone)) // at worst the expired constraint stays
}
