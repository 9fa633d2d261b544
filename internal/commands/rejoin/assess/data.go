package assess

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/rolechanges"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/text/console"
)

// Way is the method by which new data are made.
type Way string

// The methods.
const (
	ByRewind Way = "rewind" // pg_rewind
	ByClone  Way = "clone"  // pg_basebackup
	BySweep  Way = "sweep"  // no new data: only the leftovers of an earlier rejoin are removed
)

// Rejoin is the plan for repairing this node's data.
type Rejoin struct {
	Nothing bool `json:"nothing_to_do"` // the standby streams

	Problem   string   `json:"found,omitempty"`               // what is wrong with the standby
	Lost      string   `json:"would_be_lost,omitempty"`       // what only this node has
	LostBytes *uint64  `json:"would_be_lost_bytes,omitempty"` // bytes of WAL
	LostSlots []string `json:"would_be_lost_slots,omitempty"` // this node's own replication slots
	// `rewind` (pg_rewind), `clone` (a re-clone), or `sweep` (only clean up after a killed rejoin)
	Way      Way    `json:"way,omitempty"`
	WhyClone string `json:"why_not_rewind,omitempty"` // why pg_rewind cannot be used
	NoCopy   bool   `json:"in_place"`                 // the data directory itself is changed
	// the tool that re-clones the node, if not pg_basebackup
	Backup    string `json:"backup,omitempty"`
	DropFirst bool   `json:"removes_old_data_first"`           // to free disk space
	Keep      bool   `json:"keeps_old_data"`                   //
	Bytes     uint64 `json:"bytes_to_copy_or_fetch,omitempty"` // an estimate

	Seconds   uint64   `json:"estimated_seconds,omitempty"` // for copying these bytes at 200 MB a second
	ExtraDisk uint64   `json:"extra_disk_bytes,omitempty"`  // an estimate
	Cost      []string `json:"-"`                           // both in words, and a cheaper way

	InPlace  bool                 `json:"-"` // the data directory is repaired where it is, and not moved
	SavedWAL newdata.WALSelection `json:"-"` // what is kept of the old data then

	// this node's data will be unusable during the repair, and no other standby is known to hold its commits, only the
	// primary
	SoleCopy bool `json:"last_other_copy,omitempty"`
	// the data are usable now, and will not be until the repair is done
	Destroys bool `json:"-"`
	// up to where their WAL is the cluster's; zero if unknown
	Fork       wal.Position `json:"-"`
	SafetyCopy bool         `json:"-"` // a copy of the data is kept until this node streams
	// why there is no disk space for that copy; empty if there is
	NoSafetyCopy string `json:"-"`
	Curable      bool   `json:"-"` // WhyClone lies with the primary, and may end

	// why the loss may include acknowledged commits
	Risk rolechanges.Risk `json:"commits_at_risk,omitempty"`
	// the lost WAL is not proved to be free of acknowledged commits, as with asynchronous replication
	Unproved bool `json:"-"`
	// nodes that do not stream: if they have diverged too, most nodes have
	Unseen []string `json:"-"`

	FromBackup    newdata.Backup `json:"-"` // the source that Backup restores from
	DeltaRestore  bool           `json:"-"` // a delta restore: the old data become the new ones
	NoRoom        bool           `json:"-"` // old and new data do not fit side by side
	NoClone       string         `json:"-"` // why a failed rewind cannot fall back on a new copy; empty if it can
	LostSlotsText []string       `json:"-"` // the messages about the lost slots
	BySize        bool           `json:"-"` // the plan depends on the size of the primary
	// the primary confirmed that the data have diverged, or lack WAL that it has removed
	Proved bool `json:"-"`
	// the diverged WAL was only received, and pg_rewind sees it only after a recovery
	Unreplayed  bool `json:"-"`
	OnlyRelease bool `json:"-"` // only the constraint of a killed rejoin is in the way

	options Options
}

// Options are the options with which a rejoin was requested.
type Options struct {
	Discard bool // do not keep the old data
	Clone   bool // make a new copy even if pg_rewind would do
	InPlace bool // repair the data directory where it is
	Backup  bool // take a new copy from a backup, not from the primary

	MaxRate uint64 // of a new copy from the primary, in bytes per second; 0 for no limit

	Automatic bool // no person has ordered it, so it takes no risk
}

// repair plans the repair: what is wrong with the data, how new data are made, what is lost with the old data, and
// which slot the new data would stream from.
func (j *checker) repair() {
	j.findProblem()
	j.InPlace = j.worksInPlace()
	j.risk()
	j.upstreamSlot()
	j.ownSlots()
}

// findProblem determines what is wrong with the data, and chooses the method.
func (j *checker) findProblem() {
	s := j.Upstream
	refusal := cmp.Or(s.Refusal, j.Asked.Refusal)
	removed := j.isWALRemoved()
	switch {
	case j.DataDirState.Filled:
		j.Problem, j.Way, j.Lost =
			"repaired, but not started: a rejoin was killed before it had put this node's own files back",
			BySweep, "nothing"
		return
	case j.DataDirState.Changed:
		j.Problem, j.Lost = "half-done: a rejoin in place was interrupted, and its data cannot be used",
			"nothing more: any WAL that it has saved is kept"
		j.WhyClone = "pg_rewind cannot go on with half-changed data"
	case j.Damaged():
		j.Problem = j.damage()
		j.WhyClone = "there is nothing to rewind"
		j.Lost = "what only this node had, if there is anything: its data cannot be compared with the primary's"
	case j.diverged != nil:
		d := j.diverged
		j.Problem = fmt.Sprintf("diverged: left timeline %d at %s; %s of WAL beyond it are not the primary's",
			d.Left.Timeline, d.Left.LSN, console.Bytes(d.Bytes))
		j.Lost = fmt.Sprintf("%s of WAL (%d bytes from %s on), and with it every commit in it", console.Bytes(d.Bytes),
			d.Bytes, d.Left.LSN)
		j.LostBytes, j.Proved, j.Unreplayed = &d.Bytes, true, d.Pending
		j.WhyClone = j.notRewindable()
		j.checkWALWasRead()
	case removed && j.archiveMayHelp(refusal):
		return
	case removed:
		j.Problem = fmt.Sprintf("too far behind: the primary has removed the WAL that this standby needs next (%s)",
			refusal)
		j.Lost, j.Proved = j.lost("nothing: the primary has all that is here"), true
		j.WhyClone = "the data have not diverged, and pg_rewind would not bring the WAL that is missing"
	case j.options.Clone && j.streaming:
		j.Problem, j.Lost = "nothing: "+cmp.Or(j.doubt, "it streams from "+j.Source), "nothing"
	case j.options.Clone:
		j.Problem = "no reason for a new copy"
		if j.notCompared() != "" {
			j.Problem = "not known"
		}
		j.Lost = j.lost("nothing: the primary has all that is here")
	default:
		j.needsNoNewData(refusal)
		return
	}
	j.Way = ByRewind
	if j.options.Clone {
		j.WhyClone = "--clone asks for a new copy"
	}
	if j.WhyClone != "" {
		j.Way = ByClone
	}
}

// lost describes the loss when no divergence was found: the text none if the data were compared, and a warning if they
// could not be.
func (j *checker) lost(none string) string {
	if why := j.notCompared(); why != "" {
		return "what only this node has, if there is anything: its data could not be compared with the primary's (" +
			why + ")"
	}
	return none
}

// notCompared returns why it is unknown whether the data have diverged, or "" if that is known.
func (j *checker) notCompared() string {
	const strangers = "the timelines of this node and of the primary have nothing in common"
	switch {
	case j.Stopped() && j.Data > datadir.NewestMajor:
		return fmt.Sprintf("this version of pgsqlms cannot read the WAL files of PostgreSQL %d with certainty", j.Data)
	case (j.Stopped() || j.IsClosed()) && j.Upstream.Compared && j.Data <= datadir.NewestMajor,
		j.Local.OK() && j.AskedErr == nil && j.Asked.Compared:
		return ""
	case j.Stopped():
		return strangers
	case !j.Local.OK():
		return "PostgreSQL runs here and does not answer: " + console.FirstLine(j.Local.Err)
	case j.AskedErr != nil:
		return console.FirstLine(j.AskedErr)
	}
	return cmp.Or(j.Asked.Refusal, strangers)
}

// archiveMayHelp refuses a new copy of a standby that has not yet exhausted its archive, and reports whether it
// refused.
func (j *checker) archiveMayHelp(refusal string) bool {
	var todo string
	switch {
	case j.Restore == "" || j.options.Clone:
		return false
	case j.Stopped():
		todo = diagnosis.Cleanup(j.Resource.Name, j.Node) + " starts it"
	case (j.Local.OK() || j.IsClosed()) && !j.AwaitsWAL:
		todo = "wait for its replay (pgsqlms status)"
	default:
		return false
	}
	j.Fail("archive-untried", "standby", j.Node, "the primary has removed the WAL that this standby needs next ("+
		refusal+"); restore_command is set, and the archive may have it",
		"a standby for which the archive has no more WAL", todo+"; --clone re-clones it anyway")
	return true
}

// needsNoNewData handles a standby that has neither diverged nor fallen too far behind: new data would not fix its
// problem.
func (j *checker) needsNoNewData(refusal string) {
	why := j.notCompared()
	if refusal == "" && j.leftBehind() {
		j.Way, j.Lost = BySweep, "nothing"
		return
	}
	found := "neither diverged nor too far behind: it can go on from where it is"
	switch {
	case j.doubt != "":
		found = j.doubt + "; no sign that it has diverged or is too far behind"
	case refusal != "":
		found = "no sign that it has diverged or is too far behind; the primary says: " + refusal
	case why != "":
		found = "cannot be compared with the primary: " + why
	}
	j.Fail("no-use-in-new-data", "standby", j.Node, found, "a standby that only new data can repair",
		"pgsqlms status; "+diagnosis.Cleanup(j.Resource.Name, j.Node)+" tries it again; --clone re-clones it anyway")
}

// leftBehind reports whether a killed rejoin has left intact data, together with something that keeps them from being
// started.
func (j *checker) leftBehind() bool {
	switch {
	case j.DataDirState.Unfinished && !j.Stopped():
		return false
	case j.DataDirState.Aside != "":
		j.Problem = "whole, but not in their place: a rejoin that was killed has left them in " + j.DataDirState.Aside
	case j.DataDirState.Unfinished:
		j.Problem = "whole, but not started: a rejoin that was killed has left a directory beside them"
	case j.Has(rejoinLeft):
		j.Problem = "whole, but not started: a rejoin that was killed has left its constraint"
		j.OnlyRelease = true
	default:
		return false
	}
	return true
}

func (j *checker) damage() string {
	switch {
	case !j.DataDirState.Exists && j.DataDirState.Unfinished:
		return "half-done: a rejoin was interrupted, and its data cannot be used"
	case !j.DataDirState.Exists:
		return "gone: there is no " + j.DataDirState.DataDir
	case j.DataErr != nil:
		return "damaged: " + console.FirstLine(j.DataErr)
	}
	return "damaged: " + console.FirstLine(j.DiskErr)
}

// checkWALWasRead reports diverged WAL that was not read to its end in time. Before the fork that cannot be told from
// damage, and must not lead to a clone.
func (j *checker) checkWALWasRead() {
	if j.EndErr == nil {
		return
	}
	report := j.Warn
	if j.End.LSN < j.diverged.Left.LSN && !j.options.Clone {
		report = j.Fail
	}
	report("data-unreadable", "data", "", "the WAL here was not read in time, and may go on after "+j.End.LSN.String(),
		"WAL that is read to its end", "try again, with a longer --query-timeout")
}

// notRewindable returns why pg_rewind cannot repair the diverged data, or "" if it can.
//
// A copy that has never become consistent is not rewound again. pg_rewind copies pages that are ahead of the WAL which
// it copies. A crash recovery would take the end of that WAL for a consistent state, and a second rewind would leave
// those pages. If the next primary has the missing WAL, the node just starts.
func (j *checker) notRewindable() string {
	s, end := j.Upstream, cmp.Or(j.End, j.Local.Report.End)
	switch {
	case j.DiskErr != nil:
		return console.FirstLine(j.DiskErr)
	case j.IsUnfinishedCopy():
		return "the data are a copy that has never become consistent, and the primary lacks the WAL for that"
	case j.EndsEarly:
		return "the WAL here ends before the minimum recovery point, so no recovery makes the data consistent"
	case !end.IsZero() && end.LSN < j.diverged.Left.LSN && !j.diverged.Pending:
		return fmt.Sprintf("the WAL here could be read only up to %s, and pg_rewind needs all of it", end.LSN)
	case j.Disk.LatestTimeline() == s.End.Timeline:
		return fmt.Sprintf("both are on timeline %d, and pg_rewind needs two different timelines", s.End.Timeline)
	case !j.Disk.Rewindable():
		return "this node had neither wal_log_hints nor data checksums, without which pg_rewind misses changes"
	}
	why := j.primaryAgainstRewind()
	j.Curable = why != ""
	return why
}

// primaryAgainstRewind returns why the primary does not allow pg_rewind, or "" if it does.
func (j *checker) primaryAgainstRewind() string {
	switch {
	case query.IsAuth(j.SQLErr), query.IsNoPrivilege(j.SQLErr):
		return "the primary accepts no SQL from this node: " + console.FirstLine(j.SQLErr)
	case j.SQLErr != nil:
		j.refuseIfUnanswered()
		return "the primary cannot be asked by SQL: " + console.FirstLine(j.SQLErr)
	case !j.UpstreamSQL.Allowed:
		return "the role in primary_conninfo may not read the primary's files: pg_rewind needs a superuser, or the " +
			"right to call four functions (docs/security.md)"
	case !j.UpstreamSQL.FullPageWrites:
		return "full_page_writes is off on the primary"
	}
	// A trial without an answer is no reason for a clone: sourceFiles refuses the plan.
	if obstacles, err := j.SourceFiles.Get(); err == nil && len(obstacles) > 0 {
		return diagnosis.SourceObstaclesText(obstacles, j.Source, j.Instance.User.Name)
	}
	return ""
}

// refuseIfUnanswered refuses a full copy if the only reason for it is that the primary has not answered SQL just now.
// An error that a retry would not fix is a valid reason against pg_rewind.
func (j *checker) refuseIfUnanswered() {
	if j.options.Clone || !j.mayAnswer() {
		return
	}
	j.Fail("source-unanswered", "connection", "", "asked by SQL, "+j.Source+" has not answered: "+
		console.FirstLine(j.SQLErr), "an answer: it tells whether pg_rewind is possible, or everything must be copied",
		"try again; or re-clone: pgsqlms rejoin --clone")
}

// mayAnswer reports whether the primary's failure to answer SQL may be temporary.
func (j *checker) mayAnswer() bool {
	return query.IsTransient(j.SQLErr) || errors.Is(j.SQLErr, survey.ErrHangs)
}

// risk warns of commits that a rejoin would discard. It refuses nothing: a person decides.
func (j *checker) risk() {
	if j.diverged == nil {
		return
	}
	sources, d := j.Diagnosis.ClusterSources(), journal.Divergence{
		Left: j.diverged.Left, Bytes: j.diverged.Bytes, Alone: j.Alone,
	}
	if j.Risk = sources.Risk(j.Node, d); j.IsStandbySite() {
		j.Risk = diagnosis.SiteRisk
	}
	j.Unproved = j.Risk != "" || !sources.IsProvedHarmless(j.Node, d)
	if j.Risk != "" {
		j.Warn(diagnosis.CommitsAtRisk, "commits", j.Node, diagnosis.RiskText(j.Risk),
			"only WAL that no client was told of", diagnosis.SaveFirst(j.Node))
		return
	}
	if unseen := j.possiblyDiverged(); j.Unproved &&
		sources.AreMost(slices.Concat(sources.CountAsDiverged(j.Node, d), unseen)) {
		j.Unseen = unseen
	}
}

// possiblyDiverged returns the other nodes that may yet turn out to have diverged: they should run a standby, but none
// streams there.
func (j *checker) possiblyDiverged() (nodes []string) {
	for n := range j.Nodes {
		v := &j.Nodes[n]
		known := v.Name == j.Node || v.Name == j.Source || v.Follows() || v.State == diagnosis.StateCatchingUp ||
			v.IsDiverged()
		if !known && !j.MeantToStop(v) {
			nodes = append(nodes, v.Name)
		}
	}
	return nodes
}
