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

// orphanTimeout is how long backends get to notice that their postmaster is gone. They do so at their next wait, which
// may be far off for a busy one.
const orphanTimeout = 2 * time.Second

// FindProcesses returns the server's processes, for a start and for a monitor that got no answer. Once it has found no
// postmaster, the watcher starts none. restarted reports that the watcher had just started one.
func (s *Server) FindProcesses(ctx context.Context) (found pg.Processes, restarted bool, err error) {
	found, err = s.DB.Processes()
	if err != nil || found.Postmaster != 0 {
		return found, false, err
	}
	s.Claim.LetWatcherClaim(ctx)
	if err := s.Claim.ClaimOrAwait(ctx); err != nil {
		return found, false, err
	}
	found, err = s.DB.Processes()
	return found, found.Postmaster != 0, err
}

// EndOrphans makes sure that a dead postmaster has left no backend and no shared memory. It signals only processes of
// this data directory.
func (s *Server) EndOrphans(ctx context.Context) error {
	processes, err := s.DB.Processes()
	if err != nil {
		return s.processListError(err)
	}
	if !processes.Running() {
		return nil
	}
	s.Log.Warnf("the postmaster of %s is gone, waiting for %s", s.Conf.DataDir, DescribeProcesses(processes))
	if s.awaitNoProcessesFor(ctx, orphanTimeout) {
		return nil
	}
	if err := s.DB.KillOrphans(ctx); err != nil {
		return reason.Stop.Because(err, s.Conf.DataDir, DescribeProcesses(processes))
	}
	if s.awaitNoProcessesFor(ctx, orphanTimeout) {
		return nil
	}
	return s.CheckDown()
}

// CheckDown returns an error unless it is certain that nothing of the instance runs.
func (s *Server) CheckDown() error {
	processes, err := s.DB.Processes()
	switch {
	case err != nil:
		return s.processListError(err)
	case !processes.Running():
		return nil
	}
	return reason.Stop.With(s.Conf.DataDir, DescribeProcesses(processes))
}

// checkOthersDown fails if processes run in a data directory whose path a third user controls. They belong to the
// directory's owner, and are not signalled. Nor is the instance reported as down: they may be ours, with a wrong
// system_user, and whoever can redirect the path can also hide our server elsewhere.
func (s *Server) checkOthersDown() error {
	d := s.Conf.DataOwner
	if d.Untrusted == "" {
		return nil
	}
	pids, err := s.DB.RunningAs(d.Owner.UID)
	switch {
	case err != nil:
		return s.processListError(err)
	case len(pids) == 0:
		return nil
	}
	return reason.Stop.With(s.Conf.DataDir,
		fmt.Sprintf("processes %s of uid %d, which system_user is not, and on the way there %s",
			strings.Trim(fmt.Sprint(pids), "[]"), d.Owner.UID, d.Untrusted))
}

// awaitNoProcesses waits until nothing of the instance runs, and reports whether that happened in time.
func (s *Server) awaitNoProcesses(ctx context.Context) bool {
	down := false
	_ = timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		processes, err := s.DB.Processes()
		down = err == nil && !processes.Running()
		return down, nil
	})
	return down
}

func (s *Server) awaitNoProcessesFor(ctx context.Context, d time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	return s.awaitNoProcesses(ctx)
}

// processListError returns the exit reason for a failure to list the instance's processes.
func (s *Server) processListError(err error) error {
	if moved, ok := errors.AsType[*pg.MovedAwayError](err); ok {
		return reason.Stop.With(s.Conf.DataDir, moved)
	}
	return reason.Stop.Because(err, s.Conf.DataDir, "its processes cannot be listed")
}

// DescribeProcesses lists the processes and the shared memory of an instance, for a message.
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
