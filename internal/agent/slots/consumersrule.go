package slots

import (
	"slices"
	"strings"

	"pgsqlms/internal/election"
)

// standby is another node with PostgreSQL, or an outsider that streams by a physical slot.
type standby struct {
	name, slot   string
	outsider     bool
	candidate    bool // it may become the primary
	follows      bool // it streams from this primary by a valid slot, has caught up, and has not stalled
	away         bool // Pacemaker has stopped its instance, or its node is down
	notStreaming bool // its status says that it does not stream
}

// awaited returns the slots for which a primary's consumers wait, given the rule by which its commits wait. PostgreSQL
// waits for all of them, so a standby that does not follow is listed only if safety needs it. stuck reports that this
// may be the case: only then does it matter which standbys are away, or show that they do not stream.
//
// Every candidate that follows is listed, because a standby copies a slot only while it is not behind the slot's
// consumer.
func awaited(rule election.Rule, all []standby) (slots []string, stuck bool) {
	var listed []standby
	add := func(enough func() bool, fits func(standby) bool) {
		for _, s := range all {
			if !enough() && fits(s) && !slices.Contains(listed, s) {
				listed = append(listed, s)
			}
		}
	}
	never := func() bool { return false }
	add(never, func(s standby) bool { return s.candidate && s.follows })

	if rule.Need == 0 { // any candidate that runs may be promoted, and the one with the most WAL is
		if stuck = len(listed) == 0; stuck {
			add(never, func(s standby) bool { return s.candidate && !s.away && !s.notStreaming })
		}
		return slotsOf(listed), stuck
	}
	confirms := func(s standby) bool { return rule.WaitsFor(s.name) }
	enough := func() bool { return countStandbys(listed, confirms) >= rule.Need }
	add(enough, func(s standby) bool { return confirms(s) && s.follows })
	stuck = !enough()
	add(enough, func(s standby) bool { return confirms(s) && !s.away })
	add(enough, confirms)
	// the rule needs an outsider whose slot is not known: all nodes are as safe
	add(enough, func(s standby) bool { return !s.outsider })
	return slotsOf(listed), stuck
}

func countStandbys(all []standby, such func(standby) bool) (n int) {
	for _, s := range all {
		if such(s) {
			n++
		}
	}
	return n
}

func slotsOf(listed []standby) (slots []string) {
	for _, s := range listed {
		slots = append(slots, s.slot)
	}
	return slots
}

// settingOf returns the value of the setting that lists these slots.
func settingOf(slots []string) string {
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(slots))), ", ")
}
