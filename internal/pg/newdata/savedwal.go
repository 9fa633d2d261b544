package newdata

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/pg/walfile"
)

// WALSelection says which WAL a rejoin in place saves. The zero value saves none.
type WALSelection struct {
	Diverged bool    // the segments that end after From
	From     wal.LSN // the fork; zero if it is not known

	// Also are further segments, which the archive lacked. Only the stored note of a safety copy has any, and that copy
	// may be their last one.
	Also []string `json:",omitempty"`
}

// Segment is a file in pg_wal that holds WAL.
type Segment = walfile.Written

func (s WALSelection) has(one Segment) bool {
	return s.Diverged && one.End() > s.From || slices.Contains(s.Also, one.Name)
}

// Bytes returns the size of the selected segments.
func (s WALSelection) Bytes(of []Segment) (bytes uint64) {
	for _, one := range of {
		if s.has(one) {
			bytes += one.Size
		}
	}
	return bytes
}

// namesIn returns the names of the selected segments in a pg_wal, which may be missing.
func (s WALSelection) namesIn(ctx context.Context, log string) (map[string]bool, error) {
	all, err := walfile.ListWritten(ctx, log)
	names := map[string]bool{}
	for _, one := range all {
		if s.has(one) {
			names[one.Name] = true
		}
	}
	return names, ignoreNotExist(err)
}

func isHistoryFile(name string) bool { return strings.HasSuffix(name, ".history") }

// save copies the selected segments of a data directory to a new directory, with the history files. Without such
// segments it creates nothing. It runs as the system user.
func (s WALSelection) save(ctx context.Context, dir, to string) error {
	from := filepath.Join(dir, walDir)
	names, err := s.namesIn(ctx, from)
	if err != nil {
		return err
	}
	if err := os.RemoveAll(to); err != nil || len(names) == 0 {
		return err
	}
	if err := os.Mkdir(to, 0o700); err != nil {
		return err
	}
	if err := copyEntries(ctx, from, to, func(name string) bool {
		return names[name] || isHistoryFile(name)
	}); err != nil {
		return err
	}
	return safefile.SyncDirectory(filepath.Dir(to))
}
