package archive

import (
	"slices"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

// segments names the segments along the primary's history: those that a restore asks for.
type segments struct {
	wal.History
	size wal.LSN // of each, in bytes
}

// name returns the name of the segment that begins at an LSN. The one in which a timeline was left is the new
// timeline's, which begins with a copy of the old one's.
func (s segments) name(start wal.LSN) string {
	return wal.Position{Timeline: s.At(start + s.size), LSN: start}.SegmentFile(uint64(s.size))
}

// start returns where a segment begins, and whether it is one of these.
func (s segments) start(name string) (wal.LSN, bool) {
	p, err := wal.ParseSegmentFile(name, uint64(s.size))
	return p.LSN, err == nil && s.name(p.LSN) == name
}

// first returns where the first segment of the primary's own timeline begins.
func (s segments) first() wal.LSN { return s.floor(s.Parent().End) }

func (s segments) floor(l wal.LSN) wal.LSN { return l - l%s.size }

// reach returns up to where the archive has these segments, if it has the WAL up to a position; zero for a position on
// another history. A former primary may have archived WAL past the point at which its timeline was left.
func (s segments) reach(p wal.Position) wal.LSN {
	if end, left := s.SwitchPoint(p.Timeline); left {
		return min(p.LSN, s.floor(end))
	} else if p.Timeline != s.Timeline {
		return 0
	}
	return p.LSN
}

// reachOfLatest is reach for the furthest of a stored position and of the last archived files that were published.
func (s segments) reachOfLatest(stored wal.Position, published map[string]string) wal.LSN {
	end := s.reach(stored)
	for _, name := range published {
		if p, err := wal.ParseSegmentFile(name, uint64(s.size)); err == nil {
			p.LSN += s.size
			end = max(end, s.reach(p))
		}
	}
	return end
}

// archivedByMarks returns up to where a primary's marks say that the archive has the WAL; zero if they say nothing.
func (s segments) archivedByMarks(files []datadir.WALFile) (end wal.LSN) {
	if lacksHistory(files) {
		return 0
	}
	for _, f := range files {
		start, own := s.start(f.Name)
		switch {
		case !own:
		case f.Mark != datadir.ArchiveDone:
			return start
		default:
			end = start + s.size
		}
	}
	return end
}

// lacksHistory reports whether a history file waits for the archive. The archive's end must not advance then, because
// the next primary takes the history files before that end for archived.
func lacksHistory(files []datadir.WALFile) bool {
	return slices.ContainsFunc(files, func(f datadir.WALFile) bool {
		return f.IsHistory() && f.Mark != datadir.ArchiveDone
	})
}

// pending returns the files of timelines before t that the archive may lack.
func pending(files []datadir.WALFile, t wal.Timeline) (names []string) {
	for _, f := range files {
		if f.Mark != datadir.ArchiveDone && f.Timeline() < t {
			names = append(names, f.Name)
		}
	}
	return names
}
