package postgres

import (
	"cmp"
	"time"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/test/sim/machine"
)

// Denial is what a server does with connections from its own node.
type Denial int

// The denials.
const (
	Allow Denial = iota
	TooManyConnections
	BadAuth
	NoAnswer
)

// KillPostmaster sends it SIGKILL. A busy backend lives on for orphansFor, and a halted WAL receiver until it is
// killed.
func (c *Cluster) KillPostmaster(m *machine.Node, orphansFor time.Duration) {
	if p := c.on(m).postmaster; p != nil {
		p.kill(orphansFor)
	}
}

// KillBackend sends one SIGKILL. The postmaster then ends all other children and begins a crash recovery.
func (c *Cluster) KillBackend(m *machine.Node) {
	if s := c.on(m).server(); s != nil && s.open {
		s.postmaster.after(0, s.postmaster.restartAfterCrash)
	}
}

// SuspendPostmaster sends it SIGSTOP or SIGCONT. Its children go on.
func (c *Cluster) SuspendPostmaster(m *machine.Node, stopped bool) {
	n := c.on(m)
	switch p := n.postmaster; {
	case p == nil:
	case stopped:
		p.stopped = true
	default:
		p.resume()
		n.changed.Notify()
	}
}

// DamageWAL makes a flushed record after the last checkpoint unreadable, and reports whether there was one.
func (c *Cluster) DamageWAL(m *machine.Node) bool {
	n := c.on(m)
	log := &n.data.wal
	candidates := log.records[n.data.checkpoint.index+1 : log.flushed]
	if len(candidates) == 0 {
		return false
	}
	log.damaged = machine.Pick(n.random, candidates...)
	return true
}

// SetReplayRate sets how many bytes of WAL a node replays in a second; 0 is the usual rate.
func (c *Cluster) SetReplayRate(m *machine.Node, bytesPerSecond uint64) {
	c.on(m).replayRate = cmp.Or(bytesPerSecond, defaultReplayRate)
}

// SetLag delays each message that has WAL for a node.
func (c *Cluster) SetLag(m *machine.Node, lag time.Duration) { c.on(m).lag = lag }

// SetLinkRate sets how many bytes of WAL reach a node in a second; 0 is the usual rate.
func (c *Cluster) SetLinkRate(m *machine.Node, bytesPerSecond uint64) {
	c.on(m).linkRate = bytesPerSecond
}

// Deny keeps the agent out of its node's server. Clients and standbys notice nothing.
func (c *Cluster) Deny(m *machine.Node, denial Denial) {
	c.on(m).denial = denial
	c.on(m).changed.Notify()
}

// SetArchiveDown makes archive_command fail, or work again.
func (c *Cluster) SetArchiveDown(down bool) { c.archiveDown = down }

// DeliverHistory gives a node a history file, as its restore_command does.
func (c *Cluster) DeliverHistory(m *machine.Node, h wal.History) {
	c.on(m).data.writeHistory(h, m.Now(), datadir.ArchiveDone)
}
