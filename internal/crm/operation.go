package crm

import (
	"maps"
	"strings"

	"github.com/beevik/etree"

	"pgsqlms/internal/ocf"
)

// operations returns the operations of a primitive, plus those of its template that it does not override with one of
// the same name and role.
func (r reader) operations(e, template *etree.Element) (ops []*etree.Element) {
	own := map[string]bool{}
	for _, op := range r.listed(e) {
		own[overrideKey(op)] = true
		ops = append(ops, op)
	}
	for _, op := range r.listed(template) {
		if !own[overrideKey(op)] {
			ops = append(ops, op)
		}
	}
	return ops
}

// listed returns the operations below an element, following an id-ref of the list.
func (r reader) listed(e *etree.Element) []*etree.Element {
	if e == nil {
		return nil
	}
	list := e.SelectElement("operations")
	if list != nil {
		list = resolveRef(r.root, list)
	}
	if list == nil {
		return nil
	}
	return list.SelectElements("op")
}

// overrideKey returns the key by which an operation overrides one of a template: its name, and its role as it is
// spelled.
func overrideKey(op *etree.Element) string {
	role := attr(op, "role")
	if r := roleOf(role); r == RoleStarted || r == RoleUnpromoted {
		role = ""
	}
	return attr(op, "name") + "-" + role
}

// operation reads one operation. Its XML attributes take precedence, then its own attribute sets, then op_defaults.
func (r reader) operation(op, e, template *etree.Element) Op {
	r.at.node, r.at.agent, r.at.operation = nil, agentOf(e, template), attr(op, "name")
	r.at.interval, _ = Interval(attr(op, "interval"))
	own := values{}
	for _, a := range op.Attr {
		if a.Key != "id" && a.Key != "name" {
			own[a.Key] = a.Value
		}
	}
	r.add(own, "meta_attributes", op)
	all := maps.Clone(own)
	r.add(all, "meta_attributes", r.root.FindElement("./configuration/op_defaults"))
	r.add(own, "instance_attributes", op)
	return Op{
		Name: attr(op, "name"), Interval: attr(op, "interval"), Role: roleOf(attr(op, "role")),
		Timeout: all["timeout"], OnFail: all["on-fail"], Enabled: all["enabled"], Own: own,
	}
}

// Monitors reports whether o is an enabled, recurring monitor for a running instance in the given role.
func (o Op) Monitors(role Role) bool {
	every, _ := Interval(o.Interval)
	sameRole := o.Role == role || o.Role == "" && role != RolePromoted
	return o.Name == "monitor" && every > 0 && !ocf.IsFalse(o.Enabled) && sameRole
}

// UnusualOnFail returns the on-fail of a role's recurring monitors, or "" if that is the default. The crash watcher
// leaves a death to such a monitor, because all its own recoveries amount to a restart. That includes a report, to
// which Pacemaker does not apply a monitor's on-fail.
//
// The value comes from the CIB. A monitor's environment may be out of date: Pacemaker keeps a monitor running when
// on-fail changes.
func UnusualOnFail(ops []Op, role Role) string {
	for _, op := range ops {
		if op.Monitors(role) && op.OnFail != "" && !strings.EqualFold(op.OnFail, "restart") {
			return op.OnFail
		}
	}
	return ""
}
