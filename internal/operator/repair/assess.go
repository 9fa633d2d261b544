package repair

import (
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/survey"
)

// Assessment says how a node's data would be repaired, and whether the checks allow it.
type Assessment struct {
	diagnosis.Rejoin
	Checks  diagnosis.Findings // in the order in which they are shown
	Refused bool               // one of the checks is an error
}

// firstChecks are listed first, in this order; the others follow.
var firstChecks = []string{"pacemaker", "quorum", "maintenance", "promotable", "node", "transition", "managed"}

// Assess runs the checks of a rejoin. They are the same for pgsqlms rejoin and for an automatic repair.
func Assess(f survey.RejoinFacts, options diagnosis.RejoinOptions) Assessment {
	found, rejoin := diagnosis.OfRejoin(f, options)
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
