package action

import (
	"errors"
	"sync"
	"time"

	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/store/journal"
	"pgsqlms/metadata"
)

// Journal collects the entry of one action. An action that changes something is always recorded. A monitor is recorded
// only if it fails or notes something, so a healthy one costs nothing. The Note methods may be called on a nil Journal.
type Journal struct {
	mu         sync.Mutex // an action that has timed out may still be running
	entry      journal.Entry
	noteworthy bool // the entry is written whatever the result
	write      func(journal.Entry)
}

// NewJournal returns the Journal of an action that begins now. It records the beginning of an action that changes
// something.
func NewJournal(req ocf.Request, write func(journal.Entry)) *Journal {
	j := &Journal{entry: journal.Entry{Time: time.Now(), Node: req.Node(), Action: req.Action}, write: write}
	if req.Action == metadata.Notify {
		j.entry.Phase = req.Notify.Phase()
	}
	if req.Action != metadata.Monitor {
		j.entry.Demotes, j.entry.Promotes = req.Notify.Demote, req.Notify.Promote
		j.entry.Planned = election.Classify(Lists(req.Notify)).Kind == election.Switchover
	}
	if isAlwaysRecorded(req) {
		begun := j.entry
		begun.Begun = true
		j.write(begun)
		j.noteworthy = true
	}
	return j
}

// isAlwaysRecorded reports whether an action is recorded whatever its result. The pre-start and post-promote
// notifications reach every node, and get an entry only if they have something to report.
func isAlwaysRecorded(req ocf.Request) bool {
	switch req.Action {
	case metadata.Start, metadata.Stop, metadata.Promote, metadata.Demote:
		return true
	case metadata.Notify:
		return req.Notify.Phase() != "pre-start" && req.Notify.Phase() != PostPromote
	}
	return false
}

// End writes the entry with the action's result, if it is to be recorded.
func (j *Journal) End(code ocf.ExitCode, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	e := j.entry
	e.Took, e.Code = time.Since(e.Time), int(code)
	if err != nil {
		e.Text = truncate(err)
	}
	if refused, ok := errors.AsType[*ocf.Error](err); ok {
		e.Reason = refused.Name
	}
	failed := err != nil && e.Action == metadata.Monitor && code != ocf.NotRunning
	if j.noteworthy || failed {
		j.write(e)
	}
}

// add changes the entry, and marks it to be written.
func (j *Journal) add(change func(e *journal.Entry)) {
	if j == nil {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	change(&j.entry)
	j.noteworthy = true
}

// NotePosition notes this node's WAL position when it voted.
func (j *Journal) NotePosition(p wal.Position) {
	j.add(func(e *journal.Entry) { e.EndOfWAL = &p })
}

// NoteCandidate notes how this candidate has classified its promotion, its WAL position, and the votes.
func (j *Journal) NoteCandidate(t election.Transition, held wal.Position, votes []election.Vote) {
	j.add(func(e *journal.Entry) {
		e.Kind, e.EndOfWAL = t.Kind.String(), &held
		for _, v := range votes {
			e.Votes = append(e.Votes, journal.Vote{Node: v.Node, EndOfWAL: v.Position})
		}
	})
}

// NoteOutcome notes the result of an election.
func (j *Journal) NoteOutcome(o election.Outcome) {
	j.add(func(e *journal.Entry) { e.Elected = &journal.Elected{Winner: o.Winner, Text: o.String()} })
}

// NoteError notes an error in a notification, which always succeeds.
func (j *Journal) NoteError(err error) {
	j.add(func(e *journal.Entry) { e.Text = truncate(err) })
}

// truncate returns as much of an error's text as an entry has room for.
func truncate(err error) string {
	text := err.Error()
	return text[:min(len(text), 2000)]
}

// NoteScores notes the promotion scores that were written.
func (j *Journal) NoteScores(scores map[string]int) {
	j.add(func(e *journal.Entry) { e.Scores = scores })
}

// NoteNomination notes the node that was nominated for promotion.
func (j *Journal) NoteNomination(node string) {
	j.add(func(e *journal.Entry) { e.Nominated = node })
}

// NoteDivergence notes that this node's WAL has diverged from the primary's.
func (j *Journal) NoteDivergence(d journal.Divergence) {
	j.add(func(e *journal.Entry) { e.Diverged = &d })
}

// NoteRecord notes the cluster's record if it describes a promotion that the previous one does not. The record itself
// keeps only the latest promotions.
func (j *Journal) NoteRecord(before, now string) {
	r, err := election.ParseRecord(now)
	previous, beforeErr := election.ParseRecord(before)
	if err != nil || beforeErr == nil && previous.History.Same(r.History) && previous.Node == r.Node &&
		len(previous.Past) >= len(r.Past) {
		return
	}
	j.add(func(e *journal.Entry) { e.Record = now })
}
