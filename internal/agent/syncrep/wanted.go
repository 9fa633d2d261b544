package syncrep

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/metadata"
)

// wantedRule returns the rule that commits should wait by, given the rule in force. stopped are the nodes whose standby
// has just been stopped and will not be started again.
func (c *Changer) wantedRule(
	ctx context.Context, self string, status query.Status, record *election.Record, have election.Rule,
	stopped []string,
) (election.Rule, error) {
	st := c.State.Get()
	ready, excluded := c.confirming(status), c.excluded(ctx)

	// 1. A question to Pacemaker starts a process. So the rule in force stays for a while if nothing has changed.
	prefer := c.prefers(self, record, have)
	inputs := fmt.Sprint(ready, have.Of, c.Conf.SyncStandbys, excluded, prefer)
	listed, pause := have.Listed(), changedInterval
	specified := c.Conf.SyncSpec.Rule(self, action.Without(ready, excluded...)).Of
	isUnlisted := func(node string) bool { return !slices.Contains(listed, node) }
	if len(specified) == len(listed) && !slices.ContainsFunc(specified, isUnlisted) {
		pause = steadyInterval
	}
	if len(stopped) == 0 && st.ListInputs == inputs && system.Within(c.Host, st.ListCheckedAt, pause) {
		return have, nil
	}

	// 2. Find out which standbys stream, and which are away.
	set, err := c.standbySet(ctx, self, status, have, stopped, prefer)
	if err != nil {
		return have, err
	}
	c.State.Update(func(st *State) { st.ListInputs, st.ListCheckedAt = inputs, c.Host.Now() })
	allSupport, err := c.allSupportSync(ctx, set.Streams)
	if err != nil || !allSupport {
		return have, err
	}
	c.addOutsiders(ctx, &set, status, ready)
	set.IsAlone, set.Excluded = have.IsAlone() && record.Alone(), excluded

	// 3. Let package election choose.
	want := set.Rule()
	if !have.Same(want) {
		// The next action must choose again. Example: n1 records a looser rule, and waits for the standbys to store it.
		// If the next monitor found the same inputs, it would take the rule in force for the wanted rule, and revert
		// the record.
		c.State.Update(func(st *State) { st.ListInputs, st.ListChosenAt = "", status.Current.LSN })
	}
	return want, nil
}

// prefers reports whether commits continue with fewer standbys, or none, rather than wait.
//
// With sync=auto that depends on the number of nodes, and they wait if that is not known. The last node, whose
// promotion the administrator has forced, stays alone until a standby is back.
func (c *Changer) prefers(self string, record *election.Record, have election.Rule) bool {
	if c.Conf.Sync != metadata.SyncAuto {
		return c.Conf.MayPrefer()
	}
	forcedAlone := have.IsAlone() && record.Alone() && record.LeadsByForce(self)
	return forcedAlone || c.Nodes.Last().AutoSync() == metadata.SyncPrefer
}

// caughtUp returns the standbys that stream and have flushed nearly everything.
//
// Only these standbys may join the list. Example: n1 is alone, and n2 returns gigabytes behind. If n2 were listed at
// once, every commit would wait until n2 has caught up.
func caughtUp(status query.Status) (names []string) {
	for _, s := range status.Standbys {
		if streamsNear(s, status.Current.LSN) && !slices.Contains(names, s.ApplicationName) {
			names = append(names, s.ApplicationName)
		}
	}
	return names
}

// streamsNear reports whether a standby streams, and has flushed nearly all WAL up to an LSN. In state catchup it
// confirms no commit, whatever it has flushed (SyncRepReleaseWaiters in PostgreSQL's syncrep.c).
func streamsNear(s query.Standby, at wal.LSN) bool {
	return s.State == "streaming" && s.Flush != nil && *s.Flush+maxJoinLag >= at
}

// isFarBehind reports whether a node's standby is connected, and has yet to catch up.
func (c *Changer) isFarBehind(status query.Status, have election.Rule, node string) (behind bool) {
	goal := status.Current.LSN

	// For a listed standby, only the WAL from before the choice of the list counts. Example: n1 needs 1 of n2, and a
	// bulk load leaves n2 far behind. If n2 counted as away, n1 would continue alone, and nothing would slow the
	// writers down any more. A standby joins within maxJoinLag of that LSN, so it does not join and leave in turn.
	if have.WaitsFor(node) {
		goal = c.State.Get().ListChosenAt
	}
	for _, standby := range status.Standbys {
		if standby.ApplicationName != node || !standby.Receives() {
			continue
		}
		if streamsNear(standby, goal) {
			return false
		}
		behind = true
	}
	return behind
}

// standbySet asks Pacemaker for the state of the other nodes. A node that neither streams nor is away keeps its place,
// in the list or outside of it.
func (c *Changer) standbySet(
	ctx context.Context, self string, status query.Status, have election.Rule, stopped []string, prefer bool,
) (set election.StandbySet, err error) {
	cluster, err := c.CRM.State(ctx)
	if err != nil {
		return set, err
	}
	set = election.StandbySet{Primary: self, Listed: have.Listed(), Spec: c.Conf.SyncSpec, Prefer: prefer}
	ready, before, since := c.confirming(status), c.State.Get().ListAwaySince, map[string]time.Time{}
	hasLasted := func(node string, wait time.Duration) bool {
		since[node] = c.since(before[node], true)
		return !system.Within(c.Host, since[node], wait)
	}
	for _, node := range c.standbyNodes(cluster, self, set.Listed...) {
		set.Others = append(set.Others, node.Name)
		away := false
		switch {
		case !node.IsKnown():
			// A node that awaits its fencing may still run, and is not away. A node on which only Corosync runs is
			// shown as pending, too, and is away unless its standby streams.
			left := cluster.HasLeft(c.Req.Instance, node.Name) && !slices.Contains(ready, node.Name)
			away = left && hasLasted(node.Name, stoppedWait)
		case !node.Online, c.awaitsClone(cluster, node.Name):
			away = true
		case cluster.IsStopped(c.Req.Instance, node.Name):
			// Example: with sync=prefer, n1 needs 1 of n2, and n2 is restarted. If n2 left the list at once, n1 would
			// be alone, and no failover would be possible until n2 has caught up.
			away = hasLasted(node.Name, stoppedWait) || slices.Contains(stopped, node.Name)
		case slices.Contains(ready, node.Name):
			set.Streams = append(set.Streams, node.Name)
		case set.Prefer && c.isFarBehind(status, have, node.Name):
			away = hasLasted(node.Name, behindWait)
		}
		if away {
			set.Away = append(set.Away, node.Name)
		}
	}
	c.State.Update(func(st *State) { st.ListAwaySince = since })
	set.Away = append(set.Away, c.cascading(ctx, have, set.Streams)...)
	set.Away = append(set.Away, c.unableToStream(ctx, set)...)

	// Only a valid value of sync lets commits wait for fewer standbys. Example: the administrator mistypes sync=strict,
	// and n2 and n3 are stopped. An invalid value may stand for prefer, but n1 must not continue alone.
	set.AwayNodesWillKnow = !c.Conf.SyncUnknown() && c.awayNodesWillKnow(ctx, cluster)
	return set, nil
}

// awaitsClone reports whether adopt keeps a node's instance stopped, so that no commit needs to wait for its restart.
func (c *Changer) awaitsClone(s crm.State, node string) bool {
	return s.HasOldData(node) && c.Peers.IsBanned(s, node) && s.IsStopped(c.Req.Instance, node)
}

// standbyNodes returns the other nodes that may run an instance, without the nodes that exist only for the quorum. A
// listed node counts even while a constraint bans PostgreSQL from it, as during a rejoin.
func (c *Changer) standbyNodes(cluster crm.State, self string, listed ...string) []crm.Node {
	others := slices.DeleteFunc(slices.Clone(cluster.Nodes), func(n crm.Node) bool {
		return n.Name == self || n.Remote || c.onlyVotes(n.Name)
	})
	allowed := slices.DeleteFunc(slices.Clone(others), func(n crm.Node) bool {
		_, runs := cluster.On(c.Req.Instance, n.Name)
		return c.Peers.IsBanned(cluster, n.Name) && !runs && !slices.Contains(listed, n.Name)
	})
	if len(allowed) < c.Conf.SyncSpec.Need { // a ban does not lower the number in sync_standbys
		return others
	}
	return allowed
}

// awayNodesWillKnow reports whether an absent node can neither keep running, nor get a quorum without a node that is
// online now. Otherwise the absent node could act on its own, older copy of the record.
func (c *Changer) awayNodesWillKnow(ctx context.Context, cluster crm.State) bool {
	// Example: fencing is disabled, and n1 is cut off. It sees n2 and n3 as offline, although they still run. If n1
	// continued alone, it would acknowledge commits while n2 and n3 elect a primary by the old rule.
	if !cluster.Fencing || !cluster.Settled() {
		return false
	}
	online, staying, onlyCorosync := 0, 0, false
	for _, node := range cluster.Nodes {
		if !node.Online || node.Remote {
			continue
		}
		online++
		if cluster.HasLeft(c.Req.Instance, node.Name) {
			onlyCorosync = true
		} else if !node.Shutdown {
			staying++
		}
	}

	// A node on which only Corosync runs keeps its quorum, so wait_for_all does not hold it back. The nodes that keep
	// running Pacemaker must be a majority. Example: Pacemaker is stopped on n2 and n3. n1 could record that it is
	// alone, but could not act on that: see CheckAllCopies. If n1 were then lost, the election might wait for n1 in
	// vain.
	if onlyCorosync {
		return staying*2 > cluster.Members()
	}

	// Every later quorum includes a node of this majority.
	if online*2 > cluster.Members() {
		return true
	}

	// Example: in a cluster of two, n2 is off, and n1 continues alone and is lost. Only wait_for_all keeps n2 from
	// getting a quorum by itself when it boots.
	quorum, err := c.CRM.Quorum(ctx)
	return err == nil && (quorum.Has(crm.FlagWaitForAll) || quorum.HasGivenUpOthers())
}

// allSupportSync reports whether the agents on these nodes support the parameter sync. The list stays as it is until
// they do: a node with PAF that is promoted would leave the setting to the administrator.
func (c *Changer) allSupportSync(ctx context.Context, nodes []string) (bool, error) {
	published, err := c.CRM.PrivateOfAll(ctx, c.Req.Attribute(attribute.KeepsList.Name))
	if err != nil {
		return false, err
	}
	unsupported := slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return published[n] != "" })
	st := c.State.Get()
	switch {
	case len(unsupported) == 0:
		c.State.Update(func(st *State) { st.ListUnsupportedSince, st.ListUnsupportedLogged = time.Time{}, false })
		return true, nil
	case st.ListUnsupportedSince.IsZero():
		c.State.Update(func(st *State) { st.ListUnsupportedSince = c.Host.Now() })
	case !system.Within(c.Host, st.ListUnsupportedSince, unsupportedWait) && !st.ListUnsupportedLogged:
		c.Log.Warnf("synchronous_standby_names is left as it is: the agent on %s does not know the parameter sync",
			strings.Join(unsupported, " and "))
		c.State.Update(func(st *State) { st.ListUnsupportedLogged = true })
	}
	return false, nil
}
