// Package recordfile stores on a node's own disk what its elections rely on: the newest record that it has seen, the votes
// that it has cast since, and how much WAL it has held. election.Stored has the rules.
package recordfile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"pgsqlms/internal/command"
	"pgsqlms/internal/election"
	"pgsqlms/internal/past"
	"pgsqlms/internal/wal"
)

// DefaultDir belongs to root, and purging the package removes it. DirVariable in Pacemaker's environment overrides it.
const (
	DefaultDir  = "/var/lib/pgsqlms"
	DirVariable = "PGSQLMS_STATE_DIR"
)

// minSize is the size to which the file is padded, so that it can be overwritten in place on a full disk.
const minSize = 16 << 10

// File is the record file of one resource.
type File struct {
	Path string // on the disk

	// Copy is the path of a copy below /run. It holds what is known to be flushed, and can be read without waiting for a disk.
	Copy string
}

// Of returns the record file of a resource, for a process with this environment.
func Of(environ []string, resource string) File {
	name := past.FileName(resource) + ".record"
	return File{
		Path: cmp.Or(command.Variable(environ, DirVariable), DefaultDir) + "/" + name,
		Copy: cmp.Or(command.Variable(environ, "HA_RSCTMP"), past.DefaultRecentDir) + "/pgsqlms-" + name,
	}
}

// content is the file's format.
type content struct {
	Record                string                  `json:"record,omitempty"`
	System                string                  `json:"system,omitempty"`
	FlushedLSN            wal.LSN                 `json:"held,omitempty"`
	LastSerial            uint64                  `json:"last_serial,omitempty"`
	VotedFor              election.CandidateTerms `json:"voted_for,omitempty"`
	FollowsForeignPrimary bool                    `json:"follows_outside,omitempty"`
	InMajority            bool                    `json:"in_majority,omitempty"`
}

// Encode returns the text of the file, which is the same for the same content.
func Encode(s election.Stored) string {
	c := content{
		System: s.System, FlushedLSN: s.FlushedLSN, LastSerial: s.LastSerial, VotedFor: s.VotedFor, FollowsForeignPrimary: s.FollowsForeignPrimary, InMajority: s.InMajority,
	}
	if s.Record != nil {
		c.Record = s.Record.String()
	}
	text, _ := json.Marshal(c) // strings and numbers have no error
	return string(text)
}

// Decode parses the text of the file.
func Decode(text []byte) (election.Stored, error) {
	var c content
	if err := json.Unmarshal(text, &c); err != nil {
		return election.Stored{}, err
	}
	s := election.Stored{
		System: c.System, FlushedLSN: c.FlushedLSN, LastSerial: c.LastSerial, VotedFor: c.VotedFor, FollowsForeignPrimary: c.FollowsForeignPrimary, InMajority: c.InMajority,
	}
	if c.Record != "" {
		r, err := election.ParseRecord(c.Record)
		if err != nil {
			return election.Stored{}, err
		}
		s.Record = &r
	}
	return s, nil
}

// Read returns what is stored. It is empty, without an error, on a node that has stored nothing yet.
func (f File) Read() (election.Stored, error) {
	if s, err := read(f.Copy); err == nil {
		return s, nil
	}
	s, err := read(f.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return s, nil
	case err != nil:
		return s, fmt.Errorf("%s: %w", f.Path, err)
	}
	return s, nil
}

// IsCopied reports whether the copy exists, so that Read does not touch the disk.
func (f File) IsCopied() bool {
	_, err := os.Lstat(f.Copy)
	return err == nil
}

func read(path string) (election.Stored, error) {
	opened, err := command.OpenOwn(path, os.O_RDONLY)
	if err != nil {
		return election.Stored{}, err
	}
	defer opened.Close()
	text, err := io.ReadAll(io.LimitReader(opened, 64*minSize))
	if err != nil {
		return election.Stored{}, err
	}
	return Decode(text)
}

// ErrChanged means that another process has written the file since it was read, or is writing it.
var ErrChanged = errors.New("another process writes it")

// Replace writes after if the file still holds before, both in Encode's format, and returns once that is flushed. It may block
// uninterruptibly on a hung disk, so an action runs it in a separate process.
func (f File) Replace(before, after string) error {
	_ = os.MkdirAll(filepath.Dir(f.Copy), 0o755) // without it the file on the disk is read
	if err := os.MkdirAll(filepath.Dir(f.Path), 0o755); err != nil {
		return err
	}
	lock, err := command.TryLock(f.Path + ".lock")
	if command.IsLocked(err) {
		return ErrChanged
	}
	if err != nil {
		return err
	}
	defer lock.Close()
	if present, _ := f.Read(); Encode(present) != before { // an unreadable file counts as empty and is replaced
		return ErrChanged
	}
	f.keepCopy(before)
	text := append([]byte(after), bytes.Repeat([]byte{' '}, max(0, minSize-len(after)))...)
	if err := f.rename(text); err != nil && flush(f.Path, os.O_WRONLY, text) != nil {
		return err
	}
	f.keepCopy(after)
	return nil
}

// keepCopy updates the copy, or removes it if that fails, so that it is never stale.
func (f File) keepCopy(text string) {
	if command.ReplaceFile(f.Copy, []byte(text)) != nil {
		_ = os.Remove(f.Copy)
	}
}

// rename replaces the file atomically, so that a power loss leaves the old or the new one.
func (f File) rename(text []byte) error {
	_, unknown := os.Lstat(f.Path)
	next, dir := f.Path+".new", filepath.Dir(f.Path)
	defer os.Remove(next)
	if err := flush(next, os.O_WRONLY|os.O_CREATE, text); err != nil {
		return err
	}
	if err := os.Rename(next, f.Path); err != nil {
		return err
	}
	if unknown != nil { // the directory may be new, too
		return errors.Join(flushDirectory(dir), flushDirectory(filepath.Dir(dir)))
	}
	return flushDirectory(dir)
}

func flush(path string, flags int, text []byte) error {
	opened, err := command.OpenOwn(path, flags)
	if err != nil {
		return err
	}
	_, err = opened.WriteAt(text, 0)
	return errors.Join(err, opened.Truncate(int64(len(text))), opened.Sync(), opened.Close())
}

func flushDirectory(dir string) error {
	opened, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(opened.Sync(), opened.Close())
}
