package crm

import "slices"

// These keep a clone off a node whose data `pgsqlms adopt` has given up.
const (
	rebuildBan banKind = "pgsqlms-rebuild-" // the repair process there replaces the data
	keptBan    banKind = "pgsqlms-kept-"    // only a person does; it outranks rebuildBan
)

// HasOldData reports whether a node has either ban.
func (c CIB) HasOldData(clone, node string) bool {
	return c.hasBan(rebuildBan, clone, node) || c.hasBan(keptBan, clone, node)
}

// HasOldData reports whether a node has either ban, of any clone.
func (s State) HasOldData(node string) bool {
	return slices.ContainsFunc(s.Bans, func(b Ban) bool {
		return b.Node == node && (rebuildBan.matches(b.ID) || keptBan.matches(b.ID))
	})
}

// KeepsOldData reports whether only a person may replace a node's data.
func (c CIB) KeepsOldData(clone, node string) bool { return c.hasBan(keptBan, clone, node) }

// AwaitsRebuild reports whether a node's data is to be replaced automatically.
func (c CIB) AwaitsRebuild(clone, node string) bool {
	return c.hasBan(rebuildBan, clone, node) && !c.hasBan(keptBan, clone, node)
}

func (c CIB) hasBan(kind banKind, clone, node string) bool {
	return slices.ContainsFunc(c.Locations, func(l Location) bool { return l.ID == kind.id(clone, node) })
}

// IsJoinBan reports whether id is that of a ban which `pgsqlms join` removes.
func IsJoinBan(id string) bool {
	return joinBan.matches(id) || rebuildBan.matches(id) || keptBan.matches(id)
}

// BanOldData returns the changes that keep a clone off a node until it joins again: automatically if rebuild is set. A
// ban of the other kind goes last, so that the node is never without one.
func (c CIB) BanOldData(clone, node string, rebuild bool) (changes []Change) {
	wanted, other := keptBan, rebuildBan
	if rebuild {
		wanted, other = other, wanted
	}
	if !c.hasBan(wanted, clone, node) {
		changes = append(changes, changeOf(wanted.location(clone, node), "--create", "--scope", "constraints"))
	}
	if c.hasBan(other, clone, node) {
		changes = append(changes, other.removal(clone, node))
	}
	return changes
}

// LiftJoinBans returns the changes that remove the bans of HasJoinBan.
func (c CIB) LiftJoinBans(clone, node string) (changes []Change) {
	for _, kind := range []banKind{rebuildBan, keptBan, joinBan} {
		if c.hasBan(kind, clone, node) {
			changes = append(changes, kind.removal(clone, node))
		}
	}
	return changes
}

func (k banKind) removal(clone, node string) Change {
	return changeOf(k.location(clone, node), "--delete", "--scope", "constraints")
}

// AwaitsRepair reports whether a node has a ban that its repair process is to lift.
func (c CIB) AwaitsRepair(clone, node string) bool {
	return c.HasRejoin(clone, node) || c.AwaitsRebuild(clone, node)
}
