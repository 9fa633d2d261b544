package crm

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/beevik/etree"
)

// banUntil creates a constraint that keeps a clone, or only its promoted role, off a node. The constraint expires at
// until, by the DC's clock. It returns once the CIB has the constraint.
func (c *Cluster) banUntil(ctx context.Context, id, clone, node string, role Role, until time.Time) error {
	doc := etree.NewDocument()
	add := func(to *etree.Element, tag string, attributes ...string) *etree.Element {
		e := to.CreateElement(tag)
		for n := 0; n < len(attributes); n += 2 {
			e.CreateAttr(attributes[n], attributes[n+1])
		}
		return e
	}
	location := add(&doc.Element, "rsc_location", "id", id, "rsc", clone)
	rule := add(location, "rule", "id", id+"-rule", "score", "-INFINITY", "boolean-op", "and")
	if role == RolePromoted {
		name := "Master" // deprecated, and the only one that Pacemaker 2.0 knows
		if c.features.atLeast(promotedSince) {
			name = string(RolePromoted)
		}
		rule.CreateAttr("role", name)
	}
	add(rule, "expression", "id", id+"-node", "attribute", "#uname", "operation", "eq", "value", node)
	add(rule, "date_expression", "id", id+"-end", "operation", "lt", "end", until.UTC().Format("2006-01-02 15:04:05Z"))
	text, err := doc.WriteToString()
	if err != nil {
		return err
	}
	_, err = c.run(ctx, "cibadmin", "--modify", "--allow-create", "--scope", "constraints", "--xml-text", text)
	return err
}

// unban removes a location constraint. A missing one is not an error.
func (c *Cluster) unban(ctx context.Context, id string) error {
	if strings.ContainsAny(id, `'"`) { // XPath has no escape for them
		return fmt.Errorf("the name %q has a quotation mark in it", id)
	}
	_, err := c.run(ctx, "cibadmin", "--delete", "--xpath", fmt.Sprintf("//constraints/rsc_location[@id='%s']", id))
	if isAbsent(err) {
		return nil
	}
	return err
}
