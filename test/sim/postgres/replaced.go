package postgres

import (
	"maps"
	"slices"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/test/sim/machine"
)

// The functions in this file replace the data of a node on which PostgreSQL does not run. The configuration stays.

const otherSystemIdentifier = "7300000000000000002"

// InitDB gives a node an empty instance. Its WAL is the first record alone, which all instances share in the model.
func (c *Cluster) InitDB(m *machine.Node) {
	d := c.on(m).data
	empty := newDataDir(d.wal.records[0], false, d.conf)
	empty.system, empty.autoConf = otherSystemIdentifier, d.autoConf
	*d = *empty
}

// IsOtherSystem reports whether a node has the instance that InitDB has made.
func (c *Cluster) IsOtherSystem(m *machine.Node) bool { return c.on(m).data.system != systemIdentifier }

// IsBaseBackup reports whether a node's data is a base backup that has not run yet.
func (c *Cluster) IsBaseBackup(m *machine.Node) bool {
	return c.on(m).data.backupLabel && !c.on(m).data.rewound
}

// RestoreSnapshot takes a node's data back to a moment at which its WAL ended before an LSN, and reports whether there
// was one.
func (c *Cluster) RestoreSnapshot(m *machine.Node, before wal.LSN) bool {
	n := c.on(m)
	earlier := min(n.data.wal.after(max(before, 1)-1), n.data.wal.flushed)
	if earlier == 0 {
		return false
	}
	n.data.goBack(earlier - 1 - n.random.IntN(min(earlier, machine.Pick(n.random, 1, 20, earlier))))
	return true
}

// RestoreBackup gives a node a base backup of any age.
func (c *Cluster) RestoreBackup(m *machine.Node) {
	d := c.on(m).data
	c.RestoreSnapshot(m, d.wal.lastFlushed().end+1)
	d.rewound = false
	d.state, d.minRecovery, d.standbySignal, d.backupLabel = datadir.StateArchiveRecovery,
		d.wal.last().position(), true, true
}

// goBack makes the data what it was when a record had just been flushed, as after a crash.
func (d *dataDir) goBack(index int) {
	d.wal.truncate(index + 1)
	last := d.wal.last()
	for d.checkpoint = last; !d.checkpoint.isCheckpoint(); {
		d.checkpoint = d.checkpoint.prev
	}
	wasPrimary := !d.standbySignal && d.checkpoint.timeline == d.newestTimeline()
	d.wal.oldest, d.wal.damaged = min(d.wal.oldest, segmentStart(d.checkpoint.begin)), nil
	d.files, d.slots, d.promoteFile, d.rewound = map[string]datadir.ArchiveMark{}, map[string]*slot{}, false, false
	d.archiveEnd, d.linked = wal.Position{}, nil
	for _, t := range slices.Collect(maps.Keys(d.histories)) {
		if d.files[t.HistoryFile()] = datadir.ArchiveDone; t > last.timeline {
			d.removeHistory(t)
		}
	}
	d.state, d.minRecovery = datadir.StateInProduction, wal.Position{}
	if !wasPrimary {
		d.state, d.minRecovery, d.standbySignal = datadir.StateArchiveRecovery, d.checkpoint.position(), true
	}
}
