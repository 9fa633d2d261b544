package explain

import (
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/text/console"
)

// RepairView is an automatic repair, or an attempt at one.
type RepairView struct {
	At      time.Time `json:"time"`
	Node    string    `json:"node"`             // whose data was repaired
	Way     string    `json:"way"`              // `rewind`, `clone`, `sweep`
	Streams bool      `json:"streams"`          // the standby streamed again
	Reason  string    `json:"reason,omitempty"` // why the standby did not stream again
	Left    string    `json:"lsn,omitempty"`    // where that node's WAL diverged from the primary's
	// WAL that only that node had; null if the node had not diverged
	LostBytes *uint64 `json:"wal_lost_bytes"`
	Kept      string  `json:"old_data_kept,omitempty"` // where the old data was put on that node
	// the repair was in place, so old_data_kept has only the diverged WAL
	OnlyWAL bool `json:"only_wal_kept,omitempty"`
}

func RepairsOf(repairs []journal.Entry) []RepairView {
	all := []RepairView{}
	for _, e := range repairs {
		v := RepairView{
			At: e.Time, Node: e.Node, Way: e.Repair.Way, Streams: e.Repair.Streams, Reason: e.Text, Kept: e.Repair.Kept,
			OnlyWAL: e.Repair.OnlyWAL,
		}
		if e.Diverged != nil {
			v.Left, v.LostBytes = e.Diverged.Left.LSN.String(), &e.Diverged.Bytes
		}
		if !e.Repair.Ended {
			v.Reason = "it was interrupted, or is under way"
		}
		all = append(all, v)
	}
	return all
}

func (v HistoryView) RepairRemarks() (all []cli.Remark) {
	for _, one := range v.Repairs {
		text := console.Time(one.At) + ", " + one.Way + ": "
		switch {
		case !one.Streams:
			text += "failed: " + one.Reason
		case one.LostBytes != nil:
			text += console.Bytes(*one.LostBytes) + " of WAL from " + one.Left + " on were not the primary's"
		default:
			text += "nothing was lost"
		}
		if one.OnlyWAL {
			text += "; that WAL: " + one.Kept
		} else if one.Kept != "" {
			text += "; old data: " + one.Kept
		}
		all = append(all, cli.Remark{Node: one.Node, Text: text})
	}
	return all
}
