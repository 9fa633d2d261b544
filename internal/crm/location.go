package crm

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/beevik/etree"
)

// Location is a location constraint: it prefers a node for a resource or keeps the resource off it, possibly depending
// on a rule.
type Location struct {
	ID       string // the constraint's id, even if this entry stands for one of its rules
	Resource string // a resource's or a clone's name; empty for a pattern that is not resolved
	Node     string // empty if a rule expression selects the nodes
	Score    int    // INFINITY is 1000000
	Role     Role   // RolePromoted, or empty for all roles: a constraint on a lower role applies to all
	Rule     bool   // it comes from a rule, see InEffect
	While    string // the rule's condition, for people

	// Until is the end of the lifetime that crm_resource --lifetime sets, or zero if there is none.
	Until time.Time

	rule      string // the rule's id, by which Pacemaker names the constraint
	scoreFrom string // the node attribute that supplies the score
	pattern   string // rsc-pattern
	unprobed  bool   // resource-discovery=never
	exclusive bool   // resource-discovery=exclusive
}

// expired reports whether the constraint has expired.
func (l Location) expired(now time.Time) bool { return !l.Until.IsZero() && !now.Before(l.Until) }

func readLocations(root *etree.Element) (found []Location) {
	for _, e := range root.FindElements("./configuration/constraints/rsc_location") {
		l := Location{
			ID: attr(e, "id"), Resource: attr(e, "rsc"), Node: attr(e, "node"), pattern: attr(e, "rsc-pattern"),
		}
		l.Role, l.Score = limitingRole(attr(e, "role")), scoreOf(e)
		l.unprobed = attr(e, "resource-discovery") == "never"
		l.exclusive = attr(e, "resource-discovery") == "exclusive"
		rules := e.SelectElements("rule")
		if l.Node != "" && e.SelectAttr("score") != nil || len(rules) == 0 {
			found = append(found, l.perResource(e)...)
			continue
		}
		for _, rule := range rules { // Pacemaker treats each rule as a constraint of its own
			if rule = resolveRef(root, rule); rule != nil {
				found = append(found, l.withRule(rule).perResource(e)...)
			}
		}
	}
	return found
}

// withRule returns the constraint that one of its rules defines.
func (l Location) withRule(rule *etree.Element) Location {
	l.Rule, l.rule, l.scoreFrom = true, attr(rule, "id"), attr(rule, "score-attribute")
	if role := attr(rule, "role"); role != "" {
		l.Role = limitingRole(role)
	}
	l.Score, l.Node, l.Until = scoreOf(rule), simpleNode(rule), simpleEnd(rule)
	l.While = ruleText(rule)
	return l
}

func scoreOf(e *etree.Element) int {
	score, _ := parseScore(attr(e, "score"))
	return score
}

// limitingRole returns the role that a constraint is limited to. Only the promoted role limits it, because every
// instance is unpromoted first (parse_location_role).
func limitingRole(role string) Role {
	if roleOf(role) == RolePromoted {
		return RolePromoted
	}
	return ""
}

// perResource returns one location for each resource in the constraint's sets, or l itself if it has no sets.
func (l Location) perResource(e *etree.Element) (found []Location) {
	for _, set := range e.SelectElements("resource_set") {
		if role := attr(set, "role"); role != "" {
			l.Role = limitingRole(role)
		}
		for _, ref := range set.SelectElements("resource_ref") {
			l.Resource = attr(ref, "id")
			found = append(found, l)
		}
	}
	if found == nil {
		return []Location{l}
	}
	return found
}

// simpleNode returns the node of a rule that only names one, as crm_resource --move --lifetime and crmsh write it.
func simpleNode(rule *etree.Element) string {
	for _, e := range rule.SelectElements("expression") {
		if attr(e, "attribute") == "#uname" && attr(e, "operation") == "eq" {
			return attr(e, "value")
		}
	}
	return ""
}

// simpleEnd returns the time from which a rule can no longer hold, or zero if there is none or it cannot be parsed.
// Expressions are joined by "and" unless the rule says otherwise.
func simpleEnd(rule *etree.Element) time.Time {
	if op := attr(rule, "boolean-op"); op != "" && op != "and" {
		return time.Time{}
	}
	for _, e := range rule.SelectElements("date_expression") {
		if attr(e, "operation") == "lt" {
			return parseTime(attr(e, "end"))
		}
	}
	return time.Time{}
}

// LocationsOf returns the location constraints of a resource, by its own name or its clone's. It leaves out those by
// which nodes have joined, which prefer no node; see AwaitsJoin. So it does with that of a standby site; see
// FollowedSite. The rule about a link matters only where it holds, which InEffect tells.
func (c CIB) LocationsOf(r Resource) []Location {
	return slices.DeleteFunc(c.allLocationsOf(r), func(l Location) bool {
		return l.isJoin() || isSiteBan(l.ID) || l.NeedsLink()
	})
}

func (c CIB) allLocationsOf(r Resource) (found []Location) {
	for _, l := range c.Locations {
		if l.Resource == "" && l.matches(r.TopLevelName()) {
			l.Resource, l.pattern = r.TopLevelName(), ""
		}
		if l.Resource != "" && (l.Resource == r.Name || l.Resource == r.Clone) {
			found = append(found, l)
		}
	}
	return found
}

// DatabaseNodes returns the nodes that may have data. It leaves out those where Pacemaker neither starts nor probes the
// resource: a node that only provides quorum, or has not joined yet. A node with any other ban may still have data.
func (c CIB) DatabaseNodes(resource string) []string {
	r, _ := c.Resource(resource)
	return slices.DeleteFunc(slices.Clone(c.NodeNames), func(node string) bool {
		return c.IsLeftOut(r, node) || c.VoterConstraint(r, node) != ""
	})
}

// VoterConstraint returns the id of the constraint by which an administrator has declared that a node has no
// PostgreSQL, or "".
func (c CIB) VoterConstraint(r Resource, node string) string {
	for _, l := range c.LocationsOf(r) {
		if l.Node == node && l.unprobed && !l.Rule && l.Role == "" && l.Score <= -Infinity {
			return l.ID
		}
	}
	return ""
}

// IsLeftOut reports whether resource-discovery=exclusive names other nodes only. It is false if such a constraint has a
// rule or a role, because the nodes cannot be named for certain then.
func (c CIB) IsLeftOut(r Resource, node string) bool {
	exclusive := slices.DeleteFunc(c.allLocationsOf(r), func(l Location) bool { return !l.exclusive })
	return len(exclusive) > 0 && !slices.ContainsFunc(exclusive, func(l Location) bool {
		return l.Node == node || l.Rule || l.Role != ""
	})
}

// matches reports whether the constraint's rsc-pattern matches name. The pattern is an extended regular expression,
// which a leading exclamation mark inverts.
func (l Location) matches(name string) bool {
	expression, inverted := strings.CutPrefix(l.pattern, "!")
	compiled, err := regexp.CompilePOSIX(expression)
	return l.pattern != "" && err == nil && compiled.MatchString(name) != inverted
}

// InEffect returns the location constraints of a resource that apply now.
//
// Bans that come from a rule, and may apply to some nodes only, are taken from crm_mon, which lists all bans however
// they are defined. Rules that prefer a node are evaluated here. One that cannot be evaluated is assumed to hold,
// unless its lifetime has ended. That end is judged by the clock of the node that was queried: the DC's clock may
// differ, but whoever set the lifetime wanted no more.
func (c CIB) InEffect(s State, r Resource) (found []Location) {
	for _, l := range c.LocationsOf(r) {
		switch {
		case !l.Rule:
			found = append(found, l)
		case l.Score >= 0 && !l.expired(s.Asked):
			found = append(found, c.nodesOfRule(l, s.Asked)...)
		}
	}
	for _, b := range s.Bans {
		if b.Resource != r.Name && b.Resource != r.Clone || isSiteBan(b.ID) {
			continue
		}
		l := c.constraintOfBan(b)
		if !slices.ContainsFunc(found, func(known Location) bool {
			return known.ID == l.ID && known.rule == l.rule && known.Node == l.Node
		}) {
			found = append(found, l)
		}
	}
	return found
}

// constraintOfBan returns the constraint behind a ban that crm_mon lists. A ban that comes from a rule has the rule's
// id.
func (c CIB) constraintOfBan(b Ban) Location {
	l := Location{ID: b.ID}
	if n := slices.IndexFunc(c.Locations, func(l Location) bool { return l.ID == b.ID || l.rule == b.ID }); n >= 0 {
		l = c.Locations[n]
	}
	l.Resource, l.Node, l.Score, l.Role, l.pattern = b.Resource, b.Node, b.Score, "", ""
	if b.Promoted {
		l.Role = RolePromoted
	}
	return l
}

// nodesOfRule returns one location for each node on which the rule of the preference l holds.
func (c CIB) nodesOfRule(l Location, now time.Time) (found []Location) {
	var rule *etree.Element
	if c.root != nil {
		rule = byID(c.root.FindElements("./configuration//rule"), l.rule)
	}
	doubt := rule == nil
	for _, node := range c.NodeNames {
		if rule == nil || l.Node != "" && l.Node != node {
			continue
		}
		r := c.reader(node)
		r.at.now = now
		at, score, known := l, l.Score, true
		if l.scoreFrom != "" {
			text, _ := c.Attribute(node, l.scoreFrom)
			var err error
			score, err = parseScore(text)
			known = err == nil && score >= 0
		}
		switch verdict := r.at.rule(c.root, rule); {
		case verdict == undecided:
			doubt = true
		case verdict == holds && known:
			at.Node, at.Score = node, score
			found = append(found, at)
		}
	}
	if doubt {
		found = append(found, l)
	}
	return found
}
