package topology

import (
	"slices"
	"strings"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/text/spelling"
)

// Settable returns the attributes that are the administrator's.
func Settable() []Attribute { return []Attribute{Priority, NoSync, NoLoadBalance, Upstream} }

// Unknown is a permanent node attribute that is named like one of the resource's, and has no effect.
type Unknown struct {
	Name   string
	Likely string // the attribute that was probably meant; empty if none is close
}

// UnknownAttributes returns such attributes of a node. It leaves out those of other resources, and those that the
// configuration refers to.
func UnknownAttributes(cib crm.CIB, r crm.Resource, node string) (found []Unknown) {
	known := []string{
		Delay.Of(r.Name), KnownFlaws.Of(r.Name), Inventory.Of(r.Name), Addresses.Of(r.Name),
		crm.StatusAttribute(r.Name),
	}
	var endings []string
	for _, a := range Settable() {
		known, endings = append(known, a.Of(r.Name)), append(endings, string(a))
	}
	for _, name := range cib.PermanentAttributes(node) {
		ending, ours := endingOf(name, r)
		if !ours || slices.Contains(known, name) || isOfAnother(cib, r, name) || cib.UsesAttribute(name) {
			continue
		}
		one := Unknown{Name: name}
		if likely := spelling.Closest(ending, endings); likely != "" {
			one.Likely = Attribute(likely).Of(r.Name)
		}
		found = append(found, one)
	}
	return found
}

// endingOf returns what follows the name of the resource or its clone, in any letter case and with underscores for
// hyphens.
func endingOf(name string, r crm.Resource) (ending string, found bool) {
	plain := func(s string) string { return strings.ReplaceAll(strings.ToLower(s), "_", "-") }
	if ending, found = strings.CutPrefix(plain(name), plain(r.Clone)+"-"); found && r.Clone != "" {
		return ending, true
	}
	return strings.CutPrefix(plain(name), plain(r.Name)+"-")
}

// isOfAnother reports whether an attribute begins with the name of another resource, as db-2-priority does beside db.
func isOfAnother(cib crm.CIB, r crm.Resource, name string) bool {
	return slices.ContainsFunc(cib.Resources, func(other crm.Resource) bool {
		return other.Name != r.Name && len(other.Name) >= len(r.Name) && strings.HasPrefix(name, other.Name+"-")
	})
}
