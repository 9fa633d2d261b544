package crm

import (
	"context"
	"fmt"
	"slices"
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

// CrashedID returns the id of the constraint that keeps a crashed primary down while a standby takes over.
func CrashedID(clone, node string) string { return crashedPrefix + clone + "-on-" + node }

const crashedPrefix = "pgsqlms-crashed-"

// IsCrashed reports whether id is a CrashedID, or the id of its rule, by which crm_mon names the ban.
func IsCrashed(id string) bool { return strings.HasPrefix(id, crashedPrefix) }

// KeepCrashedDown creates the constraint named by CrashedID, which expires at until. Pacemaker acts on it at once.
func (c *Cluster) KeepCrashedDown(ctx context.Context, clone, node string, until time.Time) error {
	return c.banUntil(ctx, CrashedID(clone, node), clone, node, "", until)
}

// LetCrashedStart removes the constraint of KeepCrashedDown. A missing one is not an error.
func (c *Cluster) LetCrashedStart(ctx context.Context, clone, node string) error {
	return c.unban(ctx, CrashedID(clone, node))
}

// HaltID returns the id of the constraint that stops an instance for a restart. It is not one of crm_resource's ids, so
// `crm_resource --clear` does not lift it halfway.
func HaltID(clone, node string) string { return restartPrefix + clone + "-on-" + node }

const restartPrefix = "pgsqlms-restart-"

// IsHalt reports whether id is a HaltID.
func IsHalt(id string) bool { return strings.HasPrefix(id, restartPrefix) }

// Halt makes Pacemaker stop a clone's instance on a node. The instance is started again when the ban is lifted, or when it
// expires at until, by the DC's clock.
func (c *Cluster) Halt(ctx context.Context, clone, node string, until time.Time) error {
	return c.banUntil(ctx, HaltID(clone, node), clone, node, "", until)
}

// GoOn removes the constraint named by HaltID. A missing one is not an error.
func (c *Cluster) GoOn(ctx context.Context, clone, node string) error {
	return c.unban(ctx, HaltID(clone, node))
}

// StepBackID returns the id of the constraint that keeps a clone's promoted role off a node whose attrd does not answer.
// Promotion scores are useless then, because they go through attrd.
func StepBackID(clone, node string) string { return "pgsqlms-unheard-" + clone + "-on-" + node }

// StepBack creates the constraint named by StepBackID, which expires at until. It returns once the CIB has the constraint.
func (c *Cluster) StepBack(ctx context.Context, clone, node string, until time.Time) error {
	return c.banUntil(ctx, StepBackID(clone, node), clone, node, RolePromoted, until)
}

// StepForward removes the constraint named by StepBackID. A missing one is not an error.
func (c *Cluster) StepForward(ctx context.Context, clone, node string) error {
	return c.unban(ctx, StepBackID(clone, node))
}

// RejoinID returns the id of the constraint that keeps a clone off a node while its data there are rebuilt. It is not one
// of crm_resource's ids, so `crm_resource --clear` does not lift it halfway.
func RejoinID(clone, node string) string { return rejoinPrefix + clone + "-on-" + node }

const rejoinPrefix = "pgsqlms-rejoin-"

// IsRejoin reports whether id is a RejoinID.
func IsRejoin(id string) bool { return strings.HasPrefix(id, rejoinPrefix) }

// HasRejoin reports whether the CIB has the constraint named by RejoinID.
func (c CIB) HasRejoin(clone, node string) bool {
	return slices.ContainsFunc(c.Locations, func(l Location) bool { return l.ID == RejoinID(clone, node) })
}

// Keep makes Pacemaker stop a clone on a node and keep it stopped there. It creates the constraint named by RejoinID,
// which does not expire, and does not wait for the stop.
func (c *Cluster) Keep(ctx context.Context, clone, node string) error {
	doc := etree.NewDocument()
	e := doc.CreateElement("rsc_location")
	for _, kv := range [][2]string{{"id", RejoinID(clone, node)}, {"rsc", clone}, {"node", node}, {"score", "-INFINITY"}} {
		e.CreateAttr(kv[0], kv[1])
	}
	text, err := doc.WriteToString()
	if err != nil {
		return err
	}
	_, err = c.run(ctx, "cibadmin", "--create", "--scope", "constraints", "--xml-text", text)
	return err
}

// Release removes the constraint named by RejoinID. A missing one is not an error.
func (c *Cluster) Release(ctx context.Context, clone, node string) error {
	for _, name := range []string{clone, node} {
		if strings.ContainsAny(name, `'"`) { // XPath has no escape for them
			return fmt.Errorf("the name %q has a quotation mark in it", name)
		}
	}
	_, err := c.run(ctx, "cibadmin", "--delete", "--xpath", fmt.Sprintf("//constraints/rsc_location[@id='%s']", RejoinID(clone, node)))
	if isAbsent(err) {
		return nil
	}
	return err
}
