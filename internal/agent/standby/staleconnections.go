package standby

import (
	"context"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
)

// If the old primary of a switchover is started before the virtual IP leaves it, other nodes may reconnect to it.
// Neither end notices when the address moves. The WAL receiver waits for its keepalives. The walsender reaches the end
// of the old timeline, and spins on a full core until wal_sender_timeout (seen on PostgreSQL 15). The next monitors end
// both.

// staleWindow is how long after a switchover the monitors look for such connections. By then PostgreSQL has given
// them up.
const staleWindow = time.Minute

// MayCascade reports whether a notification belongs to a switchover to another node.
func MayCascade(r ocf.Request) bool {
	t := election.Classify(action.Lists(r.Notify))
	return t.Kind == election.Switchover && t.Candidate != "" && t.Candidate != r.Node()
}

// AfterPromote notes a switchover for the next monitors. It does no more, because the start of the virtual IP waits for
// it. A cascading standby keeps its connection, unless that is to the old primary: it has then come by way of the
// address, too.
func (sb *Monitor) AfterPromote(context.Context) error {
	t := sb.Req.Transition()
	peers := t.Voters
	if t.OldPrimary != sb.Req.Node() {
		for _, node := range sb.Upstream.Downstream() {
			peers = action.Without(peers, node)
		}
	}
	sb.State.Update(func(st *State) { st.Switched, st.Peers = sb.Host.Now(), peers })
	return nil
}

// endCascade ends the connections to the old primary after a switchover. Once this standby streams and the primary
// answers, the address has moved, and no more of them are made.
//
// It gets the time that the monitor's other queries have left until deadline. While no node has the virtual IP, each
// query times out, and Pacemaker's transition waits for the monitor. It always gets a short time, because a slow CIB
// may use up the rest in every monitor.
func (sb *Monitor) endCascade(ctx context.Context, status query.Status, deadline time.Time) {
	st := sb.State.Get()
	if !sb.Req.Recurring() || !system.Within(sb.Host, st.Switched, staleWindow) {
		return
	}
	if len(status.Standbys) > 0 {
		sb.endSendersTo(ctx, st.Peers)
	}
	if _, halted := sb.Receiver.Current(); halted || !status.Streams() {
		// a WAL receiver that is halted for a vote stays halted
		return
	}
	if status.Route.Upstream != "" { // it does not use the address
		return
	}
	wait, cancel := context.WithTimeout(ctx, max(time.Until(deadline), timing.SilentPrimaryTimeout))
	defer cancel()
	up, err := sb.Server.AskPrimary(wait)
	if err != nil {
		return
	}
	if up.LetsStream() && up.Timeline > status.Receiver.Timeline {
		sb.reconnect(ctx, up.Address)
	}
	sb.State.Update(func(st *State) { st.Switched, st.Peers = time.Time{}, nil })
}

// endSendersTo ends the walsenders that serve these nodes. A backup or a replica outside the cluster may also stream
// from a standby.
func (sb *Monitor) endSendersTo(ctx context.Context, nodes []string) {
	if _, err := sb.Server.SignalWALSendersTo(ctx, nodes); err != nil {
		sb.Log.Infof("a connection that one of %v made during the switchover is left to PostgreSQL: %v", nodes, err)
	}
}

// BeforeStart handles the notification before an instance is started. Unless a primary stays, the next monitor checks
// where this standby streams from; see streamsWithoutPrimary.
func (sb *Monitor) BeforeStart() {
	if len(sb.Req.StayingPrimaries()) == 0 {
		sb.NoteNotStreaming()
	}
}

// LeavesNoPrimary reports whether this node's instance goes on running after a transition that ends without a primary.
func LeavesNoPrimary(r ocf.Request) bool {
	n := r.Notify
	return len(n.Promote) == 0 && len(action.Without(n.Promoted, n.Demote...)) == 0 &&
		!slices.Contains(n.Stop, r.Node())
}

// AfterStop is BeforeStart for the notification after a stop or a fencing. If no standby has a promotion score, no vote
// follows the loss of the primary.
//
// A fencing that is confirmed by hand after its transition has failed brings no notification at all. The standby then
// waits for wal_receiver_timeout.
func (sb *Monitor) AfterStop() {
	if LeavesNoPrimary(sb.Req.Request) {
		sb.NoteNotStreaming()
	}
}

// AfterOwnStart is AfterStop for an instance that such a transition restarts, as after a refused promotion: it misses
// the notifications. One that has a candidacy is checked anyway.
func (sb *Monitor) AfterOwnStart() {
	if n := sb.Req.Notify; len(n.Demote) > 0 && len(n.Promote) == 0 && len(sb.Req.StayingPrimaries()) == 0 &&
		!sb.Voter.HasCandidacy() {
		sb.NoteNotStreaming()
	}
}

// streamsWithoutPrimary reports whether this standby streams from another standby while no node is known to be
// promoted. A former primary keeps the virtual IP if Pacemaker has not demoted it, as after a cleanup. Those that
// stream from it must still vote. So must one whose dead connection it has ended.
//
// It asks only when the standby has begun to stream again. Until the last primary has voted, the sender may be a
// standby of another site. It may also be a primary that has outlived its fencing, whose end no notification will
// report. In both cases, as without an answer, settled is false, and the next monitor has to ask again.
func (sb *Monitor) streamsWithoutPrimary(ctx context.Context, status query.Status) (without, settled bool) {
	if sb.State.Get().Health() == Streaming && !sb.Voter.HasCandidacy() {
		return false, true
	}
	if _, halted := sb.Receiver.Current(); halted { // the hold may end during this monitor
		return false, false
	}
	stored := sb.Records.Stored()
	if stored.Record == nil || stored.FollowsForeignPrimary ||
		record.IsUnrecorded(stored.Record, status.Receiver.Timeline) {
		return false, true
	}
	last := stored.Record.LastToldToPromote()
	wait, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	server, err := sb.DB.FirstServer(wait)
	mayVote := !server.Primary && last != sb.Req.Node()
	if !mayVote && sb.Conf.RemotePrimary != "" {
		return false, true
	}
	promoted, answered := sb.Peers.Promoted(ctx, timing.StandbyQueryTimeout)
	if len(promoted) > 0 {
		return false, true
	}
	if answered && sb.endDeadConnection(ctx, server, err) {
		return true, true // its vote need not wait for the next monitor
	}
	without = mayVote && err == nil && sb.Voter.HasVoted(ctx, last)
	return without, without
}

// endDeadConnection ends a WAL receiver whose sender does not answer. One whose primary has lost power shows
// "streaming" until wal_receiver_timeout, and the standby would not vote for so long. If the sender is alive after all,
// the next receiver reaches it. It reports whether the standby has stopped streaming.
func (sb *Monitor) endDeadConnection(ctx context.Context, sender remote.Server, silence error) bool {
	if sender.Address != "" || !query.IsTransient(silence) || sb.Conf.RemotePrimary != "" {
		// at a standby site no election waits
		return false
	}
	ended, err := sb.DB.RestartReceiver(ctx)
	switch {
	case err != nil:
		sb.Log.Warnf("the WAL receiver cannot be started again: %v", err)
	case ended:
		sb.Log.Infof(
			"no node is promoted, and the WAL receiver's sender does not answer, so it was told to start again: %v",
			silence)
	}
	return ended && err == nil && sb.stopsStreaming(ctx)
}

// stopsStreaming waits briefly for PostgreSQL to report that it does not stream.
func (sb *Monitor) stopsStreaming(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, timing.SilentPrimaryTimeout)
	defer cancel()
	return timing.Poll(ctx, timing.ConnectInterval, func() (bool, error) {
		status, err := sb.Server.Status(ctx)
		return err == nil && !status.Streams(), err
	}) == nil
}
