package agent

import (
	"context"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/sys/failpoint"
	"pgsqlms/metadata"
)

// stop shuts the instance down and verifies that. It uses only the parameters that locate the instance, because a
// failed stop gets the node fenced.
func (a *agent) stop(ctx context.Context) (ocf.ExitCode, error) {
	failpoint.Hit("stop-begin")
	if err := a.Claim.TakeOver(ctx); err != nil {
		return reason.Refuse(reason.Stop.Because(err, a.Conf.DataDir, "a server that is being started"))
	}
	a.Ballots.ClearOfflineLSN(ctx) // the next start would not know that it was published
	a.Forget()
	if len(a.Nodes.OwnAddresses()) > 0 && a.Req.NoOtherPrimary() {
		a.Clients.StoreLater(ctx)
	}
	if a.Storage.HasHung() {
		return a.stopHung(ctx)
	}
	undemoted := a.isUndemotedPrimary()
	if err := parallel.Both(func() {
		a.Records.ReleaseIfNeeded(ctx)
	}, func() error { return a.Server.Stop(ctx) }); err != nil {
		return reason.Refuse(err)
	}
	failpoint.Hit("stop-down")
	if undemoted {
		a.handOver(ctx)
	} else {
		a.Ballots.RenewHandover(ctx)
	}
	a.withdraw(ctx)
	a.Divergence.AfterStop(ctx)
	a.SelfTest.AfterStop(ctx)
	return ocf.Success, nil
}

// isUndemotedPrimary reports whether a primary runs here that is to stay down, while Pacemaker knows of no primary.
// After a reload it takes the primary for a standby until the next monitor, and stops it without a demotion.
func (a *agent) isUndemotedPrimary() bool {
	if !a.Req.Notify.Present() || !a.Req.StaysDownWithoutPrimary() {
		return false
	}
	if processes, err := a.DB.Processes(); err != nil || processes.Postmaster == 0 {
		return false
	}
	standby, err := a.DB.StandbySignal()
	return err == nil && !standby
}

// handOver has such a primary vote with the end of its WAL, as its demotion would have. If that fails, the election
// reads its files.
func (a *agent) handOver(ctx context.Context) {
	ctx, cancel := timing.ForSlowStep(ctx, timing.NotificationShare)
	defer cancel()
	control, err := a.DB.Control(ctx)
	if err == nil && control.State == datadir.StateShutDown {
		err = parallel.Both(
			func() { a.Ballots.PublishShutdownLSN(ctx, ballot.ShutdownLSNOf(control)) },
			func() error { return a.Records.ConsentTo(ctx, action.Lists(a.Req.Notify).Candidates()) })
	}
	if err != nil {
		a.Log.Infof("the promotion of another node may wait for this one's vote: %v", err)
	}
}

// withdraw is the last step of every stop. It takes back what other nodes could rely on: the vote, the current record,
// and being the target of a switchover.
func (a *agent) withdraw(ctx context.Context) {
	defer a.Background.Wait()
	a.Background.Go(func() { a.Scores.UnmarkSelf(ctx) })
	a.Background.Go(func() {
		a.List.ForgetContactIfRestarted(ctx) // this stop may follow a probe that was killed
		// Failures may keep the instance stopped. The primary has a node probed for a repair only if that node has
		// published its version, since it may run PAF otherwise.
		if a.Conf.Repair != metadata.RepairOff {
			a.Status.PublishVersionAgain(ctx)
		}
	})
	_ = parallel.Both(func() { a.Ballots.Withdraw(ctx) }, func() error {
		if !a.Req.RestartsWithoutPrimary() {
			a.Records.MarkOutdated(ctx)
		}
		return nil
	})
}

// stopHung kills an instance whose storage hangs.
func (a *agent) stopHung(ctx context.Context) (ocf.ExitCode, error) {
	if err := parallel.Both(func() {
		a.Records.ReleaseIfNeeded(ctx)
	}, func() error { return a.Storage.Kill(ctx) }); err != nil {
		return reason.Refuse(err)
	}
	a.withdraw(ctx)
	return ocf.Success, nil
}
