package pg

import (
	"os"
	"path/filepath"
	"strings"

	"pgsqlms/internal/wal"
)

// A recovery asks the archive for each segment on the newest timeline first, and then on the older ones. It replays the file
// that it gets to the end, also past the place at which the history leaves that timeline (XLogFileReadAnyTLI in
// xlogrecovery.c). So an archive must not get WAL that the cluster does not have. Nothing is missing for that: the first
// segment of a new timeline begins with a copy of all that the old one has before the fork.

// ClusterLog is the WAL of the cluster, against which the files of a node's own are held.
type ClusterLog struct {
	History wal.History // the primary's
	Segment uint64      // bytes; 0 if unknown

	// Left is where the node's WAL leaves it; zero if it does not, or that is not known. Two timelines may have one number,
	// which the history does not show.
	Left wal.Position
}

// Split tells the files that the archive may get from those by which a recovery would leave the cluster's WAL.
func (c ClusterLog) Split(names []string) (shared, diverged []string) {
	for _, name := range names {
		if c.shares(name) {
			shared = append(shared, name)
		} else {
			diverged = append(diverged, name)
		}
	}
	return shared, diverged
}

func (c ClusterLog) shares(name string) bool {
	t := timelineOfFile(name)
	end, ends := c.History.SwitchPoint(t)
	known := ends || t == c.History.Timeline
	switch {
	case !known: // a recovery counts the histories up, so it needs that of a number which the cluster has skipped
		return LogFile{Name: name}.IsHistory() && t < c.History.Timeline
	case !c.Left.IsZero() && t > c.Left.Timeline:
		return false
	case LogFile{Name: name}.IsHistory(), strings.HasSuffix(name, ".backup"): // no WAL is in them
		return true
	case strings.HasSuffix(name, ".partial") && t < c.Left.Timeline: // the node has left that timeline where the cluster has
		return true
	case t == c.Left.Timeline:
		end, ends = c.Left.LSN, true
	}
	segment, _, _ := strings.Cut(name[8:], ".")
	return !ends || segment < wal.SegmentSuffix(end, c.Segment)
}

// SegmentSize is that of the first of these files that is a segment, for data without pg_control; 0 for none. It runs as the
// system user.
func SegmentSize(dir string, names []string) uint64 {
	for _, name := range names {
		if _, err := wal.TimelineOfSegment(name); err != nil {
			continue
		}
		if info, err := os.Lstat(filepath.Join(dir, "pg_wal", name)); err == nil && info.Size() > 0 {
			return uint64(max(info.Size(), 0))
		}
	}
	return 0
}
