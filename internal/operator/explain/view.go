package explain

import (
	"time"

	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/history"
	"pgsqlms/internal/operator/cli"
	"pgsqlms/internal/wal"
)

// View is the result of `pgsqlms explain`, and its JSON.
type View struct {
	Taken    time.Time `json:"time"`
	AskedOn  string    `json:"asked_on"`
	Resource string    `json:"resource"`
	Asked    string    `json:"asked_about,omitempty"` // the node, where one was named

	Verdict string     `json:"verdict"` // one sentence
	Primary string     `json:"primary,omitempty"`
	Since   *time.Time `json:"primary_since"` // null: none, or not known
	// why no node is promoted, the most important cause first; with a primary, what endangers its role
	Because []cli.Remark `json:"because"`

	Nodes   []nodeVerdict `json:"nodes"`
	Changes []changeView  `json:"changes"` // the latest first
	Crashes []crashView   `json:"crashes"` // recovered in place, as many as --last says, the latest first
	Log     *logSpan      `json:"log"`     // the agent's journal on this node; null: there is none
	Notes   []string      `json:"notes"`   // commits at risk, what could not be read, and where the journal begins

	headline string // Verdict without what causes says
	causes   []diagnosis.Cause
	risks    []string // of Notes, those on lost commits
	verbose  bool
	dead     bool // the primary does not answer
}

// nodeVerdict says why a node is promoted or not.
type nodeVerdict struct {
	Node     string `json:"node"`
	Promoted bool   `json:"promoted"`
	// it is a primary that answers, or nothing known here prevents it; always false without a primary
	Could   bool         `json:"could_be_promoted"`
	Verdict string       `json:"verdict"`
	Because []cli.Remark `json:"because"` // what keeps it from being promoted
	Score   *int         `json:"promotion_score"`
	Vote    string       `json:"vote,omitempty"` // if no node is promoted: how far its WAL goes, by its own vote
}

// changeView is one change of the promoted role, or the current period without a primary.
type changeView struct {
	From     string       `json:"from,omitempty"`
	To       string       `json:"to,omitempty"` // empty: no node has been promoted yet
	Timeline wal.Timeline `json:"timeline,omitempty"`
	LSN      string       `json:"lsn,omitempty"`
	Reason   string       `json:"reason,omitempty"`

	Begun   *time.Time  `json:"begun"`            // the first sign of it that is known here
	Ended   *time.Time  `json:"ended"`            // null: it goes on, or is not known here
	AtLeast bool        `json:"begun_is_a_bound"` // it began then or before
	Spent   []spentView `json:"spent"`            // adds up to the time from begun to ended, or to now
	Steps   []stepView  `json:"steps"`
	// by node; the present ones while no node is promoted; null: not known
	Scores  map[string]int `json:"promotion_scores_before"`
	Why     []string       `json:"why_there"`
	Unknown []cli.Remark   `json:"unknown"` // what this node cannot tell, and where it can be told

	beginUnknown bool   // only a pending fencing is known, which Pacemaker shows without a time
	byWatchdog   bool   // the fencing was the wait for it
	reason       string // Reason for people
}

// spentView is the time that one part of a change took.
type spentView struct {
	On      history.Part `json:"on"`
	Seconds float64      `json:"seconds"`
}

// stepView is one event of a change.
type stepView struct {
	At      time.Time `json:"time"`
	Seconds *float64  `json:"took_seconds"` // null: it is a moment, or its begin or end is not known
	Node    string    `json:"node,omitempty"`
	What    string    `json:"what"`

	once  string // the text of one occurrence, if the step was repeated
	times int

	coarse bool // At is known to the second
}

// partText returns the printed name of a part.
func (c changeView) partText(p history.Part) string {
	switch p {
	case history.PartFencing:
		if c.byWatchdog {
			return "fencing (the wait for the watchdog)"
		}
	case history.PartStop:
		return "demote and stop"
	case history.PartFollowers:
		return "colocated resources"
	case history.PartNotify:
		return "notifications here"
	case history.PartPacemaker:
		return "the rest (Pacemaker, other nodes)"
	}
	return string(p)
}
