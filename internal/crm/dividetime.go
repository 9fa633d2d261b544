package crm

import (
	"slices"
	"time"
)

// Activity is a period during which something was in progress.
type Activity struct {
	Part     string // the category that it counts for
	From, To time.Time
}

// DivideTime divides the time between from and to among categories. Each moment goes to the first category in
// precedence that was active then, or to the one that idle returns if none was. The parts add up to the whole. The
// result is empty unless to is after from.
func DivideTime(
	all []Activity, precedence []string, from, to time.Time, idle func(at time.Time) string,
) map[string]time.Duration {
	spent := map[string]time.Duration{}
	if !to.After(from) {
		return spent
	}
	cuts := []time.Time{from, to}
	for _, a := range all {
		for _, t := range []time.Time{a.From, a.To} {
			if t.After(from) && t.Before(to) {
				cuts = append(cuts, t)
			}
		}
	}
	slices.SortFunc(cuts, time.Time.Compare)
	for i := 1; i < len(cuts); i++ {
		if length := cuts[i].Sub(cuts[i-1]); length > 0 {
			spent[partAt(all, precedence, cuts[i-1], idle)] += length
		}
	}
	return spent
}

func partAt(all []Activity, precedence []string, t time.Time, idle func(time.Time) string) string {
	for _, part := range precedence {
		if slices.ContainsFunc(all, func(a Activity) bool {
			return a.Part == part && !t.Before(a.From) && t.Before(a.To)
		}) {
			return part
		}
	}
	return idle(t)
}
