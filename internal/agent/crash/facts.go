package crash

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
)

// restartInterval is the time after a restart in place in which another crash is left to Pacemaker, which may have a
// better node.
const restartInterval = 5 * time.Minute

// crashedPrimary reads pg_control, and reports whether a start would be a primary's crash recovery.
func (h *Handler) crashedPrimary(ctx context.Context) (datadir.ControlData, bool) {
	if standby, err := h.DB.StandbySignal(); err != nil || standby {
		return datadir.ControlData{}, false
	}
	control, err := h.DB.Control(ctx)
	return control, err == nil && control.State == datadir.StateInProduction
}

// measureBacklog returns and logs the bytes of WAL that a start has to replay.
func (h *Handler) measureBacklog(ctx context.Context, control datadir.ControlData) (bytes uint64, known bool) {
	_, bytes, err := h.DB.Backlog(ctx, control)
	if err != nil {
		h.Log.Infof("it is not known how much WAL there is to replay: %v", err)
		return 0, false
	}
	h.Log.Infof(
		"the last primary has crashed and has %d MB of WAL to replay: with more than %d MB another node takes over",
		bytes>>20, failoverBacklog>>20)
	return bytes, true
}

// checkRestart ends the orphaned backends, and returns and logs why a restart in place might lose commits.
func (h *Handler) checkRestart(ctx context.Context, control datadir.ControlData, m LastMonitor, s crm.State) error {
	err := h.Server.EndOrphans(ctx) // they may still write WAL, and send it
	if err == nil {
		err = h.checkCommitsWillWait(ctx, m.Record)
	}
	if err == nil {
		proof := restartProof{self: h.Req.Node(), guard: h.Conf.SyncGuard, record: m.Record, flushed: m.FlushedLSN}
		err = proveRestart(ctx, h.DB, control, proof, runningStandbys(s, h.Req.Instance, h.Req.Node()))
	}
	if err != nil {
		h.Log.Warnf("the crashed primary is not started in place: %v", err)
	}
	return err
}

// checkpointerRecoveryMajor is the first version whose crash recovery waits for the checkpointer, which therefore knows
// the list before any client is let in (PerformRecoveryXLogAction in xlog.c).
const checkpointerRecoveryMajor = 15

// checkCommitsWillWait returns an error if the record expects commits to wait for standbys, and those after a restart
// in place might not. A promotion makes sure that they do.
func (h *Handler) checkCommitsWillWait(ctx context.Context, recordText string) error {
	record, err := election.ParseRecord(recordText)
	if err != nil || !record.Synchronous() || record.Alone() {
		return nil // proveRestart objects to the record
	}
	major, _ := h.DB.Version() // zero if it is not known
	next, err := h.DB.Settings(ctx, query.StandbyNamesSetting)
	switch {
	case err != nil:
		return err
	case next[query.StandbyNamesSetting] == "":
		return errors.New("found an empty synchronous_standby_names in its files, expected standbys")
	case major < checkpointerRecoveryMajor && !h.DB.HasFix(ctx, datadir.EarlyCommitFix):
		return errors.New("this release of PostgreSQL may acknowledge its first commits without a standby")
	}
	return nil
}

// hasSuccessor reports whether the rules of synchronous replication prove that a standby which is ready may be
// promoted.
func (h *Handler) hasSuccessor(ctx context.Context) bool {
	if !h.Conf.SyncGuard {
		return false
	}
	record, err := h.Records.Read(ctx)
	if err != nil || !record.Synchronous() {
		return false
	}
	members, err := h.CRM.Members(ctx)
	if err != nil {
		return false
	}
	scores, err := h.Scores.Read(ctx, action.Without(members, h.Req.Node()))
	var ready []string
	for node, s := range scores {
		if score.Ready(s) {
			ready = append(ready, node)
		}
	}
	return err == nil && record.Forecast(h.Conf.SyncGuard, ready, h.Conf.SyncOutsiders) == election.WouldProve &&
		score.AnyPromotable(scores)
}

// mayRestart reports whether the watcher may restart the server: not twice within restartInterval, and not if the
// parameters for a start have changed since the watcher began.
func (h *Handler) mayRestart(m LastMonitor) bool {
	return !h.Server.RestartedWithin(restartInterval) &&
		cmp.Or(m.Parameters.StartsWith, h.startsWith()) == h.startsWith()
}

// standbysSuffice reports whether the cluster can do without this node, which may come back diverged: the election does
// not need its vote, Pacemaker has a candidate, and enough standbys are left to confirm the new primary's commits.
func (h *Handler) standbysSuffice(ctx context.Context, m LastMonitor, s crm.State) bool {
	record, err := election.ParseRecord(m.Record)
	if err != nil || !record.PromotedLast(h.Req.Node()) {
		return false
	}
	var voters []string
	for node, points := range m.Scores.Scores {
		i, _ := s.On(h.Req.Instance, node)
		if score.Ready(points) && i.Role == crm.RoleUnpromoted && i.Managed && !i.Failed && !i.UnderWay() {
			voters = append(voters, node)
		}
	}
	promotable := func(node string) bool { return m.Scores.Scores[node] >= 0 && h.isUnbanned(s, node) }
	tooFew := func(r election.Rule) bool {
		// one that is neither a candidate nor listed, as a delayed standby, confirms nothing
		return r.Need >= len(slices.DeleteFunc(slices.Clone(voters), func(n string) bool {
			return m.Scores.Scores[n] < 0 && !r.WaitsFor(n)
		}))
	}
	return record.Forecast(h.Conf.SyncGuard, voters, h.Conf.SyncOutsiders) == election.WouldProve &&
		!slices.ContainsFunc(record.Sync, tooFew) && slices.ContainsFunc(voters, promotable) &&
		h.allRunThisAgent(ctx, voters)
}

// allRunThisAgent reports whether none of the nodes runs PAF, which would promote a node without checking that it has
// every commit.
func (h *Handler) allRunThisAgent(ctx context.Context, nodes []string) bool {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	versions, err := h.CRM.PrivateOfAll(ctx, crm.VersionAttribute(h.Req.Instance))
	return err == nil && !slices.ContainsFunc(nodes, func(node string) bool { return versions[node] == "" })
}

// isUnbanned reports whether no constraint keeps the promoted role off a node.
func (h *Handler) isUnbanned(s crm.State, node string) bool {
	i, _ := s.On(h.Req.Instance, node)
	return !slices.ContainsFunc(s.Bans, func(b crm.Ban) bool {
		return b.Node == node && (b.Resource == i.Clone || b.Resource == i.Resource)
	})
}
