package crash

import (
	"context"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/past"
	"pgsqlms/internal/pg"
)

const (
	ByPacemaker    = byPacemaker
	ByStandby      = byStandby
	HandoverLook   = handoverLook
	HandoverWait   = handoverWait
	InPlace        = inPlace
	KeptDownFor    = keptDownFor
	WorthAFailover = worthAFailover
	WorthAHandover = worthAHandover
)

type (
	Way = way
)

var (
	ErrWALShort     = errWALShort
	ProveRestart    = proveRestart
	RunningStandbys = runningStandbys
	UnusualOnFail   = unusualOnFail
)

func (cr *Handler) CountCrash(ctx context.Context) { cr.countCrash(ctx) }

func (cr *Handler) CountRestart(crash past.Crash) { cr.countRestart(crash) }

func (cr *Handler) CrashedPrimary(ctx context.Context) (pg.ControlData, bool) {
	return cr.crashedPrimary(ctx)
}

func (cr *Handler) HandOver(ctx context.Context, clone string) error { return cr.handOver(ctx, clone) }

func (cr *Handler) InsistOnStart(ctx context.Context, clone string) { cr.insistOnStart(ctx, clone) }

func (cr *Handler) QuickestWay(ctx context.Context, s crm.State) Way { return cr.quickestWay(ctx, s) }

func (cr *Handler) RecoverInPlace(ctx context.Context) bool { return cr.recoverInPlace(ctx) }

func (cr *Handler) ReportDeath(ctx context.Context) error { return cr.reportDeath(ctx) }

func (cr *Handler) ReportOrLeave(ctx context.Context, s crm.State) error {
	return cr.reportOrLeave(ctx, s)
}

func (cr *Handler) StandbysSuffice(ctx context.Context, m LastMonitor, s crm.State) bool {
	return cr.standbysSuffice(ctx, m, s)
}

func (cr *Handler) StartsWith() string { return cr.startsWith() }

func (cr *Handler) WayByReplay(ctx context.Context, control pg.ControlData, m LastMonitor, s crm.State) Way {
	return cr.wayByReplay(ctx, control, m, s)
}

func RestartProofOf(self string) restartProof { return restartProof{self: self} }
