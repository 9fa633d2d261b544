package forecast

import (
	"slices"
	"strings"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/election"
	"pgsqlms/metadata"
)

// commits returns how the primary of the forecast would acknowledge commits.
func (f *forecaster) commits() Commits {
	confirming := f.confirming()
	rule := f.rule(confirming)
	waitsFor := slices.DeleteFunc(confirming, func(name string) bool { return !rule.WaitsFor(name) })
	switch {
	case rule.IsAlone():
		return OneCopy
	case rule.Need == 0:
		return Asynchronous
	case len(waitsFor) >= rule.Need:
		return Synchronous
	}
	return CommitsWait
}

// confirming returns the standbys that would stream from that primary. Outsiders are taken to follow it.
func (f *forecaster) confirming() (names []string) {
	for _, n := range f.left {
		if n.Name != f.Primary && (n.State == diagnosis.StateStreaming || n.State == diagnosis.StateCatchingUp) {
			names = append(names, n.Name)
		}
	}
	if primary := f.d.ReportOf(f.d.Primary); primary != nil {
		for _, row := range primary.Standbys {
			isNode := func(node string) bool { return strings.EqualFold(node, row.ApplicationName) }
			if row.State == "streaming" && !slices.ContainsFunc(f.d.NodeNames(), isNode) {
				names = append(names, row.ApplicationName)
			}
		}
	}
	return names
}

// rule returns the standbys that commits would wait for.
func (f *forecaster) rule(confirming []string) election.Rule {
	d, mode := f.d, f.d.Sync()
	if d.HasUsersList(f.Primary) {
		mode = ""
	}
	have := election.Rule{Primary: f.Primary}
	if len(d.Record.Sync) > 0 {
		have = d.Record.Sync[0]
	}
	if mode != "" && (d.InMaintenanceMode() || !f.Quorum) { // the agent does not change the list then
		return have
	}
	if mode != "" {
		return f.managedRule(have, confirming, mode == metadata.SyncPrefer)
	}
	report := d.ReportOf(f.Primary)
	if report == nil {
		f.Unknown = append(f.Unknown, f.Primary+" has not told its synchronous_standby_names")
		return have
	}
	// A server does not load a value that cannot be parsed.
	rule, _ := election.RuleFor(report.SynchronousStandbyNames, f.Primary, d.NodeNames(), confirming)
	return rule
}

// managedRule returns the rule that the agent would choose once the lost nodes are fenced.
func (f *forecaster) managedRule(have election.Rule, confirming []string, prefer bool) election.Rule {
	d := f.d
	spec, _ := election.ParseSyncSpec(d.Resource.Params[metadata.SyncStandbys]) // status reports an error
	quorum, _ := d.Corosync.Get()
	set := election.StandbySet{
		Primary: f.Primary, Spec: spec, Prefer: prefer, Streams: confirming, IsAlone: have.IsAlone(),
		Excluded: d.Topology.Unsynchronized(spec.HasName),
		AwayNodesWillKnow: d.CIB.Fencing() && len(f.unfenced()) == 0 &&
			(f.hasMajority() || quorum.Has(crm.FlagWaitForAll)),
	}
	for _, n := range d.Nodes {
		if n.Name == f.Primary || n.Description.OnlyVotes {
			continue
		}
		if set.Others = append(set.Others, n.Name); f.isLost(n.Name) || n.Role != diagnosis.RoleStandby {
			set.Away = append(set.Away, n.Name)
		}
	}
	set.Others = spec.WithOutsiders(set.Others, d.Outsiders())
	set.Listed = slices.DeleteFunc(slices.Clone(have.Listed()), func(name string) bool { return name == f.Primary })
	return set.Rule()
}
