package restart

import (
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// checkDelayed refuses to restart a delayed standby that commits need, and leaves out one that would not start again.
func (p *restartPlanner) checkDelayed() {
	p.plan.Instances = slices.DeleteFunc(p.plan.Instances, func(i instanceRestart) bool {
		if i.delay == 0 || i.Primary {
			return false
		}
		if i.WritesWait {
			p.plan.Checks.Fail("synchronous", i.Node, "commits wait for this delayed standby, which streams only "+
				console.Duration(i.delay)+" after a restart",
				"another standby that acknowledges commits", "take "+i.Node+" out of synchronous_standby_names")
		}
		smaller := p.unreplayedDecreases(i)
		if len(smaller) > 0 {
			p.plan.Checks.Warn(sizesCheck, i.Node, "it is left out: it starts with a smaller "+
				strings.Join(smaller, ", ")+" only when it has replayed the primary's change",
				"a primary that has run with the new value for longer than the delay of "+console.Duration(i.delay),
				"after that time: pgsqlms restart "+shell.Word(i.Node))
		}
		return len(smaller) > 0
	})
}

// replayMargin is how long after its delay a standby is sure to have replayed a change.
const replayMargin = time.Minute

// unreplayedDecreases returns the settings that get smaller on a delayed standby, unless it has replayed the record in
// which the primary noted its own smaller values at its start.
func (p *restartPlanner) unreplayedDecreases(i instanceRestart) []string {
	own, primary := p.ReportOf(i.Node), p.ReportOf(p.plan.From)
	if own == nil || primary == nil {
		return nil
	}
	next, _ := p.facts.NextSizes(i.Node)
	if len(query.SmallerSettings(next, primary.Sizes)) == 0 && p.Taken.Sub(primary.Started) > i.delay+replayMargin {
		return nil
	}
	return query.SmallerSettings(next, own.Sizes)
}
