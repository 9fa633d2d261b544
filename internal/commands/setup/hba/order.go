package hba

import (
	"fmt"
	"net/netip"
	"slices"

	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/text/console"
)

// The first rule that matches a connection decides it. So a rule in a block does nothing below a line that shuts the
// same clients out.

// RulesIn returns the rules of pg_hba.conf that apply to a client with libpq's defaults, which uses TLS if the setting
// ssl is on.
func (h Editor) RulesIn(files conftext.Files) ([]conftext.Entry, error) {
	loaded, err := conftext.Load(files, conftext.Roots{HBA: h.Layout.HBAFile, Major: h.Layout.Major})
	types := []string{"host", "hostnogssenc", map[bool]string{true: "hostssl", false: "hostnossl"}[h.SSL == "on"]}
	return slices.DeleteFunc(loaded.Rules, func(e conftext.Entry) bool { return !slices.Contains(types, e.Type) }), err
}

// CheckRuleOrder names the lines that keep nodes or clients from their rules. In a first run, it refuses --clients that
// admit nobody.
func (h Editor) CheckRuleOrder(files conftext.Files, first bool) {
	if h.Refused() {
		return
	}
	rules, err := h.RulesIn(files)
	if err != nil {
		h.Checks.Fail(checkAccess, "", console.FirstLine(err), "every file that "+h.Layout.HBAFile+" names",
			"provide that file, or remove the line")
		return
	}
	for _, node := range h.Others {
		own := slices.DeleteFunc(slices.Clone(rules), func(e conftext.Entry) bool {
			return !blocks.IsForNodes(e.Rule) || !h.nodes().Matches(e.Rule, node)
		})
		if slices.ContainsFunc(own, conftext.Entry.Allows) && own[0].Rejects() {
			h.Checks.Warn(checkAccess, "",
				fmt.Sprintf("the line %q in %s comes before the rule for %s", own[0].Brief(), own[0].File, node),
				"that every node can replicate", "move that line below the block \""+string(conftext.Cluster)+
					"\", and reload PostgreSQL")
		}
	}
	text, _ := files.Read(h.Layout.HBAFile)
	block, _ := blocks.SplitRules(conftext.Clients, text) // the edit of that block reports its errors
	for _, r := range block.Inside {
		n := slices.IndexFunc(rules, func(e conftext.Entry) bool { return e.Brief() == r.Brief() })
		if clients, known := r.Network(); known && r.Allows() && n >= 0 {
			h.checkLinesAbove(blocks.Without(rules[:n], blocks.BriefsOf(block.Inside)), clients, first)
		}
	}
}

// checkLinesAbove looks at the lines above the rule for a network of clients.
func (h Editor) checkLinesAbove(above []conftext.Entry, clients netip.Prefix, first bool) {
	for _, e := range above {
		some, all := h.covers(e.Rule, clients)
		all = all && blocks.IsForAll(e.Rule)
		line := fmt.Sprintf("the line %q in %s", e.Brief(), e.File)
		switch {
		case !some || !hindersClients(e.Rule):
		case all && e.Rejects() && e.Type != "hostssl": // after a rejection with TLS, libpq tries without
			report := h.Checks.Warn
			if first {
				report = h.Checks.Fail
			}
			report(checkAccess, "", line+" shuts out the clients in "+clients.String(), "no such line above their rule",
				"delete that line, since PostgreSQL rejects what no rule admits; or write their rule above it, and "+
					"leave out --clients")
		default:
			h.Checks.Warn(checkAccess, "",
				line+" comes before the rule for "+clients.String()+", and decides for the clients that it matches",
				"that they can log in with a password", "if they should, move that line below the block \""+
					string(conftext.Clients)+"\", and reload PostgreSQL")
		}
		if all {
			return
		}
	}
}

// hindersClients reports whether a rule rejects clients on other machines, or demands more than a password of all its
// clients.
func hindersClients(r conftext.Rule) bool {
	return !blocks.IsLoopback(r) && r.Databases != "replication" && r.Users != query.ReplicationRole &&
		(r.Rejects() || blocks.IsForAll(r) && !takesPassword(r))
}

// takesPassword reports whether a rule admits a role that has only its password, without having it sent in clear text.
func takesPassword(r conftext.Rule) bool {
	return slices.Contains([]string{SCRAM, "md5", "trust"}, r.Method) && len(r.Options) == 0
}

// covers reports whether a rule's address may match some of a network, and whether it matches all of it.
func (h Editor) covers(r conftext.Rule, clients netip.Prefix) (some, all bool) {
	ranges, known := h.nodes().RangesOf(r)
	if !known {
		return true, r.Address == "all"
	}
	return slices.ContainsFunc(ranges, clients.Overlaps), slices.ContainsFunc(ranges, func(one netip.Prefix) bool {
		return blocks.IsWithin(clients, one)
	})
}

// Admits reports whether it is certain that the rules ask a role only for its password, from each of the addresses.
func (h Editor) Admits(rules []conftext.Entry, from []netip.Addr, database, role string) bool {
	return !slices.ContainsFunc(from, func(a netip.Addr) bool {
		for _, e := range rules {
			if some, all := h.covers(e.Rule, netip.PrefixFrom(a, a.BitLen())); some && e.MayName(role) &&
				e.MayOpen(database) {
				return !all || !takesPassword(e.Rule) || !slices.Contains([]string{"all", role}, e.Users) ||
					!slices.Contains([]string{"all", database}, e.Databases)
			}
		}
		return true
	})
}
