package rejoin

import (
	"cmp"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/shared/procedure"
)

// rejoinResult is what a rejoin has done, and how it has ended. The repair process decides by it, and View shows it.
type rejoinResult struct {
	// resource: the clone's name
	// outcome: `done`, `nothing`, `dry run`, `refused`, `declined`, `interrupted`, `failed`, `not streaming`
	// seconds: from the request to the end
	procedure.Summary

	// the method that was used in the end: `rewind` or `clone`
	Used   assess.Way `json:"used,omitempty"`
	Copied uint64     `json:"bytes_copied,omitempty"`  // the bytes that were copied or fetched
	Kept   string     `json:"old_data_kept,omitempty"` // where the old data is
	// after a rejoin in place: the directory whose pg_wal holds the WAL that only this node had
	KeptWAL string `json:"diverged_wal_kept,omitempty"`
	// how many WAL files the rejoin has archived, which this node had left unarchived as the primary
	Archived int `json:"wal_files_archived,omitempty"`
	// the files for which archive_command failed; the archive may already have them
	Unarchived     []string `json:"wal_files_not_archived,omitempty"`
	keptUnarchived string   // the directory in which unarchived segments wait for the agent
	// the files after the point where this node diverged; they are not archived, because a restore would follow them
	Withheld []string `json:"wal_files_diverged,omitempty"`
	// the last WAL file of the old data, which is incomplete and in no archive
	Partial string `json:"last_wal_file,omitempty"`
	// where the rest of the old data is, if it could not be removed completely
	Left string `json:"old_data_left,omitempty"`
	// the directory with the unfinished work of this rejoin; while it exists, the instance is not started
	HalfDone string `json:"half_done,omitempty"`
	// the rejoin has failed or was interrupted, but the new data is already in the data directory; always false after a
	// success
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
