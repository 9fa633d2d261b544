package crash

import (
	"context"
	"errors"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/metadata"
)

// Pacemaker starts a failed instance again before it promotes any node, and that start and its replay hold the election up.
// Where the standbys' votes are enough, the watcher keeps the crashed instance down by a constraint instead of reporting it:
// Pacemaker then promotes a standby in one transition. Taking the constraint away is always safe, it only lets the instance start.

const (
	// handoverWait is how long the instance is kept down if no standby is promoted. The election may need its vote after all.
	handoverWait = 15 * time.Second

	// keptDownFor is when the constraint ends by itself, should the watcher be killed.
	keptDownFor = 2 * handoverWait

	// handoverLook is the pause before each question to Pacemaker. The election needs the processor.
	handoverLook = 2 * time.Second
)

// keptDownFile has the clone's name as long as there may be such a constraint.
func (cr *Handler) keptDownFile() string { return cr.dir.Path(".keptdown") }

func (cr *Handler) IsKeptDown() bool {
	_, err := cr.host.Stat(cr.keptDownFile())
	return err == nil
}

// handOver has a standby promoted, and then lets the crashed instance start.
func (cr *Handler) handOver(ctx context.Context, clone string) error {
	began := cr.host.Now()
	err := cr.KeepDown(ctx, clone)
	ctx = context.WithoutCancel(ctx)
	defer cr.insistOnStart(ctx, clone) // also after an error: the constraint may have been made
	if err != nil {
		cr.log.Infof("the crashed PostgreSQL cannot be kept down while a standby takes over: %v", err)
		return cr.reportIfUnmeant(ctx)
	}
	cr.log.Warnf("the postmaster of %s was killed: a standby takes over, and PostgreSQL is started here after that", cr.conf.DataDir)
	if s := cr.awaitSuccessor(ctx, began); !cr.failedSince(s, began, func(f crm.Failure) bool { return f.Node == cr.req.Node() }) {
		cr.countCrash(ctx) // else a monitor has had it counted
	}
	return nil
}

// KeepDown gives up the watcher's claim last. Until then every action waits, so the constraint meets no server that was started meanwhile.
func (cr *Handler) KeepDown(ctx context.Context, clone string) error {
	err := cr.host.WriteFile(cr.keptDownFile(), []byte(clone))
	if err == nil {
		err = cr.crm.KeepCrashedDown(ctx, clone, cr.req.Node(), cr.host.Now().Add(keptDownFor))
	}
	if err != nil {
		return errors.Join(err, cr.claim.EndRestart())
	}
	return cr.claim.MarkReported()
}

// awaitSuccessor waits until another node serves or a promotion has come to nothing, and gives Pacemaker's last answer.
func (cr *Handler) awaitSuccessor(ctx context.Context, began time.Time) (last crm.State) {
	ctx, cancel := context.WithTimeout(ctx, handoverWait)
	defer cancel()
	time.Sleep(handoverLook)
	_ = timing.Poll(ctx, handoverLook, func() (bool, error) {
		s, err := cr.crm.State(ctx)
		if err != nil {
			return false, nil //nolint:nilerr // it is asked again
		}
		last = s
		serves := len(action.Without(s.Primaries(cr.req.Instance), cr.req.Node())) > 0
		refused := cr.failedSince(s, began, func(f crm.Failure) bool { return f.Task == metadata.Promote })
		return (serves || refused) && len(s.UnderWay("")) == 0, nil
	})
	return last
}

// failedSince says whether Pacemaker has such a failure of the resource from that time on. It tells whole seconds.
func (cr *Handler) failedSince(s crm.State, since time.Time, such func(crm.Failure) bool) bool {
	return slices.ContainsFunc(s.Failures, func(f crm.Failure) bool {
		return f.Resource() == cr.req.Instance && !f.At.Before(since.Truncate(time.Second)) && such(f)
	})
}

// insistOnStart tries again and again to take the constraint away: the coordinator's clock may be behind, by which it ends.
func (cr *Handler) insistOnStart(ctx context.Context, clone string) {
	ctx, cancel := context.WithTimeout(ctx, 2*keptDownFor)
	defer cancel()
	var last error
	_ = timing.Poll(ctx, handoverLook, func() (bool, error) {
		last = cr.removeKeptDown(ctx, clone)
		return last == nil, nil
	})
	if last != nil {
		cr.log.Warnf("the constraint %s could not be removed: %v", crm.CrashedID(clone, cr.req.Node()), last)
	}
}

// AllowStart is for a start: a watcher that was killed has left its constraint, which has ended.
func (cr *Handler) AllowStart(ctx context.Context) {
	if clone, err := cr.host.ReadFile(cr.keptDownFile()); err == nil {
		if err := cr.removeKeptDown(ctx, string(clone)); err != nil {
			cr.log.Infof("the next start removes the constraint %s: %v", crm.CrashedID(string(clone), cr.req.Node()), err)
		}
	}
}

func (cr *Handler) removeKeptDown(ctx context.Context, clone string) error {
	ctx, cancel := context.WithTimeout(ctx, claim.WatcherTimeout)
	defer cancel()
	err := cr.crm.LetCrashedStart(ctx, clone, cr.req.Node())
	if err == nil {
		_ = cr.host.Remove(cr.keptDownFile()) // a start may have done so
	}
	return err
}

// RecallKeptDown records a constraint of KeepDown that was found in the CIB.
func (cr *Handler) RecallKeptDown(clone string) {
	_ = cr.host.WriteFile(cr.keptDownFile(), []byte(clone)) // else it stays, and has no effect any more
}
