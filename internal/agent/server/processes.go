package server

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
)

// orphanPatience is what backends get to notice that their postmaster is gone: they
// do at their next wait, which for one that computes may be long.
const orphanPatience = 2 * time.Second

// FindProcesses looks for the server's processes, for a monitor that has no answer and for a start. After it has found no
// postmaster, the watcher starts none. back says that the watcher had just started one.
func (srv *Server) FindProcesses(ctx context.Context) (found pg.Processes, back bool, err error) {
	found, err = srv.db.Processes()
	if err != nil || found.Postmaster != 0 {
		return found, false, err
	}
	srv.claim.LetWatcherClaim(ctx)
	if err := srv.claim.ClaimOrAwait(ctx); err != nil {
		return found, false, err
	}
	found, err = srv.db.Processes()
	return found, found.Postmaster != 0, err
}

// EndOrphans makes sure that no backend and no shared memory of a postmaster that is
// gone is left. Only processes of this data directory are ever signalled.
func (srv *Server) EndOrphans(ctx context.Context) error {
	processes, err := srv.db.Processes()
	if err != nil {
		return srv.unlisted(err)
	}
	if !processes.Running() {
		return nil
	}
	srv.log.Warnf("the postmaster of %s is gone, waiting for %s", srv.conf.DataDir, DescribeProcesses(processes))
	if srv.awaitNoProcessesFor(ctx, orphanPatience) {
		return nil
	}
	if err := srv.db.KillOrphans(ctx); err != nil {
		return reason.Stop.Because(err, srv.conf.DataDir, DescribeProcesses(processes))
	}
	if srv.awaitNoProcessesFor(ctx, orphanPatience) {
		return nil
	}
	return srv.CheckDown()
}

func (srv *Server) CheckDown() error {
	processes, err := srv.db.Processes()
	switch {
	case err != nil:
		return srv.unlisted(err)
	case !processes.Running():
		return nil
	}
	return reason.Stop.With(srv.conf.DataDir, DescribeProcesses(processes))
}

// checkOthersDown is for a data directory to which somebody else may have led us. What runs
// there is its owner's, and is not signalled. Nor is it said to be down: it may be ours,
// with a system_user that is wrong, and who can lead us there can hide ours elsewhere.
func (srv *Server) checkOthersDown() error {
	d := srv.conf.DataOwner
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
	return reason.Stop.With(srv.conf.DataDir, fmt.Sprintf("processes %s of uid %d, which system_user is not, and on the way there %s",
		strings.Trim(fmt.Sprint(pids), "[]"), d.Owner.UID, d.Planted))
}

// awaitNoProcesses waits until nothing of the instance runs, and says whether that came.
func (srv *Server) awaitNoProcesses(ctx context.Context) bool {
	nothing := false
	_ = timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		processes, err := srv.db.Processes()
		nothing = err == nil && !processes.Running()
		return nothing, nil
	})
	return nothing
}

func (srv *Server) awaitNoProcessesFor(ctx context.Context, d time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	return srv.awaitNoProcesses(ctx)
}

func (srv *Server) unlisted(err error) error {
	var moved *pg.MovedAwayError
	if errors.As(err, &moved) {
		return reason.Stop.With(srv.conf.DataDir, moved)
	}
	return reason.Stop.Because(err, srv.conf.DataDir, "its processes cannot be listed")
}

// DescribeProcesses names what is there of an instance, for a message.
func DescribeProcesses(p pg.Processes) string {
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
