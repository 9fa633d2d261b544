package leasing

import (
	"context"
	"net/netip"
	"os"
	"strconv"
	"syscall"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/virtualip"
)

const (
	// Corosync writes the id of a membership before it has counted its votes. So the quorum is asked for several times,
	// after pauses that double.
	firstQuorumPause = 10 * time.Millisecond
	quorumQuestions  = 8

	// recheckTimeout is how long a primary without a quorum waits for Pacemaker before it gives up.
	recheckTimeout = 500 * time.Millisecond

	// proofTimeout is how long this node gets to show that it is in its membership. The other nodes need longer to
	// confirm its loss, promote a standby and start the virtual IP.
	proofTimeout = 700 * time.Millisecond
)

// watchQuorum acts on each change of Corosync's membership, and needs no CPU in between.
func (h *holder) watchQuorum(ctx context.Context) {
	changes, err := watchDirectory(crm.RingDir)
	if err != nil {
		h.log.Infof("the loss of the quorum is left to Pacemaker: %v", err)
		return
	}
	defer changes.Close()
	stop := context.AfterFunc(ctx, func() { changes.Close() })
	defer stop()
	for events := make([]byte, 4096); ; {
		if _, err := changes.Read(events); err != nil {
			return
		}
		for i := 0; i < quorumQuestions && runner.Pause(ctx, firstQuorumPause<<i) == nil; i++ {
			h.noteQuorum(ctx)
		}
	}
}

// watchDirectory returns a file from which each write in a directory can be read.
func watchDirectory(dir string) (*os.File, error) {
	fd, err := syscall.InotifyInit1(syscall.IN_CLOEXEC | syscall.IN_NONBLOCK)
	if err != nil {
		return nil, err
	}
	file := os.NewFile(uintptr(fd), dir)
	if _, err := syscall.InotifyAddWatch(fd, dir, syscall.IN_CLOSE_WRITE|syscall.IN_MOVED_TO); err != nil {
		file.Close()
		return nil, &os.PathError{Op: "watch", Path: dir, Err: err}
	}
	return file, nil
}

// noteQuorum gives up if the quorum is lost, unless Pacemaker would leave the primary alone then.
func (h *holder) noteQuorum(ctx context.Context) {
	asking, cancel := context.WithTimeout(ctx, toolTimeout)
	defer cancel()
	quorum, err := h.cluster.Quorum(asking)
	if err != nil {
		return
	}
	if !quorum.Has(crm.FlagQuorate) && !h.hasLostQuorum() {
		h.recheckPlan(ctx)
	}
	h.mu.Lock()
	hadLost := h.lostQuorum
	h.lostQuorum = h.plan.stops && !quorum.Has(crm.FlagQuorate)
	isNew := h.lostQuorum && !hadLost
	if isNew && h.gate.IsGuarded() {
		h.gate.Open(0)
	}
	h.mu.Unlock()
	if isNew {
		h.giveUp(ctx, "this node has lost the quorum")
	}
}

// recheckPlan precedes the end of a primary. Example: maintenance mode was set a moment ago, and the cluster is being
// stopped around a PostgreSQL that is to go on. If Pacemaker only hangs, the last plan holds.
//
// A plan that is up to date is not read again: a quick fence device leaves this node no time for that.
func (h *holder) recheckPlan(ctx context.Context) {
	if !h.current().isOutdated() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, recheckTimeout)
	defer cancel()
	if _, _, err := h.askPacemaker(ctx); err != nil && ctx.Err() == nil {
		h.change(func(p *plan) { p.isManaged, p.stops, p.standbys = false, false, nil })
	}
}

func (h *holder) hasLostQuorum() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.lostQuorum
}

// openFor opens the gate, unless the quorum is lost.
func (h *holder) openFor(d time.Duration) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return !h.lostQuorum && h.gate.Open(d)
}

// giveUp takes the virtual IPs off this node, and resets their connections: the other nodes do not know the latest
// ones. If this primary goes on, Pacemaker starts the addresses again.
//
// It also resets the connections at the node's own addresses. If the network heals, a demotion would take the dead
// walsenders among them for those of standbys, and wait for them, while the new primary waits for the virtual IP.
func (h *holder) giveUp(ctx context.Context, why string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), toolTimeout)
	defer cancel()
	var addresses []netip.Addr
	for _, a := range h.current().addresses {
		addresses = append(addresses, a.IP)
	}
	abandoned, failures := virtualip.GiveUp(ctx, h.gate.Port, addresses)
	h.remind(abandoned)
	h.log.Warnf("this primary has stopped serving at its virtual IPs: %s", why)
	if failures != nil {
		h.log.Warnf("a virtual IP is left to Pacemaker: %v", failures)
	}
}

func (h *holder) awaitTokenRound(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, proofTimeout)
	defer cancel()
	mark := strconv.FormatInt(time.Now().UnixNano(), 10)
	return h.cluster.AwaitTokenRound(ctx, h.node, "lease-"+h.resource, [2]string{mark + "a", mark + "b"})
}
