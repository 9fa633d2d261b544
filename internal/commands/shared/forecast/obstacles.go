package forecast

import (
	"slices"

	"pgsqlms/internal/commands/shared/diagnosis"
)

// serve forecasts how clients would fare. The votes choose among the candidates, so the worst one counts.
func (f *forecaster) serve() {
	f.Commits = f.commits(f.Primary)
	for _, other := range f.Candidates {
		if other != f.Primary && f.commits(other) == CommitsWait {
			f.Commits = CommitsWait
		}
	}
	for _, one := range f.findings() {
		f.weigh(one)
	}
}

// weigh adds a finding to the forecast, according to what it blocks. What stands against a switchover to a candidate,
// but is not known to harm after a failover, becomes a note.
func (f *forecaster) weigh(one diagnosis.Case) {
	stopsClients := one.IsVirtualIPDown() || slices.ContainsFunc(f.Candidates, one.StopsClients) ||
		one.About == f.Primary && one.StopsClients(f.Primary)
	stopsStandby := slices.ContainsFunc(f.Candidates, func(primary string) bool {
		return slices.ContainsFunc(f.standbysOf(primary), func(n string) bool { return one.StopsStreaming(n, primary) })
	})
	switch {
	case stopsClients && one.Level == diagnosis.LevelUnknown,
		one.Code == diagnosis.NotSelfTested && f.takesPartInFailover(one.About):
		f.Unknown = append(f.Unknown, one.Sentence())
	case stopsClients || stopsStandby:
		if f.Obstacles = append(f.Obstacles, one.Finding); stopsClients && f.Writes() {
			f.Commits = Hindered
		}
	case one.Shown&diagnosis.InStatus != 0 && slices.ContainsFunc(f.Candidates, func(to string) bool {
		return one.StopsSwitchover("", to) || one.WarnsOfSwitchover("", to)
	}):
		f.Notes = append(f.Notes, one.Sentence())
	}
}

// takesPartInFailover reports whether a node is a candidate, or would be the standby of one.
func (f *forecaster) takesPartInFailover(node string) bool {
	return slices.ContainsFunc(f.Candidates, func(primary string) bool {
		return node == primary || slices.Contains(f.standbysOf(primary), node)
	})
}

// standbysOf returns the nodes that stream now, and would be the standbys of that primary.
func (f *forecaster) standbysOf(primary string) (names []string) {
	for _, n := range f.left {
		if n.Name != primary && (n.State == diagnosis.StateStreaming || n.State == diagnosis.StateCatchingUp) {
			names = append(names, n.Name)
		}
	}
	return names
}

// cannotFollow reports whether a standby is known not to stream from a new primary soon. Each keeps its connection to a
// primary that stays.
func (f *forecaster) cannotFollow(standby, primary string) bool {
	return f.staysBehind(standby) || f.Outcome == Failover &&
		slices.ContainsFunc(f.findings(), func(one diagnosis.Case) bool { return one.StopsStreaming(standby, primary) })
}

// staysBehind reports whether a standby's replay would not reach a new primary's timeline soon. With sync=prefer, its
// agent then lets commits go on without it, which it does not for a login that fails.
func (f *forecaster) staysBehind(standby string) bool {
	isDelayed := func(n *diagnosis.Node) bool { return n.Name == standby && n.Description.DelaySeconds > 0 }
	return f.Outcome == Failover && (slices.ContainsFunc(f.left, isDelayed) ||
		slices.ContainsFunc(f.findings(), func(one diagnosis.Case) bool { return one.StopsReplay(standby) }))
}

// findings returns those that would outlast the lost nodes. Nothing says that a virtual IP which is down would start
// on another node.
func (f *forecaster) findings() []diagnosis.Case {
	return f.d.Select(func(one diagnosis.Case) bool { return !f.isLost(one.About) || one.IsVirtualIPDown() })
}
