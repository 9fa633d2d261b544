package settings

import (
	"maps"
	"slices"
	"strings"

	"pgsqlms/internal/pg/query"
)

// Snapshots are the configurations of several nodes, by node.
type Snapshots map[string]Snapshot

// byNeed are the settings that the agent may fill in on one node, and not on another.
var byNeed = []string{query.KeepSizeSetting, query.SlotSyncSetting, query.FeedbackSetting}

// Differing returns the sorted names of the settings that should be the same on all nodes, and are known not to be. It
// goes by the values after a pending restart. A value that differs only by the node's own name counts as the same.
func (all Snapshots) Differing() (names []string) {
	for _, s := range all {
		names = slices.AppendSeq(names, maps.Keys(s.Settings))
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		followsNode := slices.Contains(byNeed, name) && all.Have(query.MarkPrefix+name)
		return !isCompared(name) || followsNode || !all.differIn(name)
	})
}

// Have reports whether any node has a setting of that name.
func (all Snapshots) Have(name string) bool {
	for _, s := range all {
		if _, found := s.Settings[name]; found {
			return true
		}
	}
	return false
}

func (all Snapshots) differIn(name string) bool {
	for one := range all {
		for other := range all {
			if one != other && all.lacks(other, one, name) {
				return true
			}
		}
	}
	return false
}

// lacks reports whether node is known not to have the value that base has.
func (all Snapshots) lacks(node, base, name string) bool {
	wanted, set := all[base].Settings[name]
	has, found := all[node].Settings[name]
	switch {
	case !set:
		return false
	case !found: // its library is not loaded there
		return !wanted.Default && all[node].FilesErr == nil
	case wanted.Unknown && wanted.Pending: // all that is known is that the value changes
		return !has.Pending && has.Running == wanted.Running
	case wanted.Unknown || has.Unknown:
		return false
	}
	return !has.Is(wanted.Value) && !wanted.Is(has.Value) &&
		strings.ReplaceAll(wanted.Value, base, node) != has.Value &&
		strings.ReplaceAll(has.Value, node, base) != wanted.Value
}
