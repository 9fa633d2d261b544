// Package repair decides whether a diverged or lost standby may be repaired automatically.
// It does no I/O: package rejoin collects the facts and does the work.
package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/rolechanges"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// UnseenWait is how long a repair waits for nodes that may yet be found diverged, as after a power loss: the time for a
// server to boot. It is bounded because commits may hang until this node streams again.
const UnseenWait = 5 * time.Minute

// Situation is the input of Judge.
type Situation struct {
	assess.Facts
	Journal []journal.Entry // this node's journal, which lists the earlier repairs
	Elapsed time.Duration   // since the repair process started

	HasMoreRoom bool // disk space was freed since the last repair
}

// Verdict is the result of Judge. If neither Repair nor Final is set, the caller waits and asks again.
type Verdict struct {
	Repair bool   // repair the data now
	Final  bool   // the repair process has nothing more to do
	Reason string // why not yet; with Final, why not at all, or empty if no repair is needed
}

// Judge decides whether a node's data may be repaired automatically now. mode is the value of the parameter repair.
func Judge(mode string, f Situation, now time.Time) Verdict {
	plan, halfChanged := assess.Of(f.Facts, Options(f.Facts)), leftHalfChanged(f)
	interrupted, commits := wasInterrupted(f.Journal) || halfChanged, cmp.Or(judgeCommits(f, plan),
		judgeAsynchronous(mode, f, plan))
	byAttempts := judgeAttempts(f, plan.Way, survey.Parameters(f.Resource).RepairAttempts, now)
	switch {
	case mode == metadata.RepairOff, plan.Nothing, followsWithDelay(f), isPrimary(f):
		return Verdict{Final: true}
	case f.DataDirState.Unfinished && !interrupted:
		return Verdict{Reason: "a person's pgsqlms rejoin works here, or was interrupted"}
	case keepsFailingBack(f):
		return Verdict{
			Final: true, Reason: "it has failed as the primary three times in a row, and Pacemaker has moved the " +
				"role back to it each time",
		}
	case plan.Refused:
		return Verdict{Reason: refusal(plan)}
	case plan.OnlyRelease && !interrupted:
		return Verdict{Reason: "the constraint of a person's pgsqlms rejoin is there"}
	case !isJustified(plan, interrupted, halfChanged):
		return Verdict{Final: true, Reason: plan.Problem}
	case commits.Reason != "":
		return commits
	case !allows(mode, plan, halfChanged || leftInconsistent(f)):
		return Verdict{
			Final:  !plan.Curable,
			Reason: "pg_rewind cannot help (" + plan.WhyClone + "), and repair=" + mode + " allows nothing else",
		}
	case byAttempts.Reason != "":
		return byAttempts
	}
	if other := RejoinElsewhere(f.CIB.Locations, f.State, f.Node); other != "" {
		return Verdict{Reason: "a rejoin of " + other + " is under way, or was interrupted"}
	}
	return Verdict{Repair: true}
}

func isPrimary(f Situation) bool { return f.Source != "" && f.Source == f.Node }

// keepsFailingBack reports whether a start of this node would take the role from a healthy primary, only to fail again.
func keepsFailingBack(f Situation) bool {
	sources := rolechanges.Sources{CIB: f.CIB, Resource: f.Resource}
	return f.Source != "" && f.Stopped() && !f.DataDirState.Unfinished && sources.KeepsFailingBack(f.Node)
}

// Options returns the options of an automatic repair, by the resource's parameters.
func Options(f assess.Facts) assess.Options {
	return assess.Options{InPlace: survey.Parameters(f.Resource).RepairInPlace, Automatic: true}
}

// leftHalfChanged reports whether the last repair has begun to change the data in place, and has failed or was
// interrupted.
func leftHalfChanged(f Situation) bool { return f.DataDirState.Changed && isUnfinished(f.Journal) }

// leftInconsistent reports whether the last repair has made new data that have not become consistent.
func leftInconsistent(f Situation) bool { return f.IsUnfinishedCopy() && isUnfinished(f.Journal) }

// isUnfinished reports whether there was a repair, and the standby has not streamed at the end of the last one.
func isUnfinished(entries []journal.Entry) bool {
	all := journal.Repairs(entries)
	return len(all) > 0 && !all[len(all)-1].Repair.Streams
}

// isJustified reports whether the data are proved to be diverged or lost, or only the remains of an interrupted repair
// would be removed.
func isJustified(p assess.Assessment, interrupted, halfChanged bool) bool {
	return p.Proved || halfChanged || interrupted && p.Way == assess.BySweep
}

// allows reports whether a value of the parameter repair allows a way. Only a new copy can finish data that a repair
// has left unusable.
func allows(mode string, p assess.Assessment, leftUnusable bool) bool {
	return !OnlyRewinds(mode, p.Rejoin) || p.Way != assess.ByClone || leftUnusable
}

// OnlyRewinds reports whether a value of the parameter repair rules out a re-clone. By default, only data that have not
// diverged are replaced, because they hold nothing unique.
func OnlyRewinds(mode string, r assess.Rejoin) bool {
	return mode == metadata.RepairRewind || mode == metadata.RepairAuto && r.LostBytes != nil
}

// judgeAsynchronous leaves a node to a person if it has asynchronous commits that the primary lacks, unless the
// parameter repair is set. It returns the zero Verdict if it has no objection.
func judgeAsynchronous(mode string, f Situation, plan assess.Assessment) Verdict {
	if mode != metadata.RepairAuto || plan.LostBytes == nil || !plan.Unproved || f.IsSynchronous() {
		return Verdict{}
	}
	switch found, err := f.HasCommit.Get(); {
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, survey.ErrHangs):
		return Verdict{Reason: "its diverged WAL was not searched for commits in time"}
	case err != nil:
		return Verdict{Final: true, Reason: "its diverged WAL may hold commits: " + console.FirstLine(err)}
	case found:
		return Verdict{Final: true, Reason: "it holds asynchronous commits that the primary lacks; " +
			diagnosis.SaveFirst(f.Node)}
	}
	return Verdict{}
}

// judgeCommits refuses to repair data that may hold acknowledged commits: finally if a risk is found, and for now if
// that is not known yet. It returns the zero Verdict if it has no objection.
//
// An election's proof decides whether a diverged node may have such commits. The count of diverged nodes decides only
// where the record has no proof. These are the limits of a proof:
//   - A node that was lost just after its promotion may have left the lineage before the next switch point, like a node
//     that was promoted by hand. So the record names such promotions (election.GivenUp). If a node that is named there
//     was in fact promoted by hand, the repair cannot tell.
//   - No proof counts from before the end of a timeline that the lineage has abandoned, as after a forced promotion,
//     because the node may be on that timeline. It does count if votes have proved every promotion since.
//   - An election that abandons the timeline of a forced promotion proves nothing of the commits which the forced
//     promotion gave up.
func judgeCommits(f Situation, plan assess.Assessment) Verdict {
	switch {
	case plan.Risk != "" && f.Alone == journal.AloneUnknown:
		return Verdict{Reason: diagnosis.RiskText(plan.Risk)}
	case plan.Risk != "":
		return Verdict{Final: true, Reason: diagnosis.RiskText(plan.Risk)}
	case f.DivergedErr != nil:
		return Verdict{Reason: "it is not known which other nodes have diverged: " + console.FirstLine(f.DivergedErr)}
	case len(plan.Unseen) > 0 && f.Elapsed < UnseenWait:
		return Verdict{Reason: fmt.Sprintf(
			"no standby streams on %s: if the data there have diverged, too, this node may hold acknowledged commits",
			strings.Join(plan.Unseen, ", "))}
	}
	return Verdict{}
}

// wasInterrupted reports whether the last repair did not end, as after a power loss.
func wasInterrupted(entries []journal.Entry) bool {
	all := journal.Repairs(entries)
	return len(all) > 0 && !all[len(all)-1].Repair.Ended
}

// refusal returns the first reason for which a rejoin is refused.
func refusal(p assess.Assessment) string {
	n := slices.IndexFunc(p.Checks, func(f diagnosis.Finding) bool { return f.Level == diagnosis.LevelError })
	if n < 0 {
		return "pgsqlms rejoin refuses"
	}
	return p.Checks[n].Sentence() + ", expected " + p.Checks[n].Expected
}

// LastFailure returns why the last attempt failed; empty if there was none, or it did not fail.
func LastFailure(entries []journal.Entry) string {
	all := journal.Repairs(entries)
	if len(all) == 0 {
		return ""
	}
	return all[len(all)-1].Text
}

// LastRunFailed reports whether the last rejoin of the repair process has failed, even if it did not count as an
// attempt.
func LastRunFailed(entries []journal.Entry) bool {
	for _, e := range slices.Backward(entries) {
		if e.Action == journal.RepairAction {
			return e.Text != ""
		}
	}
	return false
}

// CanPutBack reports whether the last repair has left half-changed data, and a complete copy from before.
func CanPutBack(f Situation) bool {
	return leftHalfChanged(f) && !f.DataDirState.Filled && f.DataDirState.SafetyCopy != ""
}

// CanClearUp reports whether only the work directory of the last repair keeps whole data from being started, while
// there is no primary. The election may wait for this node.
func CanClearUp(f Situation) bool {
	d := f.DataDirState
	return f.Source == "" && f.Stopped() && d.Unfinished && (d.Filled || !d.Changed) && isUnfinished(f.Journal)
}

// RejoinElsewhere returns another node whose data are being rebuilt; empty for none. A node that has left the cluster
// does not count: nothing runs there, and it may never come back to remove its constraint.
func RejoinElsewhere(constraints []crm.Location, state crm.State, self string) string {
	for _, l := range constraints {
		if node, _ := state.Node(l.Node); crm.IsRejoin(l.ID) && l.Node != self && node.Online {
			return l.Node
		}
	}
	return ""
}

// Superfluous returns those of the existing old data directories that exceed keep. The latest always stays. Of the
// others, those that had not diverged go first, because the primary has all that is in them. Directories that pgsqlms
// rejoin kept for a person, and any that the journal does not name, are never returned. Nor is one whose fork the
// primary's history lacks, as after a forced promotion: it may hold the last copy of acknowledged commits.
func Superfluous(existing []string, entries []journal.Entry, keep int, history wal.History) (paths []string) {
	var ours []journal.Entry
	for _, e := range journal.Repairs(entries) {
		if slices.Contains(existing, e.Repair.Kept) && (e.Diverged == nil || history.Contains(e.Diverged.Left)) {
			ours = append(ours, e)
		}
	}
	if len(ours) <= keep {
		return nil
	}
	earlier := ours[:len(ours)-1]
	slices.SortStableFunc(earlier, func(a, b journal.Entry) int {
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
