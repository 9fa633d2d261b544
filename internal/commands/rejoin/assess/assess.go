package assess

import "pgsqlms/internal/commands/shared/diagnosis"

// Assessment says how a node's data would be repaired, and whether the checks allow it.
type Assessment struct {
	Rejoin
	Checks  diagnosis.Findings // in the order in which they are shown
	Refused bool               // one of the checks is an error
}

// firstChecks are listed first, in this order; the others follow.
var firstChecks = []string{"pacemaker", "quorum", "maintenance", "promotable", "node", "transition", "managed"}

// Of runs the checks of a rejoin. They are the same for pgsqlms rejoin and for an automatic repair.
func Of(f Facts, options Options) Assessment {
	found, rejoin := diagnose(f, options)
	a := Assessment{Rejoin: rejoin, Checks: diagnosis.Findings{}}
	for _, one := range found.Found {
		switch {
		case one.StopsRejoin(f.Node) && one.Level != diagnosis.LevelOK:
			one.Level, a.Refused = diagnosis.LevelError, true
		case !one.StopsRejoin(f.Node) && !one.ShownBeforeRejoin():
			continue
		}
		a.Checks = append(a.Checks, one.Finding)
	}
	a.Checks = a.Checks.InOrder(firstChecks)
	return a
}
