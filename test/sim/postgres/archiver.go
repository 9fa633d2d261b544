package postgres

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/test/sim/machine"
)

const archiveTries = 3 // NUM_ARCHIVE_RETRIES

// archiver is a primary's archiver (pgarch.c). wake, pause and finish may be called on nil.
type archiver struct {
	*process
	server *server
	busy   bool
	paused bool // by SIGTERM
	stats  query.Archived
}

// store is archive_command.
func (c *Cluster) store(from *dataDir, name string) (taken bool) {
	if c.archiveDown || c.archive[name] && c.config.ArchiveRefusesCopies {
		return false
	}
	c.archive[name] = true
	if f := (datadir.WALFile{Name: name}); f.IsHistory() {
		c.archivedHistories[f.Timeline()] = from.history(f.Timeline())
	}
	return true
}

// ArchivedHistory returns the history file of a timeline that the archive has.
func (c *Cluster) ArchivedHistory(t wal.Timeline) (h wal.History, found bool) {
	h, found = c.archivedHistories[t]
	return h, found
}

// Unarchived returns the names of the complete segments in a node's history that the archive lacks, from the first
// record on.
func (c *Cluster) Unarchived(m *machine.Node) (names []string) {
	log := c.on(m).data.wal
	last := log.lastFlushed()
	h := c.on(m).data.history(last.timeline)
	for at := segmentStart(log.records[0].begin); at+segmentSize <= last.end; at += segmentSize {
		if name := segmentName(h.At(at+segmentSize), at); !c.archive[name] {
			names = append(names, name)
		}
	}
	return names
}

// KeptSegments returns how many segments the agent keeps for the archive on a node.
func (c *Cluster) KeptSegments(m *machine.Node) int { return len(c.on(m).data.kept()) }

// ArchivedTimelines returns the timelines that have a history file in the archive, in ascending order.
func (c *Cluster) ArchivedTimelines() []wal.Timeline {
	return slices.Sorted(maps.Keys(c.archivedHistories))
}

// ready returns the files that wait, in the order in which they are archived: history files first.
func (a *archiver) ready() (names []string) {
	for name, mark := range a.server.data.files {
		if mark == datadir.ArchiveReady {
			names = append(names, name)
		}
	}
	slices.SortFunc(names, func(x, y string) int { return cmp.Or(len(x)-len(y), cmp.Compare(x, y)) })
	return names
}

func (a *archiver) wake() {
	if a != nil && !a.busy {
		a.busy = true
		a.after(20*time.Millisecond, func() { a.work(1) })
	}
}

// work tries the first file that waits. After some failures it pauses until it is woken, or for a minute.
func (a *archiver) work(attempt int) {
	switch names := a.ready(); {
	case len(names) == 0 || a.paused:
		a.busy = false
	case a.archive(names[0]):
		a.after(20*time.Millisecond, func() { a.work(1) })
	case attempt < archiveTries:
		a.after(time.Second, func() { a.work(attempt + 1) })
	default:
		a.busy = false
		a.after(time.Minute, a.wake)
	}
}

func (a *archiver) archive(name string) bool {
	if !a.node.cluster.store(a.server.data, name) {
		a.stats.Failures++
		a.stats.LastFailed = name
		return false
	}
	a.stats.Files++
	a.server.data.files[name] = datadir.ArchiveDone
	return true
}

// pause has it archive nothing for a minute. The postmaster then starts another one.
func (a *archiver) pause() {
	if a != nil && !a.paused {
		a.paused = true
		a.after(time.Minute, func() {
			a.paused = false
			a.wake()
		})
	}
}

// finish is the last pass, after the shutdown checkpoint.
func (a *archiver) finish() {
	if a == nil || a.paused {
		return
	}
	for _, name := range a.ready() {
		if !a.archive(name) {
			return
		}
	}
}
