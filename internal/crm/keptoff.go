package crm

import (
	"slices"

	"pgsqlms/internal/ocf"
)

// HasNotJoined reports whether a node has yet to join, and is not declared to be without PostgreSQL.
func (c CIB) HasNotJoined(r Resource, node string) bool {
	return c.AwaitsJoin(r, node) && c.VoterConstraint(r, node) == ""
}

// KeptOffBy returns what permanently keeps instances off a node, or "" if nothing does. Bans from crm_resource or a
// rejoin are temporary, and do not count.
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
	if c.isOptIn() && !c.NeedsJoin(r) {
		why = "symmetric-cluster=" + c.Properties["symmetric-cluster"] + ", and no constraint that lets it run there"
	}
	for _, l := range c.LocationsOf(r) {
		switch {
		case l.Node != node || l.Rule || IsMove(l.ID) || IsRejoin(l.ID) || l.Role == RolePromoted ||
			l.Role == RoleUnpromoted:
		case l.Score <= -Infinity:
			return "constraint " + l.ID
		case l.Score >= 0:
			why = ""
		}
	}
	return why
}

func (c CIB) isOptIn() bool {
	symmetric, set := c.Properties["symmetric-cluster"]
	return set && !ocf.IsTrue(symmetric)
}

// AdmitsByRule reports whether a rule says where a resource may run in an opt-in cluster. The CIB alone does not name
// those nodes.
func (c CIB) AdmitsByRule(r Resource) bool {
	return c.isOptIn() && slices.ContainsFunc(c.LocationsOf(r), func(l Location) bool {
		return l.Rule && l.Score >= 0 && !IsMove(l.ID)
	})
}
