package operator

import (
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/past"
	"pgsqlms/internal/survey"
	"pgsqlms/metadata"
)

// repairsWithin is the time in which the parameter repair_attempts counts them. Its description names it.
const repairsWithin = 24 * time.Hour

// repairVerdict is what a look at a node comes to.
type repairVerdict struct {
	do   bool   // the data are repaired now
	over bool   // this process has nothing more to do
	why  string // why not yet; or, at the end, why not at all
}

// judgeRepair says whether a node's data may be repaired without a person now.
func judgeRepair(allowed string, f foundToRepair, now time.Time) repairVerdict {
	interrupted := interruptedRepair(f.journal)
	tried, most := past.RepairsSince(f.journal, now.Add(-repairsWithin)), survey.Parameters(f.Resource).RepairAttempts
	switch {
	case allowed == metadata.RepairOff, f.plan.Nothing, f.Source != "" && f.Source == f.Node:
		return repairVerdict{over: true}
	case f.DataDirState.Unfinished && !interrupted:
		return repairVerdict{why: "a person's pgsqlms rejoin works here, or was interrupted"}
	case f.plan.Refused:
		return repairVerdict{why: refusal(f.plan)}
	case f.plan.OnlyRelease && !interrupted:
		return repairVerdict{why: "the constraint of a person's pgsqlms rejoin is there"}
	case !f.plan.Proved && (!interrupted || f.plan.Way != diagnosis.BySweep):
		return repairVerdict{over: true, why: f.plan.Ailment}
	case allowed == metadata.RepairRewind && f.plan.Way == diagnosis.ByClone:
		return repairVerdict{over: true, why: "pg_rewind cannot help (" + f.plan.WhyClone + "), and repair=rewind allows nothing else"}
	case tried >= most:
		return repairVerdict{over: true, why: fmt.Sprintf("%s=%d allows no further repair within 24 h%s", metadata.RepairAttempts, most, lastFailure(f.journal))}
	}
	if other := rejoinElsewhere(f.CIB, f.Node); other != "" {
		return repairVerdict{why: "a rejoin of " + other + " is under way, or was interrupted"}
	}
	return repairVerdict{do: true}
}

// interruptedRepair says whether the last repair has not come to its end, as after a loss of power.
func interruptedRepair(journal []past.Entry) bool {
	all := past.Repairs(journal)
	return len(all) > 0 && !all[len(all)-1].Repair.Ended
}

// refusal is the first reason for which a rejoin refuses.
func refusal(p rejoinPlan) string {
	n := slices.IndexFunc(p.Checks, func(f diagnosis.Finding) bool { return f.Level == diagnosis.LevelError })
	if n < 0 {
		return "pgsqlms rejoin refuses"
	}
	return p.Checks[n].Sentence() + ", expected " + p.Checks[n].Expected
}

// lastFailure is how the last attempt has ended; empty if it was none.
func lastFailure(journal []past.Entry) string {
	all := past.Repairs(journal)
	if len(all) == 0 || all[len(all)-1].Text == "" {
		return ""
	}
	return "; the last time: " + all[len(all)-1].Text
}

// rejoinElsewhere is a node other than this one whose data are made anew; empty for none.
func rejoinElsewhere(cib crm.CIB, node string) string {
	for _, l := range cib.Locations {
		if crm.IsRejoin(l.ID) && l.Node != node {
			return l.Node
		}
	}
	return ""
}

// superfluous are those of the old data that repairs have kept, but for the last ones. Among the earlier ones those go first that
// had not diverged: what is in them the primary has, too. What pgsqlms rejoin has kept for a person is none of them, nor
// anything that the journal does not name.
func superfluous(there []string, journal []past.Entry, keep int) (paths []string) {
	var ours []past.Entry
	for _, e := range past.Repairs(journal) {
		if slices.Contains(there, e.Repair.Kept) {
			ours = append(ours, e)
		}
	}
	if len(ours) <= keep {
		return nil
	}
	earlier := ours[:len(ours)-1]
	slices.SortStableFunc(earlier, func(a, b past.Entry) int {
		switch {
		case a.Diverged == nil && b.Diverged != nil:
			return -1
		case a.Diverged != nil && b.Diverged == nil:
			return 1
		}
		return 0
	})
	for _, e := range earlier[:len(ours)-keep] {
		paths = append(paths, e.Repair.Kept)
	}
	return paths
}
