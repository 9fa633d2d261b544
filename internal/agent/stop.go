package agent

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/ocf"
)

// stop ends the instance and proves it. It looks at no parameter but those that say
// where the instance is: a failed stop gets the node fenced.
func (a *agent) stop(ctx context.Context) (ocf.ExitCode, error) {
	failpoint.Hit("stop-begin")
	if err := a.Claim.TakeOver(ctx); err != nil {
		return reason.Refuse(reason.Stop.Because(err, a.Conf.DataDir, "a server that is being started"))
	}
	a.Ballots.ClearOfflineLSN(ctx) // the next start would not know of it any more
	a.Forget()
	if a.Storage.HasHung() {
		return a.stopHung(ctx)
	}
	if err := a.Server.Stop(ctx); err != nil {
		return reason.Refuse(err)
	}
	failpoint.Hit("stop-down")
	a.retire(ctx)
	return ocf.Success, nil
}

// retire ends every stop: the other nodes are to rely on this instance no longer.
func (a *agent) retire(ctx context.Context) {
	_ = parallel.Beside(func() { a.Ballots.Withdraw(ctx) }, func() error {
		// A restart may be broken off, and a primary would then wait for this node for ever.
		if !slices.Contains(a.Req.Notify.Start, a.Req.Node()) || !a.Req.NoOtherPrimary() {
			a.Records.MarkBroken(ctx)
		}
		return nil
	})
}

func (a *agent) stopHung(ctx context.Context) (ocf.ExitCode, error) {
	if err := a.Storage.Kill(ctx); err != nil {
		return reason.Refuse(err)
	}
	a.retire(ctx)
	return ocf.Success, nil
}
