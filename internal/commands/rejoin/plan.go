package rejoin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/rejoin/repair"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// rejoinPlan says how this node would be repaired, and whether the checks allow it.
type rejoinPlan struct {
	Node    string             `json:"node"`
	Primary string             `json:"primary,omitempty"`
	Checks  diagnosis.Findings `json:"checks"`
	Refused bool               `json:"refused"`
	assess.Rejoin
	Steps   []string `json:"steps"`
	MaxRate uint64   `json:"-"` // of a clone, in bytes per second

	cloneFinishes bool // only the parameter repair is against a clone, and it allows one for half-changed data
}

// planRejoin makes the plan from the facts.
func planRejoin(f assess.Facts, o rejoinOptions) rejoinPlan {
	options := assess.Options{Discard: o.discard, Clone: o.clone, InPlace: o.inPlace, Backup: o.fromBackup}
	if o.automatic {
		options = repair.Options(f)
	}
	params := survey.Parameters(f.Resource)
	options.MaxRate = *cmp.Or(o.maxRate, &params.CloneMaxRate)
	a := assess.Of(f, options)
	cloneFinishes := o.onlyRewind && a.NoClone == ""
	if o.onlyRewind {
		a.NoClone = cmp.Or(a.NoClone, metadata.Repair+"="+params.Repair+" allows none")
	}
	p := rejoinPlan{
		Node: f.Node, Primary: f.Source, Checks: a.Checks, Refused: a.Refused, Rejoin: a.Rejoin, Steps: []string{},
		MaxRate: options.MaxRate, cloneFinishes: cloneFinishes,
	}
	if !p.Refused && !p.Nothing {
		p.Steps = rejoinSteps{f, a.Rejoin, console.RateLimit(p.MaxRate)}.all()
	}
	return p
}

// fetches reports whether the plan can be executed, and reads the primary's files.
func (p rejoinPlan) fetches() bool {
	return !p.Refused && !p.Nothing && (p.Way == assess.ByRewind || p.Way == assess.ByClone && p.Backup == "")
}

// rejoinSteps builds the list of steps that a plan shows.
type rejoinSteps struct {
	assess.Facts
	assess.Rejoin
	limit string // see console.RateLimit
}

func (p rejoinSteps) all() (steps []string) {
	add := func(format string, args ...any) { steps = append(steps, fmt.Sprintf(format, args...)) }
	stop := "is kept from starting PostgreSQL here meanwhile"
	if !p.Stopped() {
		stop = "stops PostgreSQL here, and is kept from starting it meanwhile"
	}
	id := crm.RejoinID(p.Resource.Clone, p.Node)
	if p.OnlyRelease {
		add("constraint %s is removed", id)
	} else {
		add("Pacemaker %s: constraint %s, which is removed in any case", stop, id)
	}
	if p.DataDirState.Aside != "" {
		add("the data is moved back from %s to %s", p.DataDirState.Aside, p.DataDirState.DataDir)
	}
	if !p.OnlyRelease && p.Way != assess.BySweep {
		p.archiveSteps(add)
	}
	switch {
	case p.OnlyRelease:
	case p.DataDirState.Filled:
		add("this node's own files are put back, and %s is removed", p.DataDirState.Work)
	case p.Way == assess.BySweep:
		add("%s is removed", p.DataDirState.Work)
	case p.InPlace:
		p.inPlaceSteps(add)
	case p.Way == assess.ByRewind:
		p.rewindSteps(add)
	case p.Way == assess.ByClone:
		p.cloneSteps(add)
	}
	if p.Way != assess.BySweep {
		add("this node's own files in the data directory (configuration, certificates, logs) stay as they are here")
	}
	add("Pacemaker clears the failures of %s here and starts it; the command waits until it streams", p.Resource.Name)
	return steps
}

func (p rejoinSteps) archiveSteps(add func(string, ...any)) {
	shared, diverged := unarchived(p.Facts)
	if len(shared) > 0 {
		add("archive_command gets %s", filesNamed(shared))
		add("the segments that it does not take are copied to %s, and archived later",
			p.DataDirState.DataDir+datadir.KeptWALSuffix)
	}
	if len(diverged) > 0 {
		add("archive_command does not get %s", withheldText(diverged))
	}
}

// oldDataText describes what happens to the old data.
func (p rejoinSteps) oldDataText() string {
	if p.Keep {
		return "the old data is kept as " + p.DataDirState.DataDir + ".before-rejoin-TIME"
	}
	return "nothing is kept"
}

func (p rejoinSteps) checkpointStep(add func(string, ...any)) {
	if !p.UpstreamSQL.CheckpointedOnTimeline() {
		add("%s has not made its first checkpoint on timeline %d yet: the command waits for it", p.Source,
			p.UpstreamSQL.Timeline)
	}
}

func (p rejoinSteps) rewindSteps(add func(string, ...any)) {
	p.checkpointStep(add)
	if p.NoCopy {
		add("pg_rewind removes what %s does not have, in the data directory itself; %s", p.Source, p.oldDataText())
	} else {
		add("%s is copied%s, and pg_rewind removes from the copy what %s does not have; %s", p.DataDirState.DataDir,
			p.sizeText(" (%s)"), p.Source, p.oldDataText())
	}
	switch {
	case p.NoClone != "":
	case p.NoCopy && p.NoRoom:
		add("if pg_rewind fails, the old data is removed, since the disk space is not enough for both, and %s",
			p.fallbackText())
	default:
		add("if pg_rewind fails, %s instead", p.fallbackText())
	}
}

func (p rejoinSteps) cloneSteps(add func(string, ...any)) {
	if p.DropFirst {
		add("the old data is removed, since the disk space is not enough for both")
	}
	switch {
	case p.DeltaRestore:
		add("%s makes the old data that of its last backup, and fetches only what differs, because %s",
			p.Backup, p.WhyClone)
	case p.Backup != "":
		add("%s restores its last backup%s, because %s; %s", p.Backup, p.sizeText(" (about %s)"), p.WhyClone,
			p.oldDataText())
	default:
		add("pg_basebackup re-clones this node from %s%s%s, because %s; %s", p.Source, p.sizeText(" (about %s)"),
			p.limit, p.WhyClone, p.oldDataText())
	}
}

// fallbackText describes how a new copy is made if pg_rewind fails.
func (p rejoinSteps) fallbackText() string {
	if p.Backup != "" {
		return p.Backup + " restores its last backup"
	}
	return "pg_basebackup re-clones this node from " + p.Source + p.limit
}

// sizeText formats the size of the copy; empty if it is unknown.
func (p rejoinSteps) sizeText(format string) string {
	if p.Bytes == 0 {
		return ""
	}
	return fmt.Sprintf(format, console.Bytes(p.Bytes))
}

// changedTo describes how a later plan differs from the confirmed one; empty if the confirmation still covers it.
func (p rejoinPlan) changedTo(now rejoinPlan) string {
	for _, check := range now.Checks {
		if check.Level == diagnosis.LevelError {
			return check.Sentence() + ", expected " + cmp.Or(check.Expected, "otherwise")
		}
	}
	switch {
	case now.Primary != p.Primary:
		return fmt.Sprintf("the primary is %s, and it was %s", now.Primary, p.Primary)
	case now.Way != p.Way, now.NoCopy != p.NoCopy, now.InPlace != p.InPlace, now.OnlyRelease != p.OnlyRelease:
		return fmt.Sprintf("it would be a %s (%s), and it was to be a %s (%s)", now.Way,
			cmp.Or(now.WhyClone, now.Problem), p.Way, cmp.Or(p.WhyClone, p.Problem))
	case (now.DropFirst || now.NoRoom) && !p.DropFirst && !p.NoRoom:
		return "there is no room any more for old and new data side by side"
	}
	return p.risksMore(now)
}

// risksMore describes what a later plan loses or risks beyond the confirmed one; empty for nothing.
func (p rejoinPlan) risksMore(now rejoinPlan) string {
	switch {
	case now.Risk != "" && p.Risk == "":
		return diagnosis.RiskText(now.Risk)
	case now.SoleCopy && !now.SafetyCopy && !p.SoleCopy:
		return assess.SoleCopyText(now.Primary)
	case now.LostBytes != nil && (p.LostBytes == nil || *now.LostBytes > *p.LostBytes):
		return "more would be lost: " + now.Lost
	case slices.ContainsFunc(now.LostSlots, func(slot string) bool { return !slices.Contains(p.LostSlots, slot) }):
		return "more would be lost: " + strings.Join(now.LostSlotsText, "; ")
	}
	return ""
}
