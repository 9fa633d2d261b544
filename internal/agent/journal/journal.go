package journal

import (
	"errors"
	"sync"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/past"
	"pgsqlms/internal/wal"
	"pgsqlms/metadata"
)

// Journal collects what an action has to tell later. What changes something is written down
// always, a monitor only when it fails or has learned something: a healthy one costs
// nothing. All of it works without a journal.
type Journal struct {
	mu    sync.Mutex // an action that is given up may still be at work
	entry past.Entry
	told  bool // there is something to tell beside the result
	write func(past.Entry)
}

// New is for an action that begins now.
func New(req ocf.Request, write func(past.Entry)) *Journal {
	j := &Journal{entry: past.Entry{Time: time.Now(), Node: req.Node(), Action: req.Action}, write: write}
	if req.Action == metadata.Notify {
		j.entry.Phase = req.Notify.Phase()
	}
	if req.Action != metadata.Monitor {
		j.entry.Demotes, j.entry.Promotes = req.Notify.Demote, req.Notify.Promote
		j.entry.Planned = election.Classify(action.Lists(req.Notify)).Kind == election.Switchover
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
		return req.Notify.Phase() != "pre-start" && req.Notify.Phase() != action.PostPromote
	}
	return false
}

// End writes down how the action has ended.
func (j *Journal) End(code ocf.ExitCode, err error) {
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
func (j *Journal) tell(add func(e *past.Entry)) {
	if j == nil {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	add(&j.entry)
	j.told = true
}

// NotePosition tells how far this node's WAL went when it was asked.
func (j *Journal) NotePosition(p wal.Position) {
	j.tell(func(e *past.Entry) { e.Held = &p })
}

// NoteCandidate tells what kind of promotion this node takes its own for.
func (j *Journal) NoteCandidate(t election.Transition, held wal.Position, votes []election.Vote) {
	j.tell(func(e *past.Entry) {
		e.Kind, e.Held = t.Kind.String(), &held
		for _, v := range votes {
			e.Votes = append(e.Votes, past.Vote{Node: v.Node, Held: v.Position})
		}
	})
}

func (j *Journal) NoteOutcome(o election.Outcome) {
	j.tell(func(e *past.Entry) { e.Elected = &past.Elected{Winner: o.Winner, Text: o.String()} })
}

// NoteError tells of what went wrong in a notification, which always succeeds.
func (j *Journal) NoteError(err error) {
	j.tell(func(e *past.Entry) { e.Text = clipped(err) })
}

// clipped leaves of a reason what has room in the journal.
func clipped(err error) string {
	text := err.Error()
	return text[:min(len(text), 2000)]
}

func (j *Journal) NoteScores(scores map[string]int) {
	j.tell(func(e *past.Entry) { e.Scores = scores })
}

func (j *Journal) NoteNomination(node string) {
	j.tell(func(e *past.Entry) { e.Nominated = node })
}

func (j *Journal) NoteDivergence(d past.Divergence) {
	j.tell(func(e *past.Entry) { e.Diverged = &d })
}

// NoteRecord keeps the cluster's record where it tells of a promotion that the one before does
// not: an older agent that writes the record leaves out what was lost and why.
func (j *Journal) NoteRecord(before, now string) {
	r, err := election.ParseRecord(now)
	known, unknown := election.ParseRecord(before)
	if err != nil || unknown == nil && known.History.Same(r.History) && known.Node == r.Node && len(known.Past) >= len(r.Past) {
		return
	}
	j.tell(func(e *past.Entry) { e.Record = now })
}
