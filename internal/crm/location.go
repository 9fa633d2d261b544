package crm

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/beevik/etree"
)

// Location says where a resource may run: it prefers a node, keeps the resource from it, or both
// depending on the state of things.
type Location struct {
	ID       string // of the constraint, also where a rule in it is meant
	Resource string // a resource's or a clone's name; empty for a pattern that is not resolved
	Node     string // empty where a rule expression says which
	Score    int    // Pacemaker's Infinity is a million
	Role     Role   // RolePromoted for that role only; empty for all: one for a lower role holds for all
	Rule     bool   // it is given by a rule, see InEffect
	While    string // what the rule goes by, in words

	// Until is the end of a lifetime, as crm_resource --lifetime writes it; zero without one.
	Until time.Time

	rule      string // the rule's id, by which Pacemaker calls the constraint
	scoreFrom string // the node attribute that has its score
	pattern   string // of names of resources
	unprobed  bool   // resource-discovery=never
}

// over tells whether the constraint has expired.
func (l Location) over(now time.Time) bool { return !l.Until.IsZero() && !now.Before(l.Until) }

func readLocations(root *etree.Element) (found []Location) {
	for _, e := range root.FindElements("./configuration/constraints/rsc_location") {
		l := Location{ID: attr(e, "id"), Resource: attr(e, "rsc"), Node: attr(e, "node"), pattern: attr(e, "rsc-pattern")}
		l.Role, l.Score = limited(attr(e, "role")), scoreOf(e)
		l.unprobed = attr(e, "resource-discovery") == "never"
		rules := e.SelectElements("rule")
		if l.Node != "" && e.SelectAttr("score") != nil || len(rules) == 0 {
			found = append(found, l.each(e)...)
			continue
		}
		for _, rule := range rules { // each is a constraint of its own to Pacemaker
			if rule = referred(root, rule); rule != nil {
				found = append(found, l.by(rule).each(e)...)
			}
		}
	}
	return found
}

// by is the constraint as one of its rules has it.
func (l Location) by(rule *etree.Element) Location {
	l.Rule, l.rule, l.scoreFrom = true, attr(rule, "id"), attr(rule, "score-attribute")
	if role := attr(rule, "role"); role != "" {
		l.Role = limited(role)
	}
	l.Score, l.Node, l.Until = scoreOf(rule), simpleNode(rule), simpleEnd(rule)
	l.While = ruleText(rule)
	return l
}

func scoreOf(e *etree.Element) int {
	score, _ := parseScore(attr(e, "score"))
	return score
}

// limited is the role that a constraint is limited to: every instance was unpromoted before, so
// that only the promoted role limits it (parse_location_role).
func limited(role string) Role {
	if roleOf(role) == RolePromoted {
		return RolePromoted
	}
	return ""
}

// each is a location for every resource of its sets; itself where it has none.
func (l Location) each(e *etree.Element) (found []Location) {
	for _, set := range e.SelectElements("resource_set") {
		if role := attr(set, "role"); role != "" {
			l.Role = limited(role)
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

// simpleNode is the node of a rule that does nothing but name one, as crm_resource --move
// --lifetime and crmsh write them.
func simpleNode(rule *etree.Element) string {
	for _, e := range rule.SelectElements("expression") {
		if attr(e, "attribute") == "#uname" && attr(e, "operation") == "eq" {
			return attr(e, "value")
		}
	}
	return ""
}

// simpleEnd is the moment from which on a rule cannot hold; zero where there is none, or it
// cannot be read. Expressions are joined by "and" unless a rule says otherwise.
func simpleEnd(rule *etree.Element) time.Time {
	if op := attr(rule, "boolean-op"); op != "" && op != "and" {
		return time.Time{}
	}
	for _, e := range rule.SelectElements("date_expression") {
		if attr(e, "operation") == "lt" {
			return moment(attr(e, "end"))
		}
	}
	return time.Time{}
}

// LocationsOf are the constraints about a resource, by its own name or its clone's.
func (c CIB) LocationsOf(r Resource) (found []Location) {
	for _, l := range c.Locations {
		if l.Resource == "" && l.matches(r.Outer()) {
			l.Resource, l.pattern = r.Outer(), ""
		}
		if l.Resource != "" && (l.Resource == r.Name || l.Resource == r.Clone) {
			found = append(found, l)
		}
	}
	return found
}

// DatabaseNodes are the nodes but for those where Pacemaker neither starts a resource nor looks for it, such as one that is
// there for the quorum only. Any other ban may be of a node that has data.
func (c CIB) DatabaseNodes(resource string) []string {
	r, _ := c.Resource(resource)
	locations := c.LocationsOf(r)
	return slices.DeleteFunc(slices.Clone(c.NodeNames), func(node string) bool {
		return slices.ContainsFunc(locations, func(l Location) bool {
			return l.Node == node && l.unprobed && !l.Rule && l.Role == "" && l.Score <= -Infinity
		})
	})
}

// matches says whether a pattern is for a resource: an extended regular expression, or after an
// exclamation mark what it is not to match.
func (l Location) matches(name string) bool {
	expression, inverted := strings.CutPrefix(l.pattern, "!")
	compiled, err := regexp.CompilePOSIX(expression)
	return l.pattern != "" && err == nil && compiled.MatchString(name) != inverted
}

// InEffect are the constraints about a resource that hold now. Of those that keep it from a node
// Pacemaker tells all, whatever they are given by: the ones of a rule, which may hold for some
// nodes only, are taken from there. Of those that prefer a node, rules are evaluated here; one
// that cannot be is taken to hold, but for the end of a lifetime. That end is judged by the
// clock of the node that was asked, as soon as it has come: the coordinator's clock may be
// another, but whoever set it wanted no more.
func (c CIB) InEffect(s State, r Resource) (found []Location) {
	for _, l := range c.LocationsOf(r) {
		switch {
		case !l.Rule:
			found = append(found, l)
		case l.Score >= 0 && !l.over(s.Asked):
			found = append(found, c.where(l, s.Asked)...)
		}
	}
	for _, b := range s.Bans {
		if b.Resource != r.Name && b.Resource != r.Clone {
			continue
		}
		l := c.banned(b)
		if !slices.ContainsFunc(found, func(known Location) bool { return known.ID == l.ID && known.rule == l.rule && known.Node == l.Node }) {
			found = append(found, l)
		}
	}
	return found
}

// banned is the constraint of a ban. One by a rule has the rule's id.
func (c CIB) banned(b Ban) Location {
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

// where are the nodes for which the rule of a preference holds.
func (c CIB) where(l Location, now time.Time) (found []Location) {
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
