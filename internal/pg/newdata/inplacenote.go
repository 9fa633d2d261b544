package newdata

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"pgsqlms/internal/pg/safefile"
)

const noteFile = "in-place"

// inPlaceNote is on disk from before the first change of the data until they have the node's own files again.
type inPlaceNote struct {
	// pg_rewind or pg_basebackup is done, and the data are on disk
	Filled      bool        `json:"filled"`
	Tablespaces Tablespaces `json:"tablespaces,omitempty"` // the links to them may be gone
}

// readNote returns the note in a work directory, and whether there is one. One that cannot be read counts as that of
// unusable data. A work directory that the system user cannot search has none: no rejoin gets past it, and the data may
// be whole.
func readNote(work string) (note inPlaceNote, found bool) {
	path := filepath.Join(work, noteFile)
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) ||
		errors.Is(err, fs.ErrPermission) {
		return note, false
	}
	text, err := safefile.Read(path, safefile.MaxLarge)
	if err != nil || json.Unmarshal(text, &note) != nil {
		return inPlaceNote{}, true
	}
	return note, true
}

// note writes the note durably, after all that was saved. It runs as the system user.
func (p *InPlace) note(filled bool) error {
	text, err := json.Marshal(inPlaceNote{Filled: filled, Tablespaces: p.tablespaces})
	if err != nil {
		return err
	}
	return safefile.Replace(filepath.Join(p.r.work, noteFile), string(text)+"\n", 0o600)
}

func removeNote(work string) error {
	if err := os.Remove(filepath.Join(work, noteFile)); err != nil {
		return err
	}
	return safefile.SyncDirectory(work)
}

func errHalfChanged(dir string) error {
	return fmt.Errorf(
		"an interrupted rejoin has changed %s in place, expected complete data; to do: pgsqlms rejoin --in-place", dir)
}
