package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// stop ends the instance and proves it. It looks at no parameter but those that say
// where the instance is: a failed stop gets the node fenced.
func (a *agent) stop(ctx context.Context) (ocf.ExitCode, error) {
	failpoint.Hit("stop-begin")
	if err := a.claim.takeOver(ctx); err != nil {
		return refuse(reasonStop.Because(err, a.conf.DataDir, "a server that is being started"))
	}
	a.ballots.clearOfflineLSN(ctx) // the next start would not know of it any more
	a.forget()
	if a.storage.hasHung() {
		return a.stopHung(ctx)
	}
	if err := a.server.shutDown(ctx, stopSteps, a.server.newShutdownWait(ctx, a.server.walSenders(ctx), false)); err != nil {
		return refuse(err)
	}
	if err := a.server.stopOwnersServer(ctx); err != nil {
		return refuse(err)
	}
	if err := a.server.checkOthersDown(); err != nil {
		return refuse(err)
	}
	failpoint.Hit("stop-down")
	a.retire(ctx)
	return ocf.Success, nil
}

// retire ends every stop: the other nodes are to rely on this instance no longer.
func (a *agent) retire(ctx context.Context) {
	_ = sideBySide(func() { a.ballots.withdraw(ctx) }, func() error {
		// A restart may be broken off, and a primary would then wait for this node for ever.
		if !slices.Contains(a.req.Notify.Start, a.req.Node()) || !a.req.staysInTouch() {
			a.records.markBroken(ctx)
		}
		return nil
	})
}

// withdraw takes this node's vote back, and says whether it could: an instance that is
// down cannot be promoted, and must not be nominated. Nor are its monitors' misses those
// of the next. A failure is no reason to fail a stop.
func (bl *ballotBox) withdraw(ctx context.Context) bool {
	self := bl.req.Node()
	if self == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, withdrawTimeout)
	defer cancel()
	err := forEach([]string{attrVote, attrBallot, attrMisses}, func(name string) error {
		return bl.crm.DeletePrivate(ctx, self, bl.req.attribute(name))
	})
	if err != nil {
		bl.log.Infof("the vote of this node could not be taken back: %v", err)
	}
	return err == nil
}

// step is one way to end PostgreSQL, and the part of the remaining time it is given.
type step struct {
	mode pg.ShutdownMode
	part float64
}

// A stop that fails gets the node's power switched off, which is an immediate
// shutdown of everything on it. So an immediate shutdown of PostgreSQL alone comes
// before that, after a fast one had most of the time, and SIGKILL at the very end.
var stopSteps = []step{{pg.Fast, 0.7}, {pg.Immediate, 0.5}, {pg.Kill, 1}}

// A demotion that is not clean is none: the old primary could not come back.
var demoteSteps = []step{{pg.Fast, 1}}

// shutDown takes the steps in turn until nothing of the instance is left.
func (srv *serverControl) shutDown(ctx context.Context, steps []step, f *shutdownWait) error {
	for _, s := range steps {
		down, err := srv.shutDownOnce(ctx, s, f)
		if err != nil || down {
			return err
		}
		srv.log.Warnf("the instance in %s is not down after a shutdown of mode %s", srv.conf.DataDir, s.mode)
	}
	return srv.checkDown()
}

func (srv *serverControl) shutDownOnce(ctx context.Context, s step, f *shutdownWait) (bool, error) {
	ctx, cancel := part(ctx, s.part)
	defer cancel()
	processes, err := srv.db.Processes()
	if err != nil {
		return false, srv.unlisted(err)
	}
	if processes.Postmaster == 0 {
		return true, srv.endOrphans(ctx)
	}
	if err := srv.db.Shutdown(ctx, s.mode); err != nil {
		return false, reasonStop.Because(err, srv.conf.DataDir, describeProcesses(processes))
	}
	return srv.awaitDown(ctx, s.mode, f), nil
}

// resendEvery is how often PostgreSQL is told again to shut down: a postmaster in its
// first moments may not heed the signal yet. One that is shutting down takes no notice
// of a second that asks for no more (process_pm_shutdown_request in postmaster.c, pmdie
// until 15), and each costs a look at /proc.
const resendEvery = time.Second

// awaitDown waits as awaitNoProcesses does, and tells PostgreSQL again meanwhile. What
// cannot be told once more is told a second later: the first time, it could. A fast
// shutdown waits for others, and not for ever.
func (srv *serverControl) awaitDown(ctx context.Context, mode pg.ShutdownMode, f *shutdownWait) bool {
	for {
		down := srv.awaitNoProcessesFor(ctx, resendEvery)
		if down || ctx.Err() != nil {
			return down
		}
		if processes, err := srv.db.Processes(); err == nil && processes.Postmaster == 0 {
			// PostgreSQL's logger lives as long as any program that the server has started.
			return srv.endOrphans(ctx) == nil
		}
		if err := srv.db.Shutdown(ctx, mode); err != nil {
			srv.log.Debugf("the shutdown could not be asked for again: %v", err)
		}
		if mode == pg.Fast {
			srv.terminateBlockers(f)
		}
	}
}

// awaitNoProcesses waits until nothing of the instance runs, and says whether that came.
func (srv *serverControl) awaitNoProcesses(ctx context.Context) bool {
	nothing := false
	_ = poll(ctx, pollInterval, func() (bool, error) {
		processes, err := srv.db.Processes()
		nothing = err == nil && !processes.Running()
		return nothing, nil
	})
	return nothing
}

func (srv *serverControl) checkDown() error {
	processes, err := srv.db.Processes()
	switch {
	case err != nil:
		return srv.unlisted(err)
	case !processes.Running():
		return nil
	}
	return reasonStop.With(srv.conf.DataDir, describeProcesses(processes))
}

// stopOwnersServer is for data that were given to another user under a server. That is down;
// beside it the new owner may have started one of its own, as PostgreSQL takes no notice
// of another user's (CreateLockFile in miscinit.c).
func (srv *serverControl) stopOwnersServer(ctx context.Context) error {
	if srv.conf.runsAs == nil {
		return nil
	}
	srv.conf.runsAs = nil
	srv.openInstance()
	return srv.shutDown(ctx, stopSteps, srv.newShutdownWait(ctx, srv.walSenders(ctx), false))
}

// checkOthersDown is for a data directory to which somebody else may have led us. What runs
// there is its owner's, and is not signalled. Nor is it said to be down: it may be ours,
// with a system_user that is wrong, and who can lead us there can hide ours elsewhere.
func (srv *serverControl) checkOthersDown() error {
	d := srv.conf.data
	if d.Planted == "" {
		return nil
	}
	pids, err := srv.db.RunningAs(d.Owner.UID)
	switch {
	case err != nil:
		return srv.unlisted(err)
	case len(pids) == 0:
		return nil
	}
	return reasonStop.With(srv.conf.DataDir, fmt.Sprintf("processes %s of uid %d, which system_user is not, and on the way there %s",
		strings.Trim(fmt.Sprint(pids), "[]"), d.Owner.UID, d.Planted))
}

func (srv *serverControl) unlisted(err error) error {
	var moved *pg.MovedAwayError
	if errors.As(err, &moved) {
		return reasonStop.With(srv.conf.DataDir, moved)
	}
	return reasonStop.Because(err, srv.conf.DataDir, "its processes cannot be listed")
}

// orphanPatience is what backends get to notice that their postmaster is gone: they
// do at their next wait, which for one that computes may be long.
const orphanPatience = 2 * time.Second

// endOrphans makes sure that no backend and no shared memory of a postmaster that is
// gone is left. Only processes of this data directory are ever signalled.
func (srv *serverControl) endOrphans(ctx context.Context) error {
	processes, err := srv.db.Processes()
	if err != nil {
		return srv.unlisted(err)
	}
	if !processes.Running() {
		return nil
	}
	srv.log.Warnf("the postmaster of %s is gone, waiting for %s", srv.conf.DataDir, describeProcesses(processes))
	if srv.awaitNoProcessesFor(ctx, orphanPatience) {
		return nil
	}
	if err := srv.db.KillOrphans(ctx); err != nil {
		return reasonStop.Because(err, srv.conf.DataDir, describeProcesses(processes))
	}
	if srv.awaitNoProcessesFor(ctx, orphanPatience) {
		return nil
	}
	return srv.checkDown()
}

func (srv *serverControl) awaitNoProcessesFor(ctx context.Context, d time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	return srv.awaitNoProcesses(ctx)
}

// describeProcesses names what is there of an instance, for a message.
func describeProcesses(p pg.Processes) string {
	var parts []string
	if p.Postmaster != 0 {
		parts = append(parts, fmt.Sprintf("postmaster %d", p.Postmaster))
	}
	if len(p.Orphans) > 0 {
		parts = append(parts, "backends "+strings.Trim(fmt.Sprint(p.Orphans), "[]"))
	}
	if p.SharedMemory {
		parts = append(parts, "its shared memory")
	}
	return strings.Join(parts, ", ")
}
