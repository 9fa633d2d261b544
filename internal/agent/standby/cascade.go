package standby

import (
	"context"
	"maps"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// In a switchover the old primary is a standby before the virtual IP leaves it, so other nodes may connect to it once more.
// When the address has gone, neither end hears of that. The WAL receiver waits for its keepalives. The walsender comes to the
// end of the old timeline, and spins at a full core until wal_sender_timeout (seen on 15). The next monitors end both.

// cascadeFor is how long after a switchover the monitors look for such connections. By then PostgreSQL has given them up.
const cascadeFor = time.Minute

// MayCascade says whether a notification is of a switchover to another node.
func MayCascade(r ocf.Request) bool {
	t := election.Classify(action.Lists(r.Notify))
	return t.Kind == election.Switchover && t.Candidate != "" && t.Candidate != r.Node()
}

// AfterPromote only leaves a note: the start of the virtual IP waits for it.
func (sb *Monitor) AfterPromote(context.Context) error {
	sb.state.Update(func(m *State) { m.Switched, m.Peers = sb.host.Now(), sb.req.Transition().Voters })
	return nil
}

// cutCascade is for a standby's monitor. Once it streams and the primary answers, the address has arrived and no more of them come.
func (sb *Monitor) cutCascade(ctx context.Context, status pg.Status) {
	m := sb.state.Get()
	if !sb.req.Recurring() || !system.Within(sb.host, m.Switched, cascadeFor) {
		return
	}
	if len(status.Standbys) > 0 {
		sb.endSendersTo(ctx, m.Peers)
	}
	if _, halted := sb.receiver.Current(); halted || !status.Streams() { // a vote's promise holds the receiver where it is
		return
	}
	wait, cancel := context.WithTimeout(ctx, sb.askWait())
	defer cancel()
	up, err := sb.db.AskPrimary(wait)
	if err != nil {
		return
	}
	if up.LetsStream() && up.Timeline > status.Receiver.Timeline {
		sb.reconnect(ctx, up.Address)
	}
	sb.state.Update(func(m *State) { m.Switched, m.Peers = time.Time{}, nil })
}

// endSendersTo leaves all others alone: a backup or a replica outside the cluster may stream from a standby.
func (sb *Monitor) endSendersTo(ctx context.Context, nodes []string) {
	senders := sb.server.WALSenders(ctx)
	for _, pid := range slices.Sorted(maps.Keys(senders)) {
		listener := senders[pid]
		if !slices.Contains(nodes, listener.Name) {
			continue
		}
		if err := sb.db.EndSender(pg.Worker{PID: pid}); err != nil {
			sb.log.Infof("the connection that %s made during the switchover is left to PostgreSQL: %v", listener.Name, err)
		}
	}
}
