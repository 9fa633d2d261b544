package explain

import (
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/rolechanges"
	"pgsqlms/internal/pg/wal"
)

// View is the result of `pgsqlms explain`, and its JSON.
type View struct {
	Taken    time.Time `json:"time"`
	AskedOn  string    `json:"asked_on"`
	Resource string    `json:"resource"`
	// the node that was named on the command line, if any
	Asked string `json:"asked_about,omitempty"`

	Verdict string     `json:"verdict"` // one sentence
	Primary string     `json:"primary,omitempty"`
	Since   *time.Time `json:"primary_since"` // null if there is no primary, or the time is not known
	// why no node is promoted, the most important cause first; if there is a primary, what could make it lose that role
	Because []cli.Remark `json:"because"`

	Nodes   []nodeVerdict `json:"nodes"`
	Changes []changeView  `json:"changes"` // the changes of the primary, the latest first
	// crashes after which the primary was restarted in place, the latest first; --last limits their number
	Crashes []crashView `json:"crashes"`
	// the file in which the agent notes its actions on this node (its journal); null if there is none
	Log *logSpan `json:"log"`
	// notes on commits that are at risk, on what could not be read, and on when the journal begins
	Notes []string `json:"notes"`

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
	// true for a primary that answers, and for a standby if nothing known here prevents its promotion; always false
	// while there is no primary
	Could   bool         `json:"could_be_promoted"`
	Verdict string       `json:"verdict"`
	Because []cli.Remark `json:"because"` // what keeps it from being promoted
	Score   *int         `json:"promotion_score"`
	// while there is no primary: how far the node's WAL goes, according to its vote
	Vote string `json:"vote,omitempty"`
}

// changeView is one change of the promoted role, or the current period without a primary.
type changeView struct {
	From     string       `json:"from,omitempty"`
	To       string       `json:"to,omitempty"` // empty: no node has been promoted yet
	Timeline wal.Timeline `json:"timeline,omitempty"`
	LSN      string       `json:"lsn,omitempty"`
	Reason   string       `json:"reason,omitempty"`

	Begun *time.Time `json:"begun"` // the earliest sign of the change that this node knows of
	// null if the change is still under way, or its end is not known here
	Ended   *time.Time `json:"ended"`
	AtLeast bool       `json:"begun_is_a_bound"` // the change may have begun earlier than begun says
	// what the time was spent on; the parts add up to the time from begun to ended, or until now
	Spent []spentView `json:"spent"`
	Steps []stepView  `json:"steps"`
	// each node's score before the change, or its current score while no node is promoted; null if not known
	Scores map[string]int `json:"promotion_scores_before"`
	Why    []string       `json:"why_there"`
	// what cannot be determined on this node, and where to ask instead
	Unknown []cli.Remark `json:"unknown"`

	beginUnknown bool   // only a pending fencing is known, which Pacemaker shows without a time
	byWatchdog   bool   // the fencing was the wait for it
	reason       string // Reason for people
}

// spentView is the time that one part of a change took.
type spentView struct {
	On      rolechanges.Part `json:"on"`
	Seconds float64          `json:"seconds"`
}

// stepView is one event of a change.
type stepView struct {
	At time.Time `json:"time"`
	// null if the step has no duration, or if its beginning or end is not known
	Seconds *float64 `json:"took_seconds"`
	Node    string   `json:"node,omitempty"`
	What    string   `json:"what"`

	once  string // the text of one occurrence, if the step was repeated
	times int

	coarse bool // At is known to the second
}

// partText returns the printed name of a part.
func (c changeView) partText(p rolechanges.Part) string {
	switch p {
	case rolechanges.PartFencing:
		if c.byWatchdog {
			return "fencing (the wait for the watchdog)"
		}
	case rolechanges.PartStop:
		return "demote and stop"
	case rolechanges.PartFollowers:
		return "colocated resources"
	case rolechanges.PartNotify:
		return "notifications here"
	case rolechanges.PartPacemaker:
		return "the rest (Pacemaker, other nodes)"
	}
	return string(p)
}
