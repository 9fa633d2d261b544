package operator

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"pgsqlms/internal/command"
	"pgsqlms/internal/console"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/operator/repair"
	"pgsqlms/internal/past"
	pgrejoin "pgsqlms/internal/pg/rejoin"
	"pgsqlms/internal/survey"
	"pgsqlms/metadata"
)

// Where the parameter repair allows it, the agent leaves a process that repairs a diverged or lost standby. It does what
// `pgsqlms rejoin --yes --checkpoint` does, within the bounds of repair.Judge, and waits while somebody or something is in
// the way. What it does is in the log, the journal, the CIB and the node's status, and the hooks of the alerts are told.

const (
	// repairPatience is how long one such process waits for what is in its way.
	repairPatience = 24 * time.Hour

	// The pause between two looks: it doubles from the first to the longest.
	firstRepairPause   = 5 * time.Second
	longestRepairPause = 5 * time.Minute

	// repairDelayShown is how long something is in the way before the node's status says so: most of it passes.
	repairDelayShown = time.Minute
)

func repairCommand() subcommand {
	return subcommand{
		name:    metadata.RepairProcess,
		purpose: "repairs this node's diverged or lost standby; the agent runs it if the parameter repair allows it",
		forms:   []output{},
		setup:   func(*flag.FlagSet) action { return repairStandby },
	}
}

func repairStandby(ctx context.Context, c *call) (ExitCode, error) {
	if command.Variable(c.Environ, "OCF_RESOURCE_INSTANCE") == "" {
		return ExitUsage, usagef("is run by the agent; for a person there is pgsqlms rejoin")
	}
	resource := ocf.ParseRequest(c.Args, c.Environ, c.now()).Instance
	journals := survey.SystemJournals(c.Environ)
	lock, err := command.TryLock(past.RepairLock(journals.Recent, resource))
	if err != nil {
		return ExitWell, nil //nolint:nilerr // another one is at it
	}
	defer lock.Close()
	log := ocf.NewLogger(metadata.Name, resource, c.Environ, c.Stderr, c.Terminal)
	defer log.Close()
	s := survey.NewSurveyor(c.Environ, resource)
	s.Patient, s.Certain = true, true
	c.Stdout = logLines{log}
	r := &repairer{
		c: c, s: s, log: log, journal: past.Path(journals.Dir, resource), recent: past.RecentPath(journals.Recent, resource), began: c.now(),
	}
	r.rejoin = func(found foundToRepair, v rejoinView) *rejoiner {
		return newRejoiner(c, s, found.wishes, found.RejoinFacts, v)
	}
	return r.run(ctx), nil
}

// logLines has what a command shows to a person in the log.
type logLines struct{ log *ocf.Logger }

// Write makes it an io.Writer.
func (l logLines) Write(text []byte) (int, error) {
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line != "" {
			l.log.Infof("repair: %s", line)
		}
	}
	return len(text), nil
}

// repairer is that process.
type repairer struct {
	c               *call
	s               survey.Surveyor
	log             *ocf.Logger
	journal, recent string // files, see past.Read
	began           time.Time
	shown           string // the last status that it has given the node

	rejoin func(foundToRepair, rejoinView) *rejoiner // by itself for the tests
}

// run looks until the standby streams, the process has given up, or ctx has ended.
func (r *repairer) run(ctx context.Context) ExitCode {
	for pause := firstRepairPause; ; pause = min(2*pause, longestRepairPause) {
		found, now := r.look(ctx)
		if now.Repair {
			now = r.repair(ctx, found)
		} else if r.expire(ctx, found) {
			now.Final = false // what stood in the way may have been the constraint
		}
		waited := r.c.now().Sub(r.began)
		switch {
		case ctx.Err() != nil:
			return ExitUnknown
		case now.Final && now.Reason == "":
			return ExitWell
		case now.Final, waited > repairPatience:
			r.giveUp(ctx, found, now.Reason)
			return ExitWrong
		case waited > repairDelayShown:
			r.show(ctx, found, "; not repaired yet: "+now.Reason)
		}
		select {
		case <-ctx.Done():
			return ExitUnknown
		case <-time.After(pause):
		}
	}
}

// expire removes the constraint of a repair that was interrupted and cannot be resumed now, as each repair does at its end. The agent
// starts no data that are half-made or diverged. It says whether the constraint is gone.
func (r *repairer) expire(ctx context.Context, found foundToRepair) bool {
	if !repair.OwnsConstraint(found.Facts) || found.FromDisk || !found.CIB.Quorum || found.Instance.Instance == nil { // of the quorum see noteInCIB
		return false
	}
	work, err := found.Instance.LockRejoin()
	if err != nil {
		return false // a person's rejoin has taken it over
	}
	defer work.Close()
	ctx, cancel := context.WithTimeout(ctx, constraintWait)
	defer cancel()
	id := crm.RejoinID(found.Resource.Clone, found.Node)
	if err := r.s.Cluster.Release(ctx, found.Resource.Clone, found.Node); err != nil {
		r.log.Infof("repair: constraint %s of an interrupted repair cannot be removed: %v", id, err)
		return false
	}
	r.log.Infof("repair: constraint %s of an interrupted repair is removed", id)
	return true
}

// foundToRepair is what a look has found, and the plan that a rejoin would have.
type foundToRepair struct {
	repair.Facts
	plan   rejoinPlan
	wishes choices
}

// look plans a rejoin, and judges whether it may be done without a person.
func (r *repairer) look(ctx context.Context) (found foundToRepair, now repair.Verdict) {
	idle := &idleWait{cluster: r.s.Cluster, say: r.c.say}
	var err error
	found.wishes = choices{checkpoint: true}
	found.RejoinFacts, found.plan, err = planForRejoin(ctx, r.s, found.wishes, r.c.now, idle)
	if err != nil {
		return found, repair.Verdict{Reason: console.FirstLine(err)}
	}
	allowed := survey.Parameters(found.Resource).Repair
	if allowed == metadata.RepairRewind {
		found.wishes.onlyRewind = true
		found.plan = planRejoin(found.RejoinFacts, found.wishes)
	}
	if found.Journal, err = past.Read(r.journal, r.recent); err != nil {
		return found, repair.Verdict{Reason: "the journal, which tells how often it was tried, cannot be read: " + console.FirstLine(err)}
	}
	found.Elapsed = r.c.now().Sub(r.began)
	return found, repair.Judge(allowed, found.Facts, r.c.now())
}

// repair makes new data as a rejoin does, and says what comes next.
func (r *repairer) repair(ctx context.Context, found foundToRepair) repair.Verdict {
	entry := past.Entry{
		Time: r.c.now(), Node: found.Node, Action: past.RepairAction, Repair: &past.Repair{Way: string(found.plan.Way)}, Diverged: found.divergence(),
	}
	if err := past.Append(r.journal, entry); err != nil { // without it nobody would know how often it was tried
		return repair.Verdict{Reason: "the journal cannot be written: " + console.FirstLine(err)}
	}
	r.set(ctx, found, election.StatusRepair.Text(fmt.Sprintf(" since %s (%s)", console.Time(entry.Time), found.plan.Way)))
	v := rejoinView{rejoinPlan: found.plan, Taken: found.Taken, Resource: found.Resource.Clone, primitive: found.Resource.Name}
	w := r.rejoin(found, v)
	_, err := w.carryOut(ctx)
	if err != nil {
		r.log.Infof("repair: %v", err)
	}
	entry.Took, entry.Text = r.c.now().Sub(entry.Time), w.v.Reason
	if w.v.idle { // something has changed, or another rejoin was faster: it was no attempt
		entry.Repair, entry.Diverged = nil, nil
	} else {
		entry.Repair = &past.Repair{
			Way: string(cmp.Or(w.v.Used, found.plan.Way)), Ended: ctx.Err() == nil && w.v.Cleared, Streams: w.v.Outcome == outcomeDone, Kept: w.v.Kept,
		}
	}
	if err := past.Append(r.journal, entry); err != nil {
		r.log.Infof("repair: the journal cannot be written: %v", err)
	}
	if entry.Repair != nil {
		if err := r.noteInCIB(ctx, found, entry); err != nil {
			r.log.Infof("repair: pgsqlms history on other nodes does not show this repair: %v", err)
		}
	}
	if w.v.Outcome != outcomeDone {
		return repair.Verdict{Reason: cmp.Or(w.v.Reason, string(w.v.Outcome))}
	}
	r.log.Warnf("this node's standby was repaired without a person (%s): %s", entry.Repair.Way, repairText(entry))
	r.tell(ctx, found, repairEvent{kind: eventRepaired, entry: entry})
	r.removeOld(found, entry)
	return repair.Verdict{Final: true}
}

// noteInCIB tells all nodes of this node's last repairs. It adds to what the CIB has, since the journal may be that of a
// new disk, and takes along what an earlier call could not write.
func (r *repairer) noteInCIB(ctx context.Context, found foundToRepair, last past.Entry) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*survey.PatientTool) // an interrupted repair is noted, too
	defer cancel()
	cib, err := r.s.Cluster.CIB(ctx)
	if err != nil {
		return err
	}
	if !cib.Quorum { // a write makes this copy of the CIB look newer, and it could replace the one with the later record
		return errors.New("this node has no quorum")
	}
	known := past.KnownRepairs(cib, found.Resource.Name, append(found.Journal, last))
	return r.s.Cluster.SetRepairs(ctx, found.Resource.Name, found.Node, past.RepairNotes(known, found.Node))
}

// giveUp says that a person has to come.
func (r *repairer) giveUp(ctx context.Context, found foundToRepair, why string) {
	r.show(ctx, found, "; not repaired without a person: "+why)
	if found.plan.Risk != "" {
		why += ocf.HelpMark + diagnosis.SaveFirst(found.Node)
	}
	r.log.Warnf("this node's standby is not repaired without a person: %s", why)
	r.tell(ctx, found, repairEvent{kind: eventNotRepaired, entry: past.Entry{Time: r.c.now(), Node: found.Node, Text: why, Diverged: found.divergence()}})
}

// show adds to the node's status why it is not repaired.
func (r *repairer) show(ctx context.Context, found foundToRepair, why string) {
	const mark = "; not repaired "
	base, _, _ := strings.Cut(found.CIB.Status(found.Node, found.Resource.Name), ocf.HelpMark)
	base, _, _ = strings.Cut(base, mark)
	if election.StatusCodeOf(base) == election.StatusRepair {
		base = ""
	}
	todo := "pgsqlms rejoin on this node"
	if found.plan.Risk != "" {
		todo = diagnosis.SaveFirst(found.Node)
	}
	r.set(ctx, found, strings.TrimPrefix(cmp.Or(found.plan.Ailment, base)+why, "; ")+ocf.HelpMark+todo)
}

// set gives the node a status, unless that is its last one.
func (r *repairer) set(ctx context.Context, found foundToRepair, text string) {
	if text == r.shown || found.Node == "" || found.Resource.Name == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, survey.PatientTool)
	defer cancel()
	if err := r.s.Cluster.SetStatus(ctx, found.Node, found.Resource.Name, text); err != nil {
		r.log.Infof("repair: the node's status cannot be shown (%s): %v", text, err)
		return
	}
	r.shown = text
}

// removeOld removes what earlier repairs have kept, but for the last ones.
func (r *repairer) removeOld(found foundToRepair, last past.Entry) {
	p := survey.Parameters(found.Resource)
	if p.IsWrong(metadata.RepairKeep) { // a mistyped number may be meant to keep more than the default does
		r.log.Infof("repair: old data stay: the parameter %s cannot be read", metadata.RepairKeep)
		return
	}
	there, err := pgrejoin.Of(found.Instance.Instance).OldData()
	for _, path := range repair.Superfluous(there, append(found.Journal, last), p.RepairKeep) {
		r.log.Infof("repair: removes %s, which an earlier repair has kept", path)
		if err = pgrejoin.Of(found.Instance.Instance).RemoveOldData(path); err != nil {
			break
		}
	}
	if err != nil {
		r.log.Infof("repair: old data stay: %v", err)
	}
}

// divergence is what only this node has.
func (f foundToRepair) divergence() *past.Divergence {
	d := cmp.Or(f.Upstream.Divergence, f.Asked.Divergence)
	if d == nil {
		return nil
	}
	return &past.Divergence{Left: d.Left, Bytes: d.Bytes}
}

// repairText says what has become of this node's own WAL, and of the old data.
func repairText(e past.Entry) string {
	text := "nothing was lost"
	if e.Diverged != nil {
		text = fmt.Sprintf("%d bytes of WAL after %s on timeline %s are not the primary's", e.Diverged.Bytes, e.Diverged.Left.LSN, e.Diverged.Left.Timeline)
	}
	if e.Repair != nil && e.Repair.Kept != "" {
		text += "; the old data are kept in " + e.Repair.Kept
	}
	return text
}

// isAgentsAlert says whether an alert runs this program.
func isAgentsAlert(a crm.Alert) bool { return filepath.Base(a.Path) == metadata.Name }
