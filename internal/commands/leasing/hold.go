package leasing

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"syscall"
	"time"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/sys/gate"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/virtualip"
)

const (
	// toolTimeout bounds a query to Pacemaker or Corosync, and the connections to the standbys.
	toolTimeout = 5 * time.Second

	// retryPause is the time between two attempts to get a lease.
	retryPause = 2 * time.Second

	// niceness lets the process renew the lease on a machine whose CPUs are busy.
	niceness = -10
)

// holder is the process on the primary's node.
type holder struct {
	cluster  *crm.Cluster
	log      *ocf.Logger
	resource string
	node     string
	db       *pg.Instance
	gate     gate.Gate
	remind   func(virtualip.Abandoned) // also after the postmaster's end

	lastTrouble string // which was logged

	mu         sync.Mutex // also orders the gate's opening and the loss of the quorum
	plan       plan
	lostQuorum bool
}

// Hold is the background process background.HoldLease, which a primary's monitor starts. It ends with the postmaster,
// or when Pacemaker no longer manages the instance.
func Hold(ctx context.Context, cluster *crm.Cluster, req ocf.Request, environ []string, log *ocf.Logger) {
	runDir := cmp.Or(runner.Variable(environ, "HA_RSCTMP"), journal.DefaultRecentDir)
	lock, err := runner.TryLock(background.LeaseLock(runDir, req.Instance))
	if err != nil {
		return // another such process is running
	}
	var reminding sync.WaitGroup
	defer reminding.Wait() // without the lock, since the instance may be promoted again meanwhile
	defer lock.Close()
	_ = syscall.Setpriority(syscall.PRIO_PGRP, 0, niceness) // a container may forbid it
	h := &holder{cluster: cluster, log: log, resource: req.Instance}
	h.remind = func(all virtualip.Abandoned) { reminding.Go(func() { all.Remind(ctx) }) }
	if err := h.run(ctx); err != nil {
		log.Debugf("this primary holds no lease: %v", err)
		_ = runner.Pause(ctx, retryPause) // the next monitor starts another process
	}
}

func (h *holder) run(ctx context.Context) error {
	if err := h.open(ctx); err != nil {
		return err
	}
	postmaster, err := h.db.Watch()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		_ = postmaster.Ended(ctx)
		cancel()
	}()
	if err := h.readPlan(ctx); err != nil {
		return err
	}
	go h.watchQuorum(ctx)
	go h.watchPlan(ctx)
	defer h.removeGate(ctx)
	for p := h.current(); p.isManaged && ctx.Err() == nil; p = h.current() {
		if len(p.standbys) > 0 {
			h.noteTrouble(h.holdLease(ctx, p))
		}
		_ = runner.Pause(ctx, retryPause)
	}
	return nil
}

// open finds the instance.
func (h *holder) open(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, toolTimeout)
	defer cancel()
	if h.node, err = h.cluster.NodeName(ctx); err != nil {
		return err
	}
	cib, err := h.cluster.CIB(ctx)
	if err != nil {
		return err
	}
	r, _ := cib.Resource(h.resource)
	instance, err := survey.OpenInstance(ctx, r)
	h.db, h.gate = instance.Instance, gate.Gate{Port: survey.Parameters(r).Port}
	return err
}

// noteTrouble logs why there is no lease, once for each reason.
func (h *holder) noteTrouble(err error) {
	if err == nil || errors.Is(err, context.Canceled) {
		h.lastTrouble = ""
	} else if text := runner.FirstLine(err.Error()); text != h.lastTrouble {
		h.lastTrouble = text
		h.log.Infof("this primary holds no lease for now, so its failover would wait for the watchdog: %s", text)
	}
}

// removeGate leaves a gate whose timers run: the standbys may rely on it.
func (h *holder) removeGate(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), toolTimeout)
	defer cancel()
	if h.gate.IsInstalled() && !h.gate.IsGuarded() {
		_ = h.gate.Remove(ctx) // without its timers it does nothing
	}
}
