package record

import (
	"errors"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
)

// Recorder reads the record, and is its only writer on this node.
type Recorder struct {
	action.Env
	Disk       system.RecordFile
	Program    string // this agent's version
	State      state.Section[State]
	Attributes *attribute.Publisher
	Journal    *action.Journal
	Peers      *peers.View
	Server     *server.View
	Cause      *CauseFinder
}

// KeepsList reports whether the agent manages synchronous_standby_names. An invalid value of the parameter sync changes
// nothing: replication that the record shows as asynchronous stays so, and any other keeps its safeguards and its
// current list. A typing error must not turn the safeguards off.
func (rc *Recorder) KeepsList() bool {
	if rc.Conf.SyncUnknown() {
		record := rc.Stored().Record
		return record == nil || record.Synchronous()
	}
	return rc.Conf.Sync != ""
}

// TermByClock returns a term derived from the clock. It is later than any term begun by votes, and than one derived a
// second ago.
//
// It orders elections that have no voter in common. Example, with two nodes and sync=strict: n1 is elected by its own
// vote, stores its promotion, and is lost. Within the same minute n2 is elected by its own vote. If both took the same
// term, the record of n1 could win when n1 returns. So the unit is a second.
func (rc *Recorder) TermByClock() election.Term { return election.Term(rc.Host.Now().Unix()) }

// ErrSuperseded is the reason why a primary that has been replaced does not write the record.
var ErrSuperseded = errors.New("the cluster's record names a later primary")
