package unlogged

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/runner"
)

// These paths are relative to the data directory.
const (
	markDir    = "global/" + keptDir // exists as long as any second name may
	noteFile   = markDir + "/note"   // exists while the files are complete, and may be moved back
	movingFile = markDir + "/moving" // the note's name while they are moved back
)

// note says which state of the instance the kept files belong to.
type note struct {
	Timeline  uint32 `json:"timeline"`
	End       uint64 `json:"end"`       // of the shutdown checkpoint
	Checksums bool   `json:"checksums"` // pg_checksums skips the kept files
	Files     int    `json:"files"`
}

func (n note) end() wal.Position {
	return wal.Position{Timeline: wal.Timeline(n.Timeline), LSN: wal.LSN(n.End)}
}

func (n note) write(dataDir string) error {
	text, err := json.Marshal(n)
	if err != nil {
		return err
	}
	return safefile.CreateOnce(dataDir, filepath.Join(dataDir, noteFile), string(text)+"\n")
}

// readNote reads the note. One that a power loss has cut short counts as missing.
func readNote(dataDir string) (n note, err error) {
	text, err := safefile.Read(filepath.Join(dataDir, noteFile), safefile.MaxSmall)
	if err == nil && json.Unmarshal(text, &n) != nil {
		return note{}, fs.ErrNotExist
	}
	return n, err
}

// Kept is what an instance has of kept files.
type Kept struct {
	Any bool         // there may be files, of use or not
	End wal.Position // a promotion at this position moves them back; zero if none does

	Moving bool // a promotion is moving them back, or has failed at that
}

// Usable reports whether a promotion may move the files back.
func (k Kept) Usable() bool { return k.End != wal.Position{} }

// IsOutdated reports whether there are files that a server with this status has no use for: it is a primary, or has
// replayed WAL of another one.
func (k Kept) IsOutdated(s query.Status) bool {
	switch {
	case !s.InRecovery:
		return k.Any
	case k.Usable():
		return s.Replay != nil && *s.Replay > k.End.LSN
	}
	return k.Any && !k.Moving
}

// Look returns what an instance has of kept files. If it has none, that takes one system call.
func Look(i *pg.Instance) (k Kept, err error) {
	c := i.Config()
	err = runner.AsUser(c.User, func() error {
		if _, err := os.Lstat(filepath.Join(c.DataDir, markDir)); err != nil {
			return unlessMissing(err)
		}
		k.Any = true
		n, err := readNote(c.DataDir)
		_, moving := os.Lstat(filepath.Join(c.DataDir, movingFile)) // after the note, which gets this name
		k.End, k.Moving = n.end(), moving == nil
		return errors.Join(unlessMissing(err), unlessMissing(moving))
	})
	return k, err
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
