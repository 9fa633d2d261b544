package agent

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/command"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/past"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
	"pgsqlms/metadata"
)

// journal collects what an action has to tell later. What changes something is written down
// always, a monitor only when it fails or has learned something: a healthy one costs
// nothing. All of it works without a journal.
type journal struct {
	mu    sync.Mutex // an action that is given up may still be at work
	entry past.Entry
	told  bool // there is something to tell beside the result
	write func(past.Entry)
}

// newJournal is for an action that begins now.
func newJournal(req ocf.Request, write func(past.Entry)) *journal {
	j := &journal{entry: past.Entry{Time: time.Now(), Node: req.Node(), Action: req.Action}, write: write}
	if req.Action == metadata.Notify {
		j.entry.Phase = req.Notify.Phase()
	}
	if req.Action != metadata.Monitor {
		j.entry.Demotes, j.entry.Promotes = req.Notify.Demote, req.Notify.Promote
		j.entry.Planned = election.Classify(lists(req.Notify)).Kind == election.Switchover
	}
	if changes(req) {
		begun := j.entry
		begun.Begun = true
		j.write(begun)
		j.told = true
	}
	return j
}

// changes says whether an action belongs to the past of the cluster however it ends. Before a
// start and after a promotion every node is notified, and has nothing to say of it.
func changes(req ocf.Request) bool {
	switch req.Action {
	case metadata.Start, metadata.Stop, metadata.Promote, metadata.Demote:
		return true
	case metadata.Notify:
		return req.Notify.Phase() != "pre-start" && req.Notify.Phase() != postPromote
	}
	return false
}

// end writes down how the action has ended.
func (j *journal) end(code ocf.ExitCode, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	e := j.entry
	e.Took, e.Code = time.Since(e.Time), int(code)
	if err != nil {
		e.Text = clipped(err)
	}
	var refused *ocf.Error
	if errors.As(err, &refused) {
		e.Reason = refused.Name
	}
	failed := err != nil && e.Action == metadata.Monitor && code != ocf.NotRunning
	if j.told || failed {
		j.write(e)
	}
}

// tell adds to the entry.
func (j *journal) tell(add func(e *past.Entry)) {
	if j == nil {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	add(&j.entry)
	j.told = true
}

// holds tells how far this node's WAL went when it was asked.
func (j *journal) holds(p wal.Position) {
	j.tell(func(e *past.Entry) { e.Held = &p })
}

// candidate tells what kind of promotion this node takes its own for.
func (j *journal) candidate(t election.Transition, held wal.Position, votes []election.Vote) {
	j.tell(func(e *past.Entry) {
		e.Kind, e.Held = t.Kind.String(), &held
		for _, v := range votes {
			e.Votes = append(e.Votes, past.Vote{Node: v.Node, Held: v.Position})
		}
	})
}

func (j *journal) elected(o election.Outcome) {
	j.tell(func(e *past.Entry) { e.Elected = &past.Elected{Winner: o.Winner, Text: o.String()} })
}

// troubled tells of what went wrong in a notification, which always succeeds.
func (j *journal) troubled(err error) {
	j.tell(func(e *past.Entry) { e.Text = clipped(err) })
}

// clipped leaves of a reason what has room in the journal.
func clipped(err error) string {
	text := err.Error()
	return text[:min(len(text), 2000)]
}

func (j *journal) scores(scores map[string]int) {
	j.tell(func(e *past.Entry) { e.Scores = scores })
}

func (j *journal) nominated(node string) {
	j.tell(func(e *past.Entry) { e.Nominated = node })
}

func (j *journal) diverged(d past.Divergence) {
	j.tell(func(e *past.Entry) { e.Diverged = &d })
}

// record keeps the cluster's record where it tells of a promotion that the one before does
// not: an older agent that writes the record leaves out what was lost and why.
func (j *journal) record(before, now string) {
	r, err := election.ParseRecord(now)
	known, unknown := election.ParseRecord(before)
	if err != nil || unknown == nil && known.History.Same(r.History) && known.Node == r.Node && len(known.Past) >= len(r.Past) {
		return
	}
	j.tell(func(e *past.Entry) { e.Record = now })
}

// promotion is what the cluster's record is to tell of the one that begins now.
func (vt *electionVoter) promotion(to string, before *election.Record) election.Promotion {
	t := vt.req.transition()
	p := election.Promotion{Time: vt.host.Now().Unix(), From: vt.cause.oldPrimary(t, before), To: to, Lost: vt.lost}
	switch {
	case t.Kind == election.Switchover: // it has proved to hold everything
		p.Lost = election.Loss{Known: true, Settled: true}
	case t.Kind == election.Recovery && (p.Lost.Settled || !before.Synchronous()): // it has replayed its own, and no voter holds more
		p.Lost.Known, p.Lost.Settled = true, p.Lost.Settled || p.Lost.Bytes == 0
	}
	return p
}

// tellOutcome keeps what an election knows of what its winner lacks.
func (vt *electionVoter) tellOutcome(o election.Outcome) {
	vt.journal.elected(o)
	vt.lost = election.Loss{Bytes: o.MayBeLost, Known: o.MayBeLost > 0, Settled: o.Settled && !o.Unproved}
}

// publish has the other nodes know how much this one holds that nobody else has, and whether it ran without a standby.
func (dv *divergenceJudge) publish(ctx context.Context, found pg.Divergence) {
	d := past.Divergence{Left: found.Left, Bytes: found.Bytes, Alone: dv.ranAlone(ctx)}
	dv.journal.diverged(d)
	ctx, cancel := dv.req.finalContext(ctx)
	defer cancel()
	self, err := dv.req.nodeName(ctx)
	if err == nil && dv.records.keepsList() { // first: without it the divergence passes for a harmless one
		err = dv.crm.SetPrivate(ctx, self, crm.AloneAttribute(dv.req.Instance), d.AloneText())
	}
	if err == nil {
		err = dv.crm.SetPrivate(ctx, self, crm.DivergedAttribute(dv.req.Instance), d.String())
	}
	if err != nil {
		dv.log.Debugf("the other nodes are not told what was lost: %v", err)
	}
}

// ranAlone reads this node's own setting from its files, since a diverged instance may not run.
func (dv *divergenceJudge) ranAlone(ctx context.Context) past.Alone {
	if !dv.records.keepsList() {
		return past.NotAlone
	}
	ctx, cancel := dv.req.finalContext(ctx)
	defer cancel()
	settings, err := dv.db.Settings(ctx, listSetting)
	return past.AloneBy(settings[listSetting], err)
}

// noteDown writes an entry where no storage can hold it up. An action is not worth less without it.
func noteDown(journal system.Journal, p Process, req ocf.Request, log *ocf.Logger) func(past.Entry) {
	recent := recentJournal(p.Environ, req)
	return func(e past.Entry) {
		if err := journal.Note(recent, e); err != nil {
			log.Debugf("history and explain will not know of this action: %v", err)
		}
	}
}

func recentJournal(environ []string, req ocf.Request) string {
	return past.RecentPath(cmp.Or(command.Variable(environ, "HA_RSCTMP"), past.DefaultRecentDir), req.Instance)
}

// storeJournalLater is for a monitor, after a role change.
func (a *agent) storeJournalLater(ctx context.Context) {
	if !a.host.ToStore(past.RecentPath(a.dir.name(), a.req.Instance)) {
		return
	}
	if err := a.launcher.start(ctx, journalAction); err != nil {
		a.log.Debugf("the journal is not stored: %v", err)
	}
}

// storeJournal is the process that it starts.
func storeJournal(_ context.Context, sys system.System, p Process, req ocf.Request, _ *ocf.Logger) ocf.ExitCode {
	dir := cmp.Or(command.Variable(p.Environ, past.DirVariable), past.DefaultDir)
	if sys.Host.Store(recentJournal(p.Environ, req), past.Path(dir, req.Instance)) != nil {
		return ocf.ErrGeneric
	}
	return ocf.Success
}
