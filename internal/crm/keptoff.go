package crm

import "pgsqlms/internal/ocf"

// HasNotJoined reports whether a node has yet to join, and is not declared to be without PostgreSQL.
func (c CIB) HasNotJoined(r Resource, node string) bool {
	return c.AwaitsJoin(r, node) && c.VoterConstraint(r, node) == ""
}

// KeptOffBy returns what permanently keeps instances off a node, or "" if nothing does. Bans from crm_resource or a rejoin
// are temporary, and do not count.
func (c CIB) KeptOffBy(s State, r Resource, node string) (why string) {
	if i, found := s.On(r.Name, node); found && i.Role != RoleStopped {
		return ""
	}
	if c.HasNotJoined(r, node) {
		return "it has not joined"
	}
	if why = c.constraintAgainst(r, node); why == "" && c.IsLeftOut(r, node) {
		return "resource-discovery=exclusive, for other nodes"
	}
	return why
}

// constraintAgainst returns the permanent ban from a node, or the lack of a constraint that an opt-in cluster needs.
func (c CIB) constraintAgainst(r Resource, node string) (why string) {
	optIn, set := c.Properties["symmetric-cluster"]
	if set && !ocf.IsTrue(optIn) && !c.NeedsJoin(r) {
		why = "symmetric-cluster=" + optIn + ", and no constraint that lets it run there"
	}
	for _, l := range c.LocationsOf(r) {
		switch {
		case l.Node != node || l.Rule || IsMove(l.ID) || IsRejoin(l.ID) || l.Role == RolePromoted || l.Role == RoleUnpromoted:
		case l.Score <= -Infinity:
			return "constraint " + l.ID
		case l.Score >= 0:
			why = ""
		}
	}
	return why
}
