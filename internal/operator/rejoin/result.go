package rejoin

import (
	"cmp"

	"pgsqlms/internal/operator/procedure"
	"pgsqlms/internal/operator/rejoin/assess"
)

// rejoinResult is what a rejoin has done, and how it has ended. The repair process decides by it, and View shows it.
type rejoinResult struct {
	// `done`, `nothing`, `dry run`, `refused`, `declined`, `interrupted`, `failed`, `not streaming`
	Outcome procedure.Outcome `json:"outcome"`
	Reason  string            `json:"reason,omitempty"`
	Seconds float64           `json:"seconds,omitempty"` // from the request to the end
	// how the data was made in the end: `rewind` or `clone`
	Used   assess.Way `json:"used,omitempty"`
	Copied uint64     `json:"bytes_copied,omitempty"`  // or fetched
	Kept   string     `json:"old_data_kept,omitempty"` // where the old data is
	// after a rejoin in place: the directory whose pg_wal has what only this node had
	KeptWAL string `json:"diverged_wal_kept,omitempty"`
	// that this node had not archived as the primary
	Archived int `json:"wal_files_archived,omitempty"`
	// those that archive_command did not take; the archive may have them
	Unarchived []string `json:"wal_files_not_archived,omitempty"`
	// past the fork: not archived, because a restore would follow them
	Withheld []string `json:"wal_files_diverged,omitempty"`
	// of the old data: it is not complete, and in no archive
	Partial string `json:"last_wal_file,omitempty"`
	// where what could not be removed of the old data is
	Left string `json:"old_data_left,omitempty"`
	// where work was left that keeps the instance from starting
	HalfDone string `json:"half_done,omitempty"`
	// set only with the outcomes `failed` and `interrupted`; false after a success
	Placed bool `json:"new_data_in_place"`
	// the command has removed its own constraint; false if it made none
	Cleared    bool   `json:"constraint_removed"`
	ClearError string `json:"constraint_error,omitempty"`

	keptSafetyCopy bool // Kept is a safety copy, which the repair process cuts down once the node streams

	promoted   bool // the instance has become the primary before it streamed
	unchanged  bool // the rejoin ended before it changed anything
	prevented  bool // it has begun, and met an obstacle before its first change; see errPrevented
	sourceLost bool // it has failed because the primary was gone
}

// kept returns the directory with what is kept of the old data; empty if there is none.
func (r rejoinResult) kept() string { return cmp.Or(r.Kept, r.KeptWAL) }
