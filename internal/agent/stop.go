package agent

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/ocf"
)

// stop ends the instance and proves it. It looks at no parameter but those that say
// where the instance is: a failed stop gets the node fenced.
func (a *agent) stop(ctx context.Context) (ocf.ExitCode, error) {
	failpoint.Hit("stop-begin")
	if err := a.claim.TakeOver(ctx); err != nil {
		return reason.Refuse(reason.Stop.Because(err, a.conf.DataDir, "a server that is being started"))
	}
	a.ballots.ClearOfflineLSN(ctx) // the next start would not know of it any more
	a.forget()
	if a.storage.HasHung() {
		return a.stopHung(ctx)
	}
	if err := a.server.ShutDown(ctx, server.StopSteps, a.server.NewShutdownWait(ctx, a.server.WalSenders(ctx), false)); err != nil {
		return reason.Refuse(err)
	}
	if err := a.server.StopOwnersServer(ctx); err != nil {
		return reason.Refuse(err)
	}
	if err := a.server.CheckOthersDown(); err != nil {
		return reason.Refuse(err)
	}
	failpoint.Hit("stop-down")
	a.retire(ctx)
	return ocf.Success, nil
}

// retire ends every stop: the other nodes are to rely on this instance no longer.
func (a *agent) retire(ctx context.Context) {
	_ = parallel.Beside(func() { a.ballots.Withdraw(ctx) }, func() error {
		// A restart may be broken off, and a primary would then wait for this node for ever.
		if !slices.Contains(a.req.Notify.Start, a.req.Node()) || !a.req.StaysInTouch() {
			a.records.MarkBroken(ctx)
		}
		return nil
	})
}

func (a *agent) stopHung(ctx context.Context) (ocf.ExitCode, error) {
	if err := a.storage.Kill(ctx); err != nil {
		return reason.Refuse(err)
	}
	a.retire(ctx)
	return ocf.Success, nil
}
