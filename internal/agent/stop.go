package agent

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/ocf"
)

// stop shuts the instance down and verifies that. It uses only the parameters that locate the instance, because a failed stop gets
// the node fenced.
func (a *agent) stop(ctx context.Context) (ocf.ExitCode, error) {
	failpoint.Hit("stop-begin")
	if err := a.Claim.TakeOver(ctx); err != nil {
		return reason.Refuse(reason.Stop.Because(err, a.Conf.DataDir, "a server that is being started"))
	}
	a.Ballots.ClearOfflineLSN(ctx) // the next start would not know that it was published
	a.Forget()
	if a.Storage.HasHung() {
		return a.stopHung(ctx)
	}
	if err := a.Server.Stop(ctx); err != nil {
		return reason.Refuse(err)
	}
	failpoint.Hit("stop-down")
	a.withdraw(ctx)
	return ocf.Success, nil
}

// withdraw is the last step of every stop. It takes back what other nodes could rely on: the vote, and the unbroken streaming.
func (a *agent) withdraw(ctx context.Context) {
	_ = parallel.Beside(func() { a.Ballots.Withdraw(ctx) }, func() error {
		// Also before a restart beside a primary: if that is aborted, the primary would wait for this node forever.
		if !slices.Contains(a.Req.Notify.Start, a.Req.Node()) || !a.Req.NoOtherPrimary() {
			a.Records.MarkBroken(ctx)
		}
		return nil
	})
}

// stopHung kills an instance whose storage hangs.
func (a *agent) stopHung(ctx context.Context) (ocf.ExitCode, error) {
	if err := a.Storage.Kill(ctx); err != nil {
		return reason.Refuse(err)
	}
	a.withdraw(ctx)
	return ocf.Success, nil
}
