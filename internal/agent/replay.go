package agent

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server/replay"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/sys/background"
)

// leaveReplaying ends a start whose server is still replaying WAL. It records the former role for the monitors.
func (a *agent) leaveReplaying(ctx context.Context, wasPrimary bool) {
	a.Server.Replay.Record()
	a.Voter.NoteWasPrimary(wasPrimary)
	a.Standby.NoteNotStreaming() // the first monitor after the replay looks for a primary
	a.watchReplay(ctx)
	scores, err := a.Scores.Read(ctx, []string{a.Req.Node()})
	switch {
	case err != nil, score.AnyPromotable(scores), slices.Contains(a.Req.Notify.Promote, a.Req.Node()):
		a.Voter.WithdrawCandidacy(ctx)
	case len(a.Req.Notify.Promote) == 0:
		a.Voter.NominateAfterStart(ctx, wasPrimary)
	}
}

// watchReplay starts the process await-replay. The next monitor may come much later, and the cluster may have no
// primary until this node can be promoted.
func (a *agent) watchReplay(ctx context.Context) {
	if err := a.Launcher.Start(ctx, background.AwaitReplay); err != nil {
		a.Log.Infof("the end of the replay is seen by the next monitor only: %v", err)
	}
}

// awaitReplay is the process await-replay. It waits until the server accepts connections, and then offers it as a
// candidate.
func (a *agent) awaitReplay(ctx context.Context) (ocf.ExitCode, error) {
	ctx, cancel := context.WithTimeout(ctx, replay.WatchTimeout)
	defer cancel()
	if err := a.Server.AwaitEndOfStartup(ctx); err != nil {
		return ocf.Success, nil // the monitors report the problem
	}
	// Actions run beside this process, so a vote that takes long may be out of date. On a slower machine, a monitor
	// holds the election.
	ctx, cancelLast := context.WithTimeout(ctx, 3*timing.AttrdTimeout)
	defer cancelLast()
	result, err := a.Voter.Nominate(ctx, vote.NominateOptions{WaitForLastPrimary: true})
	if err != nil {
		a.Log.Infof("the replay has ended, and a monitor finds out who is to be promoted: %v", err)
	}
	if result.Waiting.Text != "" {
		a.Log.Infof("the replay has ended; %s", result.Waiting.Text)
	}
	return ocf.Success, nil
}
