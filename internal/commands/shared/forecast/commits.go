package forecast

import (
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/metadata"
)

// commits returns how a primary would acknowledge commits.
func (f *forecaster) commits(primary string) Commits {
	confirming := f.confirming(primary)
	rule := f.rule(primary, confirming)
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
func (f *forecaster) confirming(primary string) (names []string) {
	names = slices.DeleteFunc(f.standbysOf(primary), func(name string) bool { return f.cannotFollow(name, primary) })
	if report := f.d.ReportOf(f.d.Primary); report != nil {
		for _, row := range report.Standbys {
			isNode := func(node string) bool { return strings.EqualFold(node, row.ApplicationName) }
			if row.State == "streaming" && !slices.ContainsFunc(f.d.NodeNames(), isNode) {
				names = append(names, row.ApplicationName)
			}
		}
	}
	return names
}

// rule returns the standbys that commits would wait for.
func (f *forecaster) rule(primary string, confirming []string) election.Rule {
	d, mode := f.d, f.d.Sync()
	if d.HasUsersList(primary) {
		mode = ""
	}
	have := election.Rule{Primary: primary}
	if len(d.Record.Sync) > 0 {
		have = d.Record.Sync[0]
	}
	if mode != "" && (d.InMaintenanceMode() || !f.Quorum) { // the agent does not change the list then
		return have
	}
	if mode != "" {
		return f.managedRule(primary, have, confirming, mode == metadata.SyncPrefer)
	}
	report := d.ReportOf(primary)
	if report == nil {
		f.Unknown = append(f.Unknown, primary+" has not told its synchronous_standby_names")
		return have
	}
	// A server does not load a value that cannot be parsed.
	rule, _ := election.RuleFor(report.SynchronousStandbyNames, primary, d.NodeNames(), confirming)
	return rule
}

// managedRule returns the rule that the agent would choose once the lost nodes are fenced.
func (f *forecaster) managedRule(primary string, have election.Rule, confirming []string, prefer bool) election.Rule {
	d := f.d
	spec, _ := election.ParseSyncSpec(d.Resource.Params[metadata.SyncStandbys]) // status reports an error
	set := election.StandbySet{
		Primary: primary, Spec: spec, Prefer: prefer, Streams: confirming, IsAlone: have.IsAlone(),
		Excluded: d.Topology.Unsynchronized(spec.HasName),
		AwayNodesWillKnow: d.CIB.Fencing() && len(f.unfenced()) == 0 &&
			(f.hasMajority() || f.quorumHas(crm.FlagWaitForAll)),
	}
	for _, n := range d.Nodes {
		if n.Name == primary || n.Description.OnlyVotes {
			continue
		}
		set.Others = append(set.Others, n.Name)
		if f.isLost(n.Name) || n.Role != diagnosis.RoleStandby || prefer && f.staysBehind(n.Name) {
			set.Away = append(set.Away, n.Name)
		}
	}
	set.Others = spec.WithOutsiders(set.Others, d.Outsiders())
	set.Listed = slices.DeleteFunc(slices.Clone(have.Listed()), func(name string) bool { return name == primary })
	return set.Rule()
}
