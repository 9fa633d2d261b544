package agent

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"pgsqlms/internal/crm"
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
func (a *agent) keptDownFile() string { return a.path(".keptdown") }

// handOver has a standby promoted, and then lets the crashed instance start.
func (a *agent) handOver(ctx context.Context, clone string) error {
	began := time.Now()
	afterwards := context.WithoutCancel(ctx)
	defer a.letStart(afterwards)
	if err := a.keepDown(ctx, clone); err != nil {
		a.log.Infof("the crashed PostgreSQL cannot be kept down while a standby takes over: %v", err)
		if a.isTakenOver() {
			return nil
		}
		return a.reportDeath(ctx)
	}
	a.log.Warnf("the postmaster of %s was killed: a standby takes over, and PostgreSQL is started here after that", a.conf.DataDir)
	if s := a.awaitSuccessor(afterwards, began); !a.failedSince(s, began, func(f crm.Failure) bool { return f.Node == a.req.Node() }) {
		a.countCrash(afterwards) // else a monitor has had it counted
	}
	return nil
}

func (a *agent) keepDown(ctx context.Context, clone string) error {
	if err := os.WriteFile(a.keptDownFile(), []byte(clone), 0o600); err != nil {
		return err
	}
	if err := os.WriteFile(a.deathFile(), []byte(watchAction), 0o600); err != nil { // see isReported
		return err
	}
	return a.crm.KeepCrashedDown(ctx, clone, a.req.Node(), time.Now().Add(keptDownFor))
}

// awaitSuccessor waits until another node serves or its promotion has failed, and gives Pacemaker's last answer.
func (a *agent) awaitSuccessor(ctx context.Context, began time.Time) (last crm.State) {
	ctx, cancel := context.WithTimeout(ctx, handoverWait)
	defer cancel()
	time.Sleep(handoverLook)
	_ = poll(ctx, handoverLook, func() (bool, error) {
		s, err := a.crm.State(ctx)
		if err != nil {
			return false, nil //nolint:nilerr // it is asked again
		}
		last = s
		serves := len(without(s.Primaries(a.req.Instance), a.req.Node())) > 0 && len(s.UnderWay("")) == 0
		return serves || a.failedSince(s, began, func(f crm.Failure) bool { return f.Node != a.req.Node() }), nil
	})
	return last
}

// failedSince says whether Pacemaker has such a failure of the resource from that time on. It tells whole seconds.
func (a *agent) failedSince(s crm.State, since time.Time, such func(crm.Failure) bool) bool {
	return slices.ContainsFunc(s.Failures, func(f crm.Failure) bool {
		return f.Resource() == a.req.Instance && !f.At.Before(since.Truncate(time.Second)) && such(f)
	})
}

// letStart takes the constraint away. A start does so, too: the watcher may have been killed.
func (a *agent) letStart(ctx context.Context) {
	clone, err := os.ReadFile(a.keptDownFile())
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, judgeWait)
	defer cancel()
	if err = a.crm.LetCrashedStart(ctx, string(clone), a.req.Node()); err == nil {
		err = os.Remove(a.keptDownFile())
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		a.log.Warnf("the constraint %s could not be removed: %v", crm.CrashedID(string(clone), a.req.Node()), err)
	}
}
