package syncrep

import (
	"context"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/wal"
)

// wantedRule returns the rule that commits should wait by, given the rule in force. stopped are the nodes whose standby has just been
// stopped and will not be started again.
func (sy *Keeper) wantedRule(
	ctx context.Context, self string, status query.Status, record *election.Record, have election.Rule, stopped []string,
) (election.Rule, error) {
	st := sy.State.Get()
	ready, excluded := sy.confirming(status), sy.excluded(ctx)
	seen := strings.Join(ready, " ") + " / " + strings.Join(have.Of, " ") + sy.Conf.SyncStandbys + strings.Join(excluded, " ")
	listed, pause := have.Listed(), changedInterval
	specified := sy.Conf.SyncSpec.Rule(self, action.Without(ready, excluded...)).Of
	if len(specified) == len(listed) && !slices.ContainsFunc(specified, func(n string) bool { return !slices.Contains(listed, n) }) {
		pause = steadyInterval
	}
	if len(stopped) == 0 && st.ListInputs == seen && system.Within(sy.Host, st.ListCheckedAt, pause) {
		return have, nil
	}
	c, err := sy.standbySet(ctx, self, status, have, stopped)
	if err != nil {
		return have, err
	}
	sy.State.Update(func(st *State) { st.ListInputs, st.ListCheckedAt = seen, sy.Host.Now() })
	known, err := sy.allSupportSync(ctx, c.Streams)
	if err != nil || !known {
		return have, err
	}
	sy.addOutsiders(ctx, &c, status, ready)
	c.IsAlone, c.Excluded = have.IsAlone() && record.Alone(), excluded
	want := c.Rule()
	if !have.Same(want) { // if this action is interrupted, the next one must not revert the record
		sy.State.Update(func(st *State) { st.ListInputs, st.ListChosenAt = "", status.Current.LSN })
	}
	return want, nil
}

// caughtUp returns the standbys that stream and have flushed nearly everything.
func caughtUp(status query.Status) (names []string) {
	for _, s := range status.Standbys {
		if streamsNear(s, status.Current.LSN) && !slices.Contains(names, s.ApplicationName) {
			names = append(names, s.ApplicationName)
		}
	}
	return names
}

// streamsNear reports whether a standby streams, and has flushed nearly all WAL up to an LSN. In state catchup it acknowledges no
// commit, whatever it has flushed (SyncRepReleaseWaiters in PostgreSQL's syncrep.c).
func streamsNear(s query.Standby, at wal.LSN) bool {
	return s.State == "streaming" && s.Flush != nil && *s.Flush+maxJoinLag >= at
}

// isFarBehind reports whether a node's standby is connected, and has yet to catch up. For a listed one only the WAL from before the
// list counts. Later commits have waited for that list, so a burst of writes slows the clients down, and changes nothing.
func (sy *Keeper) isFarBehind(status query.Status, have election.Rule, node string) (behind bool) {
	goal := status.Current.LSN
	if have.WaitsFor(node) {
		goal = sy.State.Get().ListChosenAt
	}
	for _, s := range status.Standbys {
		if s.ApplicationName != node || !s.Receives() {
			continue
		}
		if streamsNear(s, goal) {
			return false
		}
		behind = true
	}
	return behind
}

// standbySet asks Pacemaker for the state of the other nodes.
func (sy *Keeper) standbySet(
	ctx context.Context, self string, status query.Status, have election.Rule, stopped []string,
) (c election.StandbySet, err error) {
	s, err := sy.CRM.State(ctx)
	if err != nil {
		return c, err
	}
	c = election.StandbySet{Primary: self, Listed: have.Listed(), Spec: sy.Conf.SyncSpec, Prefer: sy.Conf.MayPrefer()}
	ready, before, since := sy.confirming(status), sy.State.Get().ListAwaySince, map[string]time.Time{}
	hasLasted := func(node string, wait time.Duration) bool {
		since[node] = sy.since(before[node], true)
		return !system.Within(sy.Host, since[node], wait)
	}
	for _, node := range sy.standbyNodes(s, self, c.Listed...) {
		c.Others = append(c.Others, node.Name)
		away := false
		switch {
		case !node.IsKnown():
			left := s.HasLeft(sy.Req.Instance, node.Name) && !slices.Contains(ready, node.Name)
			away = left && hasLasted(node.Name, stoppedWait)
		case !node.Online, sy.awaitsClone(s, node.Name):
			away = true
		case s.IsStopped(sy.Req.Instance, node.Name):
			away = hasLasted(node.Name, stoppedWait) || slices.Contains(stopped, node.Name)
		case slices.Contains(ready, node.Name):
			c.Streams = append(c.Streams, node.Name)
		case c.Prefer && sy.isFarBehind(status, have, node.Name):
			away = hasLasted(node.Name, behindWait)
		}
		if away {
			c.Away = append(c.Away, node.Name)
		}
	}
	sy.State.Update(func(st *State) { st.ListAwaySince = since })
	c.Away = append(c.Away, sy.cascading(ctx, have, c.Streams)...)
	c.Away = append(c.Away, sy.unableToStream(ctx, c)...)
	// Only a valid value of sync lets commits wait for fewer standbys.
	c.AwayNodesWillKnow = !sy.Conf.SyncUnknown() && sy.awayNodesWillKnow(ctx, s)
	return c, nil
}

// awaitsClone reports whether adopt keeps a node's instance stopped, so that no commit needs to wait for its restart.
func (sy *Keeper) awaitsClone(s crm.State, node string) bool {
	return s.HasOldData(node) && sy.Peers.IsBanned(s, node) && s.IsStopped(sy.Req.Instance, node)
}

// standbyNodes returns the other nodes that may run an instance, without those that exist only for the quorum. A listed node counts
// even while a constraint bans PostgreSQL from it, as during a rejoin.
func (sy *Keeper) standbyNodes(s crm.State, self string, listed ...string) []crm.Node {
	others := slices.DeleteFunc(slices.Clone(s.Nodes), func(n crm.Node) bool { return n.Name == self || n.Remote || sy.onlyVotes(n.Name) })
	allowed := slices.DeleteFunc(slices.Clone(others), func(n crm.Node) bool {
		_, runs := s.On(sy.Req.Instance, n.Name)
		return sy.Peers.IsBanned(s, n.Name) && !runs && !slices.Contains(listed, n.Name)
	})
	if len(allowed) < sy.Conf.SyncSpec.Need { // a ban does not lower the number in sync_standbys
		return others
	}
	return allowed
}

// awayNodesWillKnow reports whether an absent node can neither keep running, nor get a quorum without a node that is online now.
// Otherwise it could act on its own, older copy of the record.
func (sy *Keeper) awayNodesWillKnow(ctx context.Context, s crm.State) bool {
	if !s.Fencing || !s.Settled() {
		return false
	}
	online, staying, onlyCorosync := 0, 0, false
	for _, n := range s.Nodes {
		if !n.Online || n.Remote {
			continue
		}
		online++
		if s.HasLeft(sy.Req.Instance, n.Name) {
			onlyCorosync = true
		} else if !n.Shutdown {
			staying++
		}
	}
	if onlyCorosync { // such a node keeps its quorum, so wait_for_all does not hold it back
		return staying*2 > s.Members()
	}
	if online*2 > s.Members() {
		return true
	}
	q, err := sy.CRM.Quorum(ctx)
	return err == nil && q.Has(crm.FlagWaitForAll)
}

// allSupportSync reports whether the agents on these nodes support the parameter sync. The list stays as it is until they do: an
// older agent that is promoted would leave the setting to the administrator.
func (sy *Keeper) allSupportSync(ctx context.Context, nodes []string) (bool, error) {
	published, err := sy.CRM.PrivateOfAll(ctx, sy.Req.Attribute(attrKeepsList))
	if err != nil {
		return false, err
	}
	olderAgent := slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return published[n] != "" })
	st := sy.State.Get()
	switch {
	case len(olderAgent) == 0:
		sy.State.Update(func(st *State) { st.ListOlderAgentSince, st.ListOlderAgentLogged = time.Time{}, false })
		return true, nil
	case st.ListOlderAgentSince.IsZero():
		sy.State.Update(func(st *State) { st.ListOlderAgentSince = sy.Host.Now() })
	case !system.Within(sy.Host, st.ListOlderAgentSince, olderAgentWait) && !st.ListOlderAgentLogged:
		sy.Log.Warnf("synchronous_standby_names is left as it is: the agent on %s does not know the parameter sync",
			strings.Join(olderAgent, " and "))
		sy.State.Update(func(st *State) { st.ListOlderAgentLogged = true })
	}
	return false, nil
}
