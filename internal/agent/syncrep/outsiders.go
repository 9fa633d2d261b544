package syncrep

import (
	"context"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
)

// Pacemaker knows nothing of an outsider (the parameter sync_outsiders), so its connection decides whether commits wait
// for it. Barman makes its receiver flush each commit only if it finds its name in the list when it starts that
// receiver. So an outsider is listed beside other standbys even while it confirms nothing.

const (
	// outsiderWait is how long an outsider stays in the list without a connection. Barman's cron job starts the
	// receiver every minute.
	outsiderWait = 3 * time.Minute

	// unflushedWait is how long a listed outsider may leave WAL unflushed before it is disconnected, and reconnectPause
	// is the time before that is done again.
	unflushedWait  = 20 * time.Second
	reconnectPause = 10 * time.Minute
)

// Outsider is what the primary has seen of a synchronous standby outside the cluster. The times are zero while all is
// well.
type Outsider struct {
	UnreadySince   time.Time `json:"unready,omitzero"`
	AbsentSince    time.Time `json:"absent,omitzero"`
	UnflushedSince time.Time `json:"unflushed,omitzero"` // while it was listed
	DisconnectedAt time.Time `json:"disconnected,omitzero"`
}

// withOutsiders returns the other nodes, and the outsiders that sync_standbys names.
func (c *Changer) withOutsiders(self string, nodes []string) []string {
	return c.Conf.SyncSpec.WithOutsiders(nodes, election.OutsidersOf(c.Conf.SyncOutsiders, []string{self}))
}

// confirming returns the standbys that are ready to confirm commits.
//
// An outsider that leaves WAL unflushed is not ready, although it streams. Example: n2 and n3 are away, and Barman's
// receiver flushes only whole segments. If Barman counted, commits would wait for it until a segment is full.
func (c *Changer) confirming(status query.Status) []string {
	return slices.DeleteFunc(caughtUp(status), func(name string) bool {
		row, _ := rowOf(status, name)
		return row.LeavesUnflushed() && c.isOutsider(name)
	})
}

func isName(name string) func(string) bool {
	return func(other string) bool { return strings.EqualFold(name, other) }
}

func rowOf(status query.Status, name string) (row query.Standby, connected bool) {
	for _, row := range status.Standbys {
		if strings.EqualFold(row.ApplicationName, name) && row.State != "backup" {
			return row, true
		}
	}
	return row, false
}

// addOutsiders adds the outsiders to what is known of the nodes.
func (c *Changer) addOutsiders(ctx context.Context, set *election.StandbySet, status query.Status, ready []string) {
	var seen map[string]Outsider
	for _, name := range c.withOutsiders(set.Primary, set.Others)[len(set.Others):] {
		row, connected := rowOf(status, name)
		confirms, isListed := slices.ContainsFunc(ready, isName(name)), slices.ContainsFunc(set.Listed, isName(name))
		outsider := c.State.Get().ListOutsiders[name]
		outsider.UnreadySince = c.since(outsider.UnreadySince, !confirms)
		outsider.AbsentSince = c.since(outsider.AbsentSince, !connected)
		outsider.UnflushedSince = c.since(outsider.UnflushedSince, row.LeavesUnflushed() && isListed)
		set.Others = append(set.Others, name)
		if confirms {
			set.Streams = append(set.Streams, name)
		} else if !system.Within(c.Host, outsider.UnreadySince, stoppedWait) {
			set.Away = append(set.Away, name)
		}
		// The name stays for a while without a connection, so that Barman finds it when it restarts its receiver.
		if connected || system.Within(c.Host, outsider.AbsentSince, outsiderWait) {
			set.AlwaysListed = append(set.AlwaysListed, name)
		}
		if seen == nil {
			seen = map[string]Outsider{}
		}
		seen[name] = c.reconnectIfUnflushed(ctx, name, outsider)
	}
	c.State.Update(func(st *State) { st.ListOutsiders = seen })
}

// since returns when a condition began, or zero if it does not hold. before is the last result.
func (c *Changer) since(before time.Time, holds bool) time.Time {
	switch {
	case !holds:
		return time.Time{}
	case before.IsZero():
		return c.Host.Now()
	}
	return before
}

// reconnectIfUnflushed ends the connection of an outsider that was started while the list lacked it, so that it is
// started anew. Example: Barman starts its receiver while n1 is alone. n1 lists Barman later, but that receiver would
// never flush each commit.
func (c *Changer) reconnectIfUnflushed(ctx context.Context, name string, outsider Outsider) Outsider {
	hasLasted := !outsider.UnflushedSince.IsZero() && !system.Within(c.Host, outsider.UnflushedSince, unflushedWait)
	if !hasLasted || system.Within(c.Host, outsider.DisconnectedAt, reconnectPause) {
		return outsider
	}
	c.Log.Warnf("a synchronous standby outside the cluster does not flush each commit, "+
		"and is disconnected so that it restarts: %s", name)
	if _, err := c.Server.SignalWALSendersTo(ctx, []string{name}); err != nil {
		c.Log.Infof("the walsender of %s is left: %v", name, err)
	}
	outsider.DisconnectedAt = c.Host.Now()
	return outsider
}

// isOutsider reports whether sync_outsiders has this application name, as PostgreSQL compares them.
func (c *Changer) isOutsider(name string) bool {
	return slices.ContainsFunc(c.Conf.SyncOutsiders, isName(name))
}
