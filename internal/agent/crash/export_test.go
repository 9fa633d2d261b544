package crash

import (
	"context"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/past"
	"pgsqlms/internal/pg"
)

const (
	ByPacemaker          = byPacemaker
	ByStandby            = byStandby
	HandoverPollInterval = handoverPollInterval
	HandoverTimeout      = handoverTimeout
	InPlace              = inPlace
	ConstraintLifetime   = constraintLifetime
	WorthAFailover       = worthAFailover
	WorthAHandover       = worthAHandover
)

type (
	Way = way
)

var (
	ErrWALDamaged   = errWALDamaged
	ProveRestart    = proveRestart
	RunningStandbys = runningStandbys
	UnusualOnFail   = unusualOnFail
)

func (h *Handler) CountCrash(ctx context.Context) { h.countCrash(ctx) }

func (h *Handler) CountRestart(crash past.Crash) { h.countRestart(crash) }

func (h *Handler) CrashedPrimary(ctx context.Context) (pg.ControlData, bool) {
	return h.crashedPrimary(ctx)
}

func (h *Handler) HandOver(ctx context.Context, clone string) error { return h.handOver(ctx, clone) }

func (h *Handler) RemoveConstraintWithRetries(ctx context.Context, clone string) {
	h.removeConstraintWithRetries(ctx, clone)
}

func (h *Handler) QuickestWay(ctx context.Context, s crm.State) Way { return h.quickestWay(ctx, s) }

func (h *Handler) RecoverInPlace(ctx context.Context) bool { return h.recoverInPlace(ctx) }

func (h *Handler) ReportDeath(ctx context.Context) error { return h.reportDeath(ctx) }

func (h *Handler) ReportOrLeave(ctx context.Context, s crm.State) error {
	return h.reportOrLeave(ctx, s)
}

func (h *Handler) StandbysSuffice(ctx context.Context, m LastMonitor, s crm.State) bool {
	return h.standbysSuffice(ctx, m, s)
}

func (h *Handler) StartsWith() string { return h.startsWith() }

func (h *Handler) WayByReplay(ctx context.Context, control pg.ControlData, m LastMonitor, s crm.State) Way {
	return h.wayByReplay(ctx, control, m, s)
}

func RestartProofOf(self string) restartProof { return restartProof{self: self} }
