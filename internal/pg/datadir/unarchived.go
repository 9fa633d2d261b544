package datadir

import (
	"os"
	"path/filepath"
	"strings"

	"pgsqlms/internal/pg/wal"
)

// Recovery requests each segment from the archive on the newest timeline first, then on older ones. It replays the file
// it gets to the end, even past the point where the history leaves that timeline (XLogFileReadAnyTLI in
// xlogrecovery.c). So the archive must not get WAL that the cluster does not have. Nothing is lost by that: the first
// segment of a new timeline starts with a copy of the old one up to the fork.

// ClusterWAL describes the cluster's WAL, to compare a node's own WAL files with.
type ClusterWAL struct {
	History wal.History // the primary's
	Segment uint64      // bytes; 0 if unknown

	// Left is where the node's WAL diverges; zero if it does not or that is unknown. Two timelines may share an ID,
	// which the history does not show.
	Left wal.Position
}

// Split separates the files that may be archived from those that would lead a recovery away from the cluster's WAL.
func (c ClusterWAL) Split(names []string) (shared, diverged []string) {
	for _, name := range names {
		if c.shares(name) {
			shared = append(shared, name)
		} else {
			diverged = append(diverged, name)
		}
	}
	return shared, diverged
}

func (c ClusterWAL) shares(name string) bool {
	t := timelineOfFile(name)
	end, ends := c.History.SwitchPoint(t)
	known := ends || t == c.History.Timeline
	switch {
	case !known: // the primary archives a placeholder for a number that the cluster has skipped
		return false
	case !c.Left.IsZero() && t > c.Left.Timeline:
		return false
	case WALFile{Name: name}.IsHistory(), strings.HasSuffix(name, ".backup"): // no WAL is in them
		return true
	case strings.HasSuffix(name, ".partial") && t < c.Left.Timeline:
		// the node has left that timeline where the cluster has
		return true
	case t == c.Left.Timeline:
		end, ends = c.Left.LSN, true
	}
	segment, _, _ := strings.Cut(name[8:], ".")
	return !ends || segment < wal.SegmentSuffix(end, c.Segment)
}

// Withhold removes the marks as ready from the files in pg_wal that are not the cluster's. It must precede a call of
// archive_command for any file there: pgBackRest with archive-async, and WAL-G, also send the other files that are
// marked beside it.
//
// If this WAL becomes the cluster's after all, it is still archived; see Unmarked.
func (d *Dir) Withhold(of ClusterWAL) error {
	return d.AsUser(func() error { return of.withhold(d.Path(archiveStatus)) })
}

// withhold is Withhold for a directory of marks. It runs as the system user.
func (c ClusterWAL) withhold(status string) error {
	_, diverged := c.Split(readyIn(status))
	for _, name := range diverged {
		if err := markFile(filepath.Join(status, name), Unmarked); err != nil {
			return err
		}
	}
	return nil
}

// SegmentSize returns the size of the first segment among the files, for data without pg_control; 0 if there is none.
// It runs as the system user.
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
