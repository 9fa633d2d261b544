package hba

import (
	"fmt"
	"net/netip"
	"slices"

	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/pg/conftext"
)

// warnOfFormerClients names the rules that still admit a network which --clients leaves out. If the block has lost its
// rules and no copy has them, any network may be a former one.
func (h Editor) warnOfFormerClients(on Occasion, named []netip.Prefix) {
	f, _ := blocks.SplitRules(conftext.Clients, on.Text) // the edit reports its errors
	f.TakeBack(conftext.Clients, on.Last)
	unknown := f.Exists && len(f.Inside) == 0
	admitsFormer := func(r conftext.Rule) bool {
		return unknown && isWithdrawn(r, named) || slices.ContainsFunc(f.Inside, func(old conftext.Rule) bool {
			former, _ := old.Network()
			some, _ := h.covers(r, former)
			return some && isWithdrawn(old, named)
		})
	}
	for _, r := range slices.Concat(f.Above, f.Below) {
		if r.Allows() && blocks.IsForAll(r) && !blocks.IsLoopback(r) && admitsFormer(r) {
			h.Checks.Warn(checkAccess, "",
				fmt.Sprintf("the line %q in %s stays, and admits clients that --clients leaves out", r.Brief(),
					h.Layout.HBAFile),
				"no such line", "if they should be locked out, delete that line, and reload PostgreSQL")
		}
	}
}
