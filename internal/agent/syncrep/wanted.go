package syncrep

import (
	"context"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
)

// nextRule is whom commits are to wait for, given the rule in force. stopped are nodes whose standby has just been
// stopped, and is not started again.
func (sy *Keeper) nextRule(ctx context.Context, self string, status pg.Status, record *election.Record, have election.Rule, stopped []string) (election.Rule, error) {
	m := sy.state.Get()
	ready := nearlyThere(status)
	seen := strings.Join(ready, " ") + " / " + strings.Join(have.Of, " ") + sy.conf.SyncStandbys
	listed, pause := have.Listed(), changedEvery
	wished := sy.conf.SyncSpec.Rule(self, ready).Of
	if len(wished) == len(listed) && !slices.ContainsFunc(wished, func(n string) bool { return !slices.Contains(listed, n) }) {
		pause = listEvery
	}
	if len(stopped) == 0 && m.ListInputs == seen && system.Within(sy.host, m.ListCheckedAt, pause) {
		return have, nil
	}
	c, err := sy.standbySet(ctx, self, ready, have, stopped)
	if err != nil {
		return have, err
	}
	sy.state.Update(func(m *State) { m.ListInputs, m.ListCheckedAt = seen, sy.host.Now() })
	known, err := sy.allKnowList(ctx, c.Streams)
	if err != nil || !known {
		return have, err
	}
	c.IsAlone = have.IsAlone() && record.Alone()
	want := c.Rule()
	if !have.Same(want) { // if this action does not get that far, the next one is not to take the record back
		sy.state.Update(func(m *State) { m.ListInputs = "" })
	}
	return want, nil
}

// nearlyThere are the standbys that stream and have flushed nearly everything.
func nearlyThere(status pg.Status) (names []string) {
	for _, s := range status.Standbys {
		if s.State == "streaming" && s.Flush != nil && *s.Flush+nearlyAll >= status.Current.LSN && !slices.Contains(names, s.ApplicationName) {
			names = append(names, s.ApplicationName)
		}
	}
	return names
}

// standbySet asks Pacemaker who is there.
func (sy *Keeper) standbySet(ctx context.Context, self string, ready []string, have election.Rule, stopped []string) (c election.StandbySet, err error) {
	s, err := sy.crm.State(ctx)
	if err != nil {
		return c, err
	}
	c = election.StandbySet{Primary: self, Listed: have.Listed(), Spec: sy.conf.SyncSpec, Prefer: sy.conf.MayPrefer()}
	before, since := sy.state.Get().ListStoppedSince, map[string]time.Time{}
	for _, node := range sy.standbyNodes(s, self, c.Listed...) {
		c.Others = append(c.Others, node.Name)
		switch {
		case !node.IsKnown():
		case !node.Online:
			c.Away = append(c.Away, node.Name)
		case !s.IsStopped(sy.req.Instance, node.Name):
			if slices.Contains(ready, node.Name) {
				c.Streams = append(c.Streams, node.Name)
			}
		default:
			first, seen := before[node.Name]
			if !seen {
				first = sy.host.Now()
			}
			since[node.Name] = first
			if slices.Contains(stopped, node.Name) || !system.Within(sy.host, first, stoppedWait) {
				c.Away = append(c.Away, node.Name)
			}
		}
	}
	sy.state.Update(func(m *State) { m.ListStoppedSince = since })
	c.AwayNodesWillKnow = !sy.conf.SyncUnknown() && sy.noneComesBackUnknowing(ctx, s) // only a value that was understood lets commits wait for fewer
	return c, nil
}

// standbyNodes are the others that may run an instance: not one that is there for the quorum only. One that commits wait for is
// a standby's, also while a constraint keeps PostgreSQL from it, as during a rejoin.
func (sy *Keeper) standbyNodes(s crm.State, self string, listed ...string) []crm.Node {
	others := slices.DeleteFunc(slices.Clone(s.Nodes), func(n crm.Node) bool { return n.Name == self || n.Remote })
	allowed := slices.DeleteFunc(slices.Clone(others), func(n crm.Node) bool {
		_, runs := s.On(sy.req.Instance, n.Name)
		return sy.peers.IsBanned(s, n.Name) && !runs && !slices.Contains(listed, n.Name)
	})
	if len(allowed) < sy.conf.SyncSpec.Need { // a ban does not lower the number that is wished for
		return others
	}
	return allowed
}

// noneComesBackUnknowing says whether a node that is away can neither run on, nor have a quorum without any that is here now: it would go by its
// own copy of the record.
func (sy *Keeper) noneComesBackUnknowing(ctx context.Context, s crm.State) bool {
	if !s.Fencing || !s.Settled() {
		return false
	}
	here := 0
	for _, n := range s.Nodes {
		if n.Online && !n.Remote {
			here++
		}
	}
	if here*2 > s.Members() {
		return true
	}
	q, err := sy.crm.Quorum(ctx)
	return err == nil && q.Has(crm.FlagWaitForAll)
}

// allKnowList says whether the agents of these nodes know the parameter. The list is left as it is until they do: an
// older one that is promoted would leave the setting to the administrator.
func (sy *Keeper) allKnowList(ctx context.Context, nodes []string) (bool, error) {
	told, err := sy.crm.PrivateOfAll(ctx, sy.req.Attribute(attrKeepsList))
	if err != nil {
		return false, err
	}
	untold := slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return told[n] != "" })
	m := sy.state.Get()
	switch {
	case len(untold) == 0:
		sy.state.Update(func(m *State) { m.ListOlderAgentSince, m.ListOlderAgentLogged = time.Time{}, false })
		return true, nil
	case m.ListOlderAgentSince.IsZero():
		sy.state.Update(func(m *State) { m.ListOlderAgentSince = sy.host.Now() })
	case !system.Within(sy.host, m.ListOlderAgentSince, olderAgentWait) && !m.ListOlderAgentLogged:
		sy.log.Warnf("synchronous_standby_names is left as it is: the agent on %s does not know the parameter sync", strings.Join(untold, " and "))
		sy.state.Update(func(m *State) { m.ListOlderAgentLogged = true })
	}
	return false, nil
}
