package diagnosis

import (
	"slices"
	"strings"
)

// LossCheck is the name of the check that refuses a loss of data without consent.
const LossCheck = "data loss"

// LossBy names what is lost if any of the targets takes the primary's place; empty for nothing. What could not be found
// out counts as lost. The survey must have asked for the unlogged relations.
func (d *Diagnosis) LossBy(from string, targets ...string) string {
	return JoinLosses(UnloggedOf(d.Unlogged).Loss(), d.SlotLossBy(from, targets...))
}

// SlotLossBy is the part of LossBy that concerns logical slots.
func (d *Diagnosis) SlotLossBy(from string, targets ...string) string {
	if from != "" && d.ReportOf(from) == nil {
		return "any logical slots of " + from + ", whose PostgreSQL has not answered"
	}
	var names []string
	for _, target := range targets {
		for _, lost := range d.SlotsLostBy(from, target) {
			names = append(names, lost.Slot)
		}
	}
	switch names = slices.Compact(slices.Sorted(slices.Values(names))); len(names) {
	case 0:
		return ""
	case 1:
		return "the logical slot " + names[0]
	}
	return "the logical slots " + firstOf(names, len(names))
}

// JoinLosses makes one text of those that are not empty.
func JoinLosses(losses ...string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(losses), func(l string) bool { return l == "" }), ", and ")
}
