package journal

import (
	"path/filepath"

	"pgsqlms/internal/pg/wal"
)

// RepairAction is the Action of journal entries for an automatic repair. Each repair writes two, and the second
// replaces the first.
const RepairAction = "repair"

// Repair is an automatic rebuild of this node's data that the agent has done or attempted.
type Repair struct {
	Way     string `json:"way"`                // as in rewind
	Ended   bool   `json:"ended"`              // false if it is running, or was interrupted
	Streams bool   `json:"streams"`            // the standby streams again
	Kept    string `json:"kept,omitempty"`     // where the old data are
	OnlyWAL bool   `json:"only_wal,omitempty"` // Kept has only the diverged WAL, after a repair in place

	Timeline   wal.Timeline `json:"timeline,omitempty"`    // of the primary; a stored entry may lack it
	SourceLost bool         `json:"source_lost,omitempty"` // it has failed because the primary was gone
}

// RepairLock returns the path of the file that the repair process keeps locked as long as it lives. dir is the run-time
// directory of the resource agents.
func RepairLock(dir, resource string) string {
	return filepath.Join(dir, "pgsqlms-"+FileName(resource)+".repair")
}

// Repairs returns the entries of repairs, the oldest first.
func Repairs(journal []Entry) (found []Entry) {
	for _, e := range journal {
		if e.Action == RepairAction && e.Repair != nil {
			found = append(found, e)
		}
	}
	return found
}
