package crm

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/beevik/etree"

	"pgsqlms/internal/text/pattern"
)

// Pacemaker uses rules to decide whether an attribute set or a constraint applies. This file gives the same answer
// (rules.c in libcrmcommon, before 2.1.8 in libpe_rules), or says that it does not know: a guess could select the wrong
// data directory.

// verdict is the result of evaluating a rule.
type verdict int

const (
	fails verdict = iota
	holds
	undecided // Pacemaker can evaluate it, but this program cannot
)

func verdictOf(ok bool) verdict {
	if ok {
		return holds
	}
	return fails
}

// ruleInput is the input against which rules are evaluated.
type ruleInput struct {
	now time.Time

	// node has the node's attributes. It is nil if the rule is evaluated without a node, as for meta attributes; every
	// node expression then fails.
	node    map[string]string
	partial bool // transient attributes are unknown

	agent     map[string]string // class, provider and type; nil if rules cannot see them
	operation string            // empty if no operation is meant
	interval  time.Duration
}

// allowed evaluates whether an attribute set applies. One without a rule always does.
func (c ruleInput) allowed(root, set *etree.Element) verdict {
	rule := set.SelectElement("rule")
	if rule == nil {
		return holds
	}
	return c.rule(root, rule)
}

func (c ruleInput) rule(root, rule *etree.Element) verdict {
	if rule = resolveRef(root, rule); rule == nil {
		return fails
	}
	decisive, result := fails, holds // one that fails ends an "and"
	if strings.EqualFold(attr(rule, "boolean-op"), "or") {
		decisive, result = holds, fails
	}
	conditions := rule.ChildElements()
	if len(conditions) == 0 {
		return holds
	}
	for _, e := range conditions {
		switch c.condition(root, e) {
		case decisive:
			return decisive
		case undecided:
			result = undecided
		}
	}
	return result
}

func (c ruleInput) condition(root, e *etree.Element) verdict {
	switch e.Tag {
	case "rule":
		return c.rule(root, e)
	case "expression":
		return c.attribute(e)
	case "date_expression":
		return c.date(e)
	case "rsc_expression":
		return c.ofAgent(e)
	case "op_expression":
		return c.ofOperation(e)
	}
	return undecided
}

// attribute evaluates an expression on a node attribute.
func (c ruleInput) attribute(e *etree.Element) verdict {
	if c.node == nil {
		return fails
	}
	name, operation := attr(e, "attribute"), attr(e, "operation")
	found, known := c.node[name]
	source := attr(e, "value-source")
	if !known && c.partial || strings.Contains(name, "%") || source != "" && source != "literal" {
		return undecided
	}
	wanted := e.SelectAttr("value")
	switch {
	case operation == "defined":
		return verdictOf(known)
	case operation == "not_defined":
		return verdictOf(!known)
	case wanted == nil:
		return undecided
	case !known:
		return verdictOf(operation == "ne")
	}
	order, ok := compare(found, wanted.Value, kindOf(attr(e, "type"), operation, found, wanted.Value))
	if !ok {
		return undecided
	}
	return ordered(order, operation)
}

func ordered(order int, operation string) verdict {
	switch operation {
	case "eq":
		return verdictOf(order == 0)
	case "ne":
		return verdictOf(order != 0)
	case "lt":
		return verdictOf(order < 0)
	case "lte":
		return verdictOf(order <= 0)
	case "gt":
		return verdictOf(order > 0)
	case "gte":
		return verdictOf(order >= 0)
	}
	return undecided
}

// kindOf returns the type by which two values are compared, with Pacemaker's default if the expression gives none.
func kindOf(kind, operation, a, b string) string {
	switch {
	case kind != "":
		return strings.ToLower(kind)
	case operation == "eq" || operation == "ne":
		return "string"
	case strings.Contains(a+b, "."):
		return "number"
	}
	return "integer"
}

func compare(a, b, kind string) (order int, ok bool) {
	switch kind {
	case "integer":
		x, errX := strconv.ParseInt(a, 10, 64)
		y, errY := strconv.ParseInt(b, 10, 64)
		return cmp.Compare(x, y), errX == nil && errY == nil
	case "number":
		x, errX := strconv.ParseFloat(a, 64)
		y, errY := strconv.ParseFloat(b, 64)
		return cmp.Compare(x, y), errX == nil && errY == nil
	case "string":
		return strings.Compare(strings.ToLower(a), strings.ToLower(b)), true
	}
	return 0, false
}

func (c ruleInput) ofAgent(e *etree.Element) verdict {
	for _, name := range []string{"class", "provider", "type"} {
		if wanted := e.SelectAttr(name); wanted != nil && wanted.Value != c.agent[name] {
			return fails
		}
	}
	if c.agent["provider"] != "" && e.SelectAttr("provider") == nil {
		return undecided // it fails in releases before 2.1.8
	}
	return verdictOf(c.agent != nil)
}

func (c ruleInput) ofOperation(e *etree.Element) verdict {
	if c.operation == "" || attr(e, "name") != c.operation {
		return fails
	}
	text := e.SelectAttr("interval")
	if text == nil {
		return holds
	}
	interval, ok := Interval(text.Value)
	if !ok {
		return undecided
	}
	return verdictOf(interval == c.interval)
}

func (c ruleInput) date(e *etree.Element) verdict {
	if c.now.IsZero() {
		return undecided
	}
	operation := attr(e, "operation")
	if operation == "date_spec" {
		return c.spec(e.SelectElement("date_spec"))
	}
	start, hasStart, ok := timeAttribute(e, "start")
	end, hasEnd, fine := endOf(e, start, hasStart)
	if !ok || !fine {
		return undecided
	}
	now := c.now.Truncate(time.Second)
	switch operation {
	case "gt":
		return verdictOf(hasStart && now.After(start))
	case "lt":
		return verdictOf(hasEnd && now.Before(end))
	case "", "in_range":
		tooSoon, tooLate := hasStart && now.Before(start), hasEnd && now.After(end)
		return verdictOf((hasStart || hasEnd) && !tooSoon && !tooLate)
	}
	return undecided
}

// endOf returns the end of a date range, which may be given as a duration.
func endOf(e *etree.Element, start time.Time, hasStart bool) (end time.Time, found, ok bool) {
	end, found, ok = timeAttribute(e, "end")
	length := e.SelectElement("duration")
	if found || !ok || length == nil || !hasStart {
		return end, found, ok
	}
	end, ok = addDuration(start, length)
	return end, ok, ok
}

// ruleTimeLayouts are the time formats that the tools and their manuals use. Pacemaker accepts more of ISO 8601.
var ruleTimeLayouts = []string{
	time.RFC3339, "2006-01-02 15:04:05Z07:00", "2006-01-02 15:04:05 Z07:00", "2006-01-02T15:04:05",
	"2006-01-02 15:04:05", "2006-01-02T15:04", "2006-01-02 15:04", "2006-01-02", "20060102T150405Z07:00", "20060102",
}

func timeAttribute(e *etree.Element, name string) (t time.Time, found, ok bool) {
	text := attr(e, name)
	if text == "" {
		return t, false, true
	}
	for _, layout := range ruleTimeLayouts {
		if t, err := time.ParseInLocation(layout, text, time.Local); err == nil {
			return t, true, true
		}
	}
	return t, true, false
}

// addDuration adds the parts of a duration element to t.
func addDuration(t time.Time, length *etree.Element) (end time.Time, ok bool) {
	parts := map[string]int{}
	for _, a := range length.Attr {
		n, err := strconv.Atoi(a.Value)
		if a.Key != "id" && err != nil {
			return t, false
		}
		parts[a.Key] = n
	}
	t = t.AddDate(parts["years"], parts["months"], parts["days"]+7*parts["weeks"])
	return t.Add(time.Duration(parts["hours"])*time.Hour + time.Duration(parts["minutes"])*time.Minute +
		time.Duration(parts["seconds"])*time.Second), true
}

var span = pattern.New(`^([0-9]*)(-?)([0-9]*)$`)

// spec evaluates a date_spec, as in hours="9-16".
func (c ruleInput) spec(e *etree.Element) verdict {
	if e == nil {
		return undecided
	}
	now := c.now.Local()
	weekYear, week := now.ISOWeek()
	parts := map[string]int{
		"years": now.Year(), "months": int(now.Month()), "monthdays": now.Day(), "hours": now.Hour(),
		"minutes": now.Minute(), "seconds": now.Second(),
		"yeardays": now.YearDay(), "weekyears": weekYear, "weeks": week, "weekdays": (int(now.Weekday())+6)%7 + 1,
	}
	for _, a := range e.Attr {
		if a.Key == "id" {
			continue
		}
		found, known := parts[a.Key]
		m := span.FindStringSubmatch(a.Value)
		if !known || m == nil || m[1]+m[3] == "" {
			return undecided // such as the phase of the moon
		}
		low, high := number(m[1]), number(m[3])
		if m[2] == "" {
			high = low
		}
		open := m[2] == "-" && m[3] == ""
		if found < low || !open && found > high {
			return fails
		}
	}
	return holds
}
