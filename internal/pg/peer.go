package pg

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"pgsqlms/internal/pg/query"
)

// checkPeer verifies that a Unix socket's listener is our postmaster. The kernel reports who called listen(2), which
// for PostgreSQL is the postmaster. In a directory such as /tmp anybody may have created the socket, and with a wrong
// port or directory it belongs to another instance, whose role must not be taken for ours. A postmaster always has a
// postmaster.pid and exits when that is gone; if the file is unreadable, the working directory decides.
func (i *Instance) checkPeer(peer *syscall.Ucred) error {
	if user := i.cfg.Runner(); peer.Uid != user.UID {
		return fmt.Errorf("%w: process %d of uid %d, expected one of %s (uid %d)",
			query.ErrOtherInstance, peer.Pid, peer.Uid, user.Name, user.UID)
	}
	file, err := i.ReadPidFile()
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: process %d, while %s has no postmaster.pid", query.ErrOtherInstance, peer.Pid,
			i.cfg.DataDir)
	}
	switch {
	case peer.Pid == 0 || int(peer.Pid) == file.PID:
		return nil
	case err != nil || file.PID == 0:
		return i.checkBackend(int(peer.Pid))
	}
	return fmt.Errorf(
		"%w: process %d, expected the postmaster of %s, which is process %d; check the port and the socket directory",
		query.ErrOtherInstance, peer.Pid, i.cfg.DataDir, file.PID)
}

// checkBackend is checkPeer for TCP, where the kernel reports nothing about the peer. The server names its backend
// process (BackendKeyData), which must belong to this data directory. Behind another node's address, such as the
// virtual IP, the process ID is from that machine, and a connection pooler makes one up.
func (i *Instance) checkBackend(pid int) error {
	ours, err := i.Owns(pid)
	switch {
	case err != nil:
		return fmt.Errorf("it cannot be told whose process %d is, which answers there: %w", pid, err)
	case ours:
		return nil
	}
	return fmt.Errorf("%w: process %d, which is none of %s on this node; check pghost and pgport",
		query.ErrOtherInstance, pid, i.cfg.DataDir)
}
