package postgres

import (
	"errors"
	"maps"
	"slices"

	"pgsqlms/internal/pg"
	"pgsqlms/test/sim/machine"
)

// StartByHand is pg_ctl start, on a node that runs.
func (c *Cluster) StartByHand(m *machine.Node) {
	if m.Running() {
		c.on(m).launch(nil)
	}
}

// StopByHand is pg_ctl stop. It does not wait.
func (c *Cluster) StopByHand(m *machine.Node, mode pg.ShutdownMode) {
	if p := c.on(m).postmaster; p != nil {
		p.after(0, func() { p.signal(mode) })
	}
}

// PromoteByHand is pg_ctl promote, and reports whether the order was given.
func (c *Cluster) PromoteByHand(m *machine.Node) bool { return c.on(m).orderPromotion() == nil }

// AlterSystem changes a setting in postgresql.auto.conf, and has a running server reload it.
func (c *Cluster) AlterSystem(m *machine.Node, name, value string) {
	n := c.on(m)
	if n.data.autoConf[name] = value; n.postmaster != nil {
		n.postmaster.reload()
	}
}

// SetRejoining creates or removes the directory in which a rejoin works. While it is there, the agent refuses a start.
func (c *Cluster) SetRejoining(m *machine.Node, rejoining bool) { c.on(m).data.rejoining = rejoining }

// Rewind makes a node's data a standby's of a primary again, as a rejoin does: by pg_rewind, or by a base backup if the WAL since
// the last common checkpoint is gone. The node keeps its own settings, and loses its slots.
func (c *Cluster) Rewind(m, from *machine.Node) error {
	n, source := c.on(m), c.on(from).data
	switch {
	case n.processes().Running():
		return errors.New("PostgreSQL runs on the data directory")
	case !c.AcceptsWrites(from) || !c.world.Data.Reaches(m, from):
		return errors.New("the source is no primary that can be reached")
	}
	d := n.data
	start := source.checkpoint
	for start.prev != nil && (!start.isCheckpoint() || !d.wal.holds(start)) {
		start = start.prev
	}
	if d.rewound = start.begin >= source.wal.oldest && d.system == source.system; !d.rewound {
		start, d.system = source.checkpoint, source.system
	}
	d.wal = walLog{records: slices.Clone(source.wal.records[:source.wal.flushed]), flushed: source.wal.flushed, oldest: source.wal.oldest}
	d.histories, d.files, d.slots = maps.Clone(source.histories), maps.Clone(source.files), map[string]*slot{}
	for name := range d.files {
		d.files[name] = pg.ArchiveDone
	}
	d.state, d.checkpoint, d.minRecovery = pg.StateArchiveRecovery, start, d.wal.last().position()
	d.pidFile, d.standbySignal, d.promoteFile, d.backupLabel = 0, true, false, true
	if d.rewound && c.config.BusyRewinds {
		n.leaveOutLatestWAL(source)
	}
	return nil
}
