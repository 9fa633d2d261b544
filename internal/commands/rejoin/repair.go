package rejoin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/rejoin/repair"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// If the parameter repair allows it, the agent starts a background process that repairs a diverged or lost standby. It
// does what `pgsqlms rejoin --yes --checkpoint` does, if repair.Judge agrees, and waits while something prevents that.
// It reports to the log, the journal, the CIB, the node's status and the alert hooks.

const (
	// repairTimeout is how long the process waits for an obstacle to go away.
	repairTimeout = 24 * time.Hour

	// The pause between two surveys doubles from firstRepairPause to usualRepairPause. A survey that takes long, as
	// with very many files, can extend it to pausePerSurvey times its duration, up to longestRepairPause. After a
	// failed attempt it is at least failedRepairPause, because the attempts are counted.
	firstRepairPause   = time.Second
	failedRepairPause  = 5 * time.Second
	usualRepairPause   = 20 * time.Second
	longestRepairPause = 5 * time.Minute
	pausePerSurvey     = 10

	// longestRepairPatience limits how far the timeouts of the queries grow while Pacemaker or the primary answer too
	// late.
	longestRepairPatience = time.Minute

	// repairDelayShown is how long an obstacle must last before the node's status shows it. Most pass sooner.
	repairDelayShown = 15 * time.Second
)

func RepairCommand(join Join) cli.Command {
	return cli.Command{
		Name:    metadata.RepairProcess,
		Purpose: "rewinds or re-clones this node; the agent runs it if the parameter repair allows it",
		Formats: []cli.Output{},
		Setup: func(*pflag.FlagSet) cli.Action {
			return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) { return repairStandby(ctx, c, join) }
		},
	}
}

func repairStandby(ctx context.Context, c *cli.Call, join Join) (cli.ExitCode, error) {
	if runner.Variable(c.Environ, "OCF_RESOURCE_INSTANCE") == "" {
		return cli.ExitUsage, cli.Usagef("is run by the agent; to repair a node manually, run pgsqlms rejoin")
	}
	request := ocf.ParseRequest(c.Args, c.Environ, c.Now())
	resource := request.Instance
	journals := survey.SystemJournals(c.Environ)
	lock, err := runner.TryLock(journal.RepairLock(journals.Recent, resource))
	if err != nil {
		return cli.ExitWell, nil // another repair process is running
	}
	defer lock.Close()
	log := ocf.NewLogger(metadata.Name, resource, c.Environ, c.Stderr, c.Terminal)
	defer log.Close()
	s := survey.NewSurveyor(c.Environ, resource)
	s.Certain = true
	journal := journalFiles{journal.Path(journals.Dir, resource), journal.RecentPath(journals.Recent, resource)}
	return runRepair(ctx, c,
		RepairSystem{System: localSystem(s), Journal: journal, Log: log, Request: request, Join: join}), nil
}

// RepairSystem is all that the repair process reaches outside itself.
type RepairSystem struct {
	System
	Journal RepairJournal
	Join    Join
	Log     *ocf.Logger
	Request ocf.Request // of the action that has started it
}

// RepairOn is the repair process in the simulator. The caller holds journal.RepairLock.
func RepairOn(ctx context.Context, s RepairSystem, show nodereport.StatusWriter) cli.ExitCode {
	return runRepair(ctx, &cli.Call{ShowStatus: show, Output: cli.OutputText, Now: time.Now}, s)
}

func runRepair(ctx context.Context, c *cli.Call, s RepairSystem) cli.ExitCode {
	c.Stdout = logLines{s.Log}
	r := &repairer{
		c: c, s: s.System, join: s.Join, log: s.Log, journal: s.Journal, resource: s.Request.Instance,
		node: s.Request.Node(), began: c.Now(),
	}
	r.rejoin = func(found repairSurvey) *rejoiner {
		return newRejoiner(c, r.s, found.options, found.Facts, found.plan)
	}
	stop := r.showLife(ctx)
	code := r.run(ctx)
	if stop(); ctx.Err() == nil { // otherwise another process is to go on
		r.setLife(ctx, r.lastWord)
	}
	return code
}

// RepairJournal is this node's journal, which counts the attempts. Package journal documents the methods.
type RepairJournal interface {
	Read() ([]journal.Entry, error)
	Append(e journal.Entry) error
}

// journalFiles implements RepairJournal for this machine.
type journalFiles struct{ stored, recent string }

func (j journalFiles) Read() ([]journal.Entry, error) { return journal.Read(j.stored, j.recent) }
func (j journalFiles) Append(e journal.Entry) error   { return journal.Append(j.stored, e) }

// logLines writes a command's output to the log.
type logLines struct{ log *ocf.Logger }

// Write implements io.Writer.
func (l logLines) Write(text []byte) (int, error) {
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line != "" {
			l.log.Infof("repair: %s", line)
		}
	}
	return len(text), nil
}

// repairer is the state of the repair process.
type repairer struct {
	c              *cli.Call
	s              System
	join           Join
	log            *ocf.Logger
	journal        RepairJournal
	resource, node string
	starts         startPace
	segments       int    // in pg_wal, at the last survey
	hasMoreRoom    bool   // segments were removed since the last attempt
	lastWord       string // the value of crm.RepairingAttribute when the process has ended
	began          time.Time
	shown          string // the status that it last set for the node

	patience time.Duration // for the queries of the next survey, and of the repair that follows it

	rejoin func(repairSurvey) *rejoiner // tests replace it
}

// run surveys and repairs until the standby streams, the process gives up, or ctx ends.
func (r *repairer) run(ctx context.Context) cli.ExitCode {
	for pause := firstRepairPause; ; {
		ctx := runner.WithMaxTimeout(ctx, r.patience)
		found, now := r.judge(ctx, pause == firstRepairPause)
		pause = min(pause, r.longestPause(found))
		now = r.withoutAttempt(ctx, found, now)
		if found.CIB.AwaitsRebuild(found.Resource.Clone, found.Node) {
			return r.rebuild(ctx, found)
		}
		if now.Repair {
			now, pause = r.attempt(ctx, found), max(pause, failedRepairPause)
			r.segments, r.hasMoreRoom = 0, false
		}
		waited := r.c.Now().Sub(r.began)
		switch {
		case ctx.Err() != nil:
			return cli.ExitUnknown
		case now.Final && now.Reason == "":
			r.setStatus(ctx, found, "")
			return cli.ExitWell
		case now.Final, waited > repairTimeout:
			r.endUnrepaired(ctx, found, now)
			return cli.ExitWrong
		case waited > repairDelayShown && r.concernsData(found):
			r.showWait(ctx, found, now.Reason)
		}
		if runner.Pause(ctx, pause) != nil {
			return cli.ExitUnknown
		}
		pause *= 2
	}
}

// endUnrepaired leaves the last word, and says why the node is not repaired.
func (r *repairer) endUnrepaired(ctx context.Context, found repairSurvey, now repair.Verdict) {
	// Without the last word the primary has this node started again. The archive may be away for days.
	if now.Final || len(found.DataDirState.Unarchived) == 0 {
		r.lastWord = crm.RepairEnded(uint32(found.Upstream.End.Timeline))
	}
	if now.Final || r.concernsData(found) {
		r.giveUp(ctx, found, now.Reason)
	}
}

// longestPause returns the limit of the pause after a survey. Waiting is no load, so a survey with a query that has
// timed out does not extend the pause. Nor does a survey without a primary, because the clients may then wait for this
// node.
func (r *repairer) longestPause(found repairSurvey) time.Duration {
	if r.patience > 0 || found.Source == "" {
		return usualRepairPause
	}
	return min(max(usualRepairPause, pausePerSurvey*r.c.Now().Sub(found.Taken)), longestRepairPause)
}

// withoutAttempt does what a survey calls for short of a repair, and returns the verdict that holds afterwards.
func (r *repairer) withoutAttempt(ctx context.Context, found repairSurvey, now repair.Verdict) repair.Verdict {
	switch {
	case r.putBack(ctx, found):
		return repair.Verdict{Reason: "the data of an interrupted repair was put back"}
	case r.clearUp(found):
		return repair.Verdict{Reason: "the work directory of an interrupted repair was removed"}
	case now.Repair:
		if why := r.lastingFailure(ctx, found); why != "" {
			return repair.Verdict{Reason: why}
		}
	case r.removeStaleBan(ctx, found):
		now.Final = false // the constraint may have been the obstacle
	default:
		if r.releaseLate(ctx, found); !now.Final && repair.NeedsStart(found.Situation) {
			r.startAgain(ctx, found)
		}
	}
	return now
}

// concernsData reports whether the process waits to repair the data. Otherwise it only waits for a start to succeed, or
// for a running standby to stream, and the node's status is the agent's.
func (r *repairer) concernsData(found repairSurvey) bool {
	code := election.StatusCodeOf(found.CIB.Status(found.Node, found.Resource.Name))
	shown := code == election.StatusDiverged || code == election.StatusRepair || r.shown != ""
	return found.plan.Problem != "" || found.DataDirState.Unfinished || shown && found.Stopped()
}

// removeStaleBan removes the constraint of an interrupted rejoin that cannot be resumed now, as each one does at its
// end, and reports whether it did. The lock shows that its process is gone. This is safe because the agent starts no
// incomplete or diverged data.
func (r *repairer) removeStaleBan(ctx context.Context, found repairSurvey) bool {
	if !found.CIB.HasRejoin(found.Resource.Clone, found.Node) || found.FromDisk || !found.CIB.MayConfigure() {
		return false
	}
	work, err := r.s.Node.Lock(found.Instance)
	if err != nil {
		return false // a manual rejoin has taken over
	}
	defer work.Close()
	ctx, cancel := runner.WithTimeout(ctx, cli.ConstraintWait)
	defer cancel()
	id := crm.RejoinID(found.Resource.Clone, found.Node)
	if err := r.s.Cluster.UnbanAfterRejoin(ctx, found.Resource.Clone, found.Node); err != nil {
		r.log.Infof("repair: constraint %s of an interrupted repair cannot be removed: %v", id, err)
		return false
	}
	r.log.Infof("repair: constraint %s of an interrupted repair is removed", id)
	return true
}

// repairSurvey holds the facts for repair.Judge, and the plan of the rejoin.
type repairSurvey struct {
	repair.Situation
	plan    rejoinPlan
	options rejoinOptions
	lock    *planLock
}

// judge plans a rejoin, and decides whether it may run automatically. Only the first plan is made under the lock: while
// the process waits for an obstacle, it must not be in the way of a person's rejoin.
func (r *repairer) judge(ctx context.Context, first bool) (found repairSurvey, now repair.Verdict) {
	found.options = rejoinOptions{checkpoint: true, automatic: true, lockFirst: first}
	p, err := planForRejoin(ctx, r.s, found.options, r.c.Now, &procedure.IdleWait{Cluster: r.s.Cluster, Say: r.c.Say})
	found.Facts, found.plan, found.lock = p.facts, p.plan, p.lock
	r.patience = nextPatience(r.patience, query.IsTimeout(err) || found.mayHaveTimedOut())
	if err != nil {
		return found, repair.Verdict{Reason: console.FirstLine(err)}
	}
	return r.judgePlan(found)
}

// mayHaveTimedOut reports whether a query on which the plan depends may have run out of time. That includes a node for
// which the repair waits, although its instance runs: on a busy machine, this node's primary_conninfo is read too late
// to ask it.
func (f repairSurvey) mayHaveTimedOut() bool {
	runsWithoutAnswer := func(node string) bool {
		return f.ReportOf(node) == nil && !f.State.IsStopped(f.Resource.Name, node)
	}
	return query.IsTimeout(errors.Join(f.LiveCIBErr, f.StateErr, f.FromErr, f.EndErr)) ||
		slices.ContainsFunc(f.plan.Unseen, runsWithoutAnswer)
}

// nextPatience doubles the timeouts after a query has run out of time, so that slowness only delays a repair. Otherwise
// they are the usual ones, or each survey would wait that long for a node that is lost.
func nextPatience(last time.Duration, timedOut bool) time.Duration {
	if !timedOut {
		return 0
	}
	return min(2*max(last, survey.ToolWait), longestRepairPatience)
}

// judgePlan is the part of judge that follows the survey. It keeps the lock only for a repair.
func (r *repairer) judgePlan(found repairSurvey) (_ repairSurvey, now repair.Verdict) {
	defer func() {
		if !now.Repair {
			found.lock.release()
		}
	}()
	var err error
	allowed := survey.Parameters(found.Resource).Repair
	if repair.OnlyRewinds(allowed, found.plan.Rejoin) {
		found.options.onlyRewind = true
		found.plan = planRejoin(found.Facts, found.options)
	}
	if found.Journal, err = r.journal.Read(); err != nil {
		return found, repair.Verdict{
			Reason: "the journal, which tells how often it was tried, cannot be read: " + console.FirstLine(err),
		}
	}
	r.noteRoom(found)
	found.Elapsed, found.HasMoreRoom = r.c.Now().Sub(r.began), r.hasMoreRoom
	return found, repair.Judge(allowed, found.Situation, r.c.Now())
}

// attempt runs one rejoin and records it. Its verdict says whether the process is done.
func (r *repairer) attempt(ctx context.Context, found repairSurvey) repair.Verdict {
	entry := journal.Entry{
		Time: r.c.Now(), Node: found.Node, Action: journal.RepairAction, Diverged: found.divergence(),
		Repair: &journal.Repair{Way: string(found.plan.Way), Timeline: found.Upstream.End.Timeline},
	}
	defer found.lock.release()
	if err := r.journal.Append(entry); err != nil { // the journal counts the attempts
		return repair.Verdict{Reason: "the journal cannot be written: " + console.FirstLine(err)}
	}
	r.setStatus(ctx, found,
		election.StatusRepair.Text(fmt.Sprintf(" since %s (%s)", console.Time(entry.Time), found.plan.Way)))
	w := r.rejoin(found)
	_, err := w.execute(ctx, found.lock)
	if err != nil {
		r.log.Infof("repair: %v", err)
	}
	entry.Took, entry.Text = r.c.Now().Sub(entry.Time), w.result.Reason
	if w.result.unchanged || w.result.prevented && w.plan.Way == found.plan.Way {
		// The plan changed, or another rejoin was faster: this does not count as an attempt.
		entry.Repair, entry.Diverged = nil, nil
	} else {
		// While the work directory of an interrupted repair is left, that repair has not ended. The next attempt would
		// otherwise take the directory for that of a person's rejoin, and leave the node alone.
		stillInterrupted := found.DataDirState.Unfinished && !w.begun
		ended := ctx.Err() == nil && w.result.Cleared && !stillInterrupted
		entry.Repair = &journal.Repair{
			Way: string(cmp.Or(w.result.Used, found.plan.Way)), Ended: ended,
			Streams: w.result.Outcome == procedure.OutcomeDone,
			Kept:    w.result.kept(), OnlyWAL: w.result.KeptWAL != "", Timeline: found.Upstream.End.Timeline,
			SourceLost: w.result.sourceLost,
		}
	}
	if w.result.Outcome == procedure.OutcomeDone {
		r.shown = "" // the rejoin has cleared it
		r.releaseSafetyCopies(found, entry.Repair)
	}
	r.record(ctx, found, entry)
	if w.result.Outcome != procedure.OutcomeDone {
		return repair.Verdict{Reason: cmp.Or(w.result.Reason, string(w.result.Outcome))}
	}
	r.log.Warnf("this node's standby was repaired automatically (%s): %s", entry.Repair.Way, repairText(entry))
	r.runHooks(ctx, found, repairEvent{kind: eventRepaired, entry: entry})
	r.removeOld(found, entry)
	return repair.Verdict{Final: true}
}

// record writes the end of an attempt to the journal, and notes a repair in the CIB.
func (r *repairer) record(ctx context.Context, found repairSurvey, entry journal.Entry) {
	if err := r.journal.Append(entry); err != nil {
		r.log.Infof("repair: the journal cannot be written: %v", err)
	}
	if entry.Repair == nil {
		return
	}
	if err := r.noteInCIB(ctx, found, entry); err != nil {
		r.log.Infof("repair: pgsqlms history on other nodes does not show this repair: %v", err)
	}
}

// noteInCIB records this node's last repairs in the CIB, for all nodes. It merges them with those in the CIB, because
// the journal may be on a new disk, and includes any that an earlier call failed to write.
//
// It writes only with a quorum. If the write fails, the repair stands.
func (r *repairer) noteInCIB(ctx context.Context, found repairSurvey, last journal.Entry) error {
	// an interrupted repair is noted, too
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*survey.ToolWait)
	defer cancel()
	cib, err := r.s.Cluster.CIB(ctx)
	if err != nil {
		return err
	}
	if !cib.MayConfigure() {
		return crm.ErrNoQuorum
	}
	known := journal.KnownRepairs(cib, found.Resource.Name, append(found.Journal, last))
	return r.s.Cluster.SetRepairs(ctx, found.Resource.Name, found.Node, journal.RepairNotes(known, found.Node))
}

// giveUp reports that the standby needs a manual repair.
func (r *repairer) giveUp(ctx context.Context, found repairSurvey, why string) {
	r.showReason(ctx, found, nodereport.RepairGivenUp, "; not repaired without a person: "+why)
	if found.plan.Risk != "" {
		why += ocf.HelpMark + diagnosis.SaveFirst(found.Node)
	}
	r.log.Warnf("this node's standby is not repaired automatically: %s", why)
	r.runHooks(ctx, found, repairEvent{
		kind: eventNotRepaired, entry: journal.Entry{
			Time: r.c.Now(), Node: found.Node, Text: why, Diverged: found.divergence(),
		},
	})
}

// showWait shows what the repair waits for, and logs it when the status changes.
func (r *repairer) showWait(ctx context.Context, found repairSurvey, why string) {
	before := r.shown
	if r.showReason(ctx, found, "", "; not repaired yet: "+why); r.shown != before {
		r.log.Infof("repair: waits: %s", why)
	}
}

// showReason adds to the node's status why it is not repaired.
func (r *repairer) showReason(ctx context.Context, found repairSurvey, code nodereport.Code, why string) {
	const mark = "not repaired "
	base, _, _ := strings.Cut(found.StatusOf(found.Node).Text, ocf.HelpMark)
	base, _, _ = strings.Cut(base, mark)
	if base = strings.TrimSuffix(base, "; "); election.StatusCodeOf(base) == election.StatusRepair {
		base = ""
	}
	todo := "pgsqlms rejoin on this node"
	if found.plan.Risk != "" {
		todo = diagnosis.SaveFirst(found.Node)
	}
	text := strings.TrimPrefix(cmp.Or(found.plan.Problem, base)+why, "; ") + ocf.HelpMark + todo
	r.publish(ctx, found, nodereport.Status{Text: text, Code: code})
}

// setStatus sets the node's status, unless the text is unchanged.
func (r *repairer) setStatus(ctx context.Context, found repairSurvey, text string) {
	r.publish(ctx, found, nodereport.Status{Text: text})
}

func (r *repairer) publish(ctx context.Context, found repairSurvey, status nodereport.Status) {
	text := status.Text
	if text == r.shown || found.Node == "" || found.Resource.Name == "" {
		return
	}
	ctx, cancel := runner.WithTimeout(ctx, survey.ToolWait)
	defer cancel()
	if err := r.c.ShowStatus(ctx, found.Node, found.Resource.Name, status); err != nil {
		r.log.Infof("repair: the node's status cannot be shown (%s): %v", text, err)
		return
	}
	r.shown = text
}

// removeOld removes the old data that earlier repairs have kept, except for the last repair_keep.
func (r *repairer) removeOld(found repairSurvey, last journal.Entry) {
	p := survey.Parameters(found.Resource)
	if p.IsWrong(metadata.RepairKeep) { // a mistyped number may be meant to keep more than the default does
		r.log.Infof("repair: old data stays: the parameter %s cannot be read", metadata.RepairKeep)
		return
	}
	there, err := r.s.Node.OldData(found.Instance).OldData()
	for _, path := range repair.Superfluous(there, append(found.Journal, last), p.RepairKeep, found.Upstream.History) {
		r.log.Infof("repair: removes %s, which an earlier repair has kept", path)
		if err = r.s.Node.OldData(found.Instance).RemoveOldData(path); err != nil {
			break
		}
	}
	if err != nil {
		r.log.Infof("repair: old data stays: %v", err)
	}
}

// divergence returns the WAL that only this node has; nil if it has not diverged. Half-changed data no longer show it,
// so it is that of the repair which has changed them.
func (f repairSurvey) divergence() *journal.Divergence {
	if all := journal.Repairs(f.Journal); f.DataDirState.Changed && len(all) > 0 {
		return all[len(all)-1].Diverged
	}
	d := cmp.Or(f.Upstream.Divergence, f.Asked.Divergence)
	if d == nil {
		return nil
	}
	return &journal.Divergence{Left: d.Left, Bytes: d.Bytes}
}

// repairText describes what happened to this node's own WAL and to the old data.
func repairText(e journal.Entry) string {
	text := "nothing was lost"
	if e.Diverged != nil {
		text = fmt.Sprintf("%d bytes of WAL after %s on timeline %s are not the primary's", e.Diverged.Bytes,
			e.Diverged.Left.LSN, e.Diverged.Left.Timeline)
	}
	switch {
	case e.Repair == nil || e.Repair.Kept == "":
	case e.Repair.OnlyWAL:
		text += "; this node's own WAL is kept in " + e.Repair.Kept
	default:
		text += "; the old data is kept in " + e.Repair.Kept
	}
	return text
}

// isAgentsAlert reports whether a Pacemaker alert runs this program.
func isAgentsAlert(a crm.Alert) bool { return filepath.Base(a.Path) == metadata.Name }
