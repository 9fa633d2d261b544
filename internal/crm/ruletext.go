package crm

import (
	"strings"

	"github.com/beevik/etree"
)

// ruleText describes a rule's condition for an administrator.
func ruleText(rule *etree.Element) string {
	word := " and "
	if strings.EqualFold(attr(rule, "boolean-op"), "or") {
		word = " or "
	}
	var parts []string
	for _, e := range rule.ChildElements() {
		switch e.Tag {
		case "expression":
			parts = append(parts, expressionText(e))
		case "date_expression":
			parts = append(parts, dateText(e))
		case "rule":
			parts = append(parts, "("+ruleText(e)+")")
		}
	}
	return strings.Join(parts, word)
}

var comparisons = map[string]string{
	"eq": " is ", "ne": " is not ", "lt": " is less than ", "gt": " is more than ", "lte": " is at most ",
	"gte": " is at least ", "defined": " is set", "not_defined": " is not set",
}

func expressionText(e *etree.Element) string {
	name := strings.Replace(attr(e, "attribute"), "#uname", "the node", 1)
	return name + comparisons[attr(e, "operation")] + attr(e, "value")
}

func dateText(e *etree.Element) string {
	start, end := attr(e, "start"), attr(e, "end")
	switch {
	case start != "" && end != "":
		return "it is between " + start + " and " + end
	case end != "":
		return "it is before " + end
	case start != "":
		return "it is after " + start
	}
	return "the calendar says so"
}
