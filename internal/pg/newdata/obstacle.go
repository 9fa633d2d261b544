package newdata

import (
	"path"
	"slices"
	"strings"
)

// pg_rewind and pg_basebackup open a file only when they copy it, which is after their first change. So the files of
// both servers are tried beforehand: this node's by scanFiles, the primary's by a Trial.

// Obstacle is a file or directory on which pg_rewind or pg_basebackup would fail.
type Obstacle struct {
	Path string // relative to the data directory, through the links of pg_wal and the tablespaces
	Kind ObstacleKind
}

// ObstacleKind says what is wrong with a file, for the system user.
type ObstacleKind int

// The kinds of obstacles.
const (
	Unreadable ObstacleKind = iota // no right to read or list it
	Unopenable                     // the server cannot open it for another reason, such as a name in a wrong encoding
	Special                        // a socket, a FIFO or a device
	Doubtful                       // an empty file of the primary's that may be a FIFO; see Trial
	ReadOnly                       // a file of the data that cannot be written to
	Stuck                          // an immutable file, or a directory whose entries cannot be removed
)

// Text describes the obstacle in the data directory dir, whose owner is user.
func (o Obstacle) Text(dir, user string) string {
	return path.Join(dir, o.Path) + map[ObstacleKind]string{
		Unreadable: " cannot be read by " + user,
		Unopenable: " cannot be opened by PostgreSQL",
		Special:    " is a socket, a FIFO or a device",
		Doubtful:   " is empty, and may be a socket or a FIFO",
		ReadOnly:   " cannot be written to by " + user,
		Stuck:      " cannot be changed or removed by " + user,
	}[o.Kind]
}

// StopsClone reports whether pg_basebackup fails on this obstacle of its source. pg_rewind fails on all of them.
func (o Obstacle) StopsClone() bool { return o.Kind == Unreadable && isInBackup(o.Path) }

// IsData reports whether the obstacle is a part of the data, and none of the node's own files.
func (o Obstacle) IsData() bool { return isData(topOf(o.Path)) }

// IsLostAndFound reports whether the obstacle is a volume's lost+found, which no copy has.
func (o Obstacle) IsLostAndFound() bool { return path.Base(o.Path) == lostAndFound }

// AgainstClone returns those of a source's obstacles on which pg_basebackup fails.
func AgainstClone(all []Obstacle) []Obstacle {
	return slices.DeleteFunc(slices.Clone(all), func(o Obstacle) bool { return !o.StopsClone() })
}

func topOf(file string) string {
	top, _, _ := strings.Cut(file, "/")
	return top
}

// What neither program fetches (excludeDirContents and excludeFiles, in pg_rewind's filemap.c and in basebackup.c).
// pg_rewind lists those directories nevertheless.
var (
	unfetchedDirs = []string{
		"pg_dynshmem", "pg_notify", "pg_replslot", "pg_serial", "pg_snapshots", "pg_stat_tmp", "pg_subtrans",
	}
	unfetchedFiles = []string{
		"backup_label", "current_logfiles.tmp", "postgresql.auto.conf.tmp", "postmaster.opts", "postmaster.pid",
		"tablespace_map",
	}
)

// isFetched reports whether pg_rewind may read a file of its source.
func isFetched(file string) bool {
	name := path.Base(file)
	return !slices.Contains(unfetchedDirs, topOf(file)) && !slices.Contains(unfetchedFiles, name) &&
		!strings.HasPrefix(name, "pg_internal.init") && !strings.Contains(file, "/pgsql_tmp")
}

// isInBackup reports whether a base backup reads a file or directory. It leaves pg_wal out, and has of a tablespace
// only the directory of its version.
func isInBackup(file string) bool {
	parts := strings.Split(file, "/")
	besideVersion := parts[0] == tablespaceDir && len(parts) > 2 && !strings.HasPrefix(parts[2], "PG_")
	return isFetched(file) && parts[0] != walDir && !besideVersion
}
