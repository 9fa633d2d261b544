// Package recordfile stores on a node's own disk what its elections rely on: the newest record that it has seen, the
// votes that it has cast since, and the LSN up to which it has flushed WAL. election.Stored has the rules.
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

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/sys/runner"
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

	// Copy is the path of a copy below /run. It holds what is known to be flushed, and can be read without waiting for
	// a disk.
	Copy string
}

// Of returns the record file of a resource, for a process with this environment.
func Of(environ []string, resource string) File {
	return named(environ, journal.FileName(resource)+".record")
}

// AddressBook returns the file beside it that has the last known addresses of the resource's hosts. For the resource
// "*", it returns patterns for the books of all resources.
func AddressBook(environ []string, resource string) names.Book {
	return names.Book(named(environ, journal.FileName(resource)+".addresses"))
}

// Changes returns the path of the file beside it that has the changes of the primary's configuration.
func Changes(environ []string, resource string) string {
	return named(environ, journal.FileName(resource)+".changes").Path
}

// Clients returns the path of the file beside it that has the last known connections to the resource of a virtual IP.
func Clients(environ []string, address string) string {
	return named(environ, journal.FileName(address)+".clients").Path
}

// BlockCopy returns the path of the file beside it that has the copy of the blocks of init and join.
func BlockCopy(environ []string, resource string) string {
	return named(environ, resource+".blocks").Path
}

func named(environ []string, name string) File {
	return File{
		Path: cmp.Or(runner.Variable(environ, DirVariable), DefaultDir) + "/" + name,
		Copy: cmp.Or(runner.Variable(environ, "HA_RSCTMP"), journal.DefaultRecentDir) + "/pgsqlms-" + name,
	}
}

// content is the file's format. Users have stored it, so the keys never change.
type content struct {
	Record                string                  `json:"record,omitempty"`
	System                string                  `json:"system,omitempty"`
	FlushedLSN            wal.LSN                 `json:"held,omitempty"`
	LastSerial            uint64                  `json:"last_serial,omitempty"`
	VotedFor              election.CandidateTerms `json:"voted_for,omitempty"`
	FollowsForeignPrimary bool                    `json:"follows_outside,omitempty"`
	InMajority            bool                    `json:"in_majority,omitempty"`
}

// Encode returns the text of the file, which is the same for the same content. Replace relies on that.
func Encode(stored election.Stored) string {
	c := content{
		System: stored.System, FlushedLSN: stored.FlushedLSN, LastSerial: stored.LastSerial, VotedFor: stored.VotedFor,
		FollowsForeignPrimary: stored.FollowsForeignPrimary, InMajority: stored.InMajority,
	}
	if stored.Record != nil {
		c.Record = stored.Record.String()
	}
	text, _ := json.Marshal(c) // strings and numbers have no error
	return string(text)
}

// Decode parses the text of the file. Example:
//
//	{"record":"serial=3 timeline=1 node=n1 revision=2 sync=n1:1:n2","last_serial":3,"voted_for":{"n2":1}}
func Decode(text []byte) (election.Stored, error) {
	var c content
	if err := json.Unmarshal(text, &c); err != nil {
		return election.Stored{}, err
	}
	stored := election.Stored{
		System: c.System, FlushedLSN: c.FlushedLSN, LastSerial: c.LastSerial, VotedFor: c.VotedFor,
		FollowsForeignPrimary: c.FollowsForeignPrimary, InMajority: c.InMajority,
	}
	if c.Record != "" {
		record, err := election.ParseRecord(c.Record)
		if err != nil {
			return election.Stored{}, err
		}
		stored.Record = &record
	}
	return stored, nil
}

// Read returns what is stored. It is empty, without an error, on a node that has stored nothing yet.
//
// If there was no space for the copy, Read uses the file itself. A monitor can then time out if its disk hangs, too.
func (f File) Read() (election.Stored, error) {
	// The copy comes first, so that a hung disk does not block the action. After a reboot there is no copy.
	if stored, err := read(f.Copy); err == nil {
		return stored, nil
	}
	stored, err := read(f.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return stored, nil
	case err != nil:
		return stored, fmt.Errorf("%s: %w", f.Path, err)
	}
	return stored, nil
}

// IsCopied reports whether the copy exists, so that Read does not touch the disk.
func (f File) IsCopied() bool {
	_, err := os.Lstat(f.Copy)
	return err == nil
}

func read(path string) (election.Stored, error) {
	opened, err := runner.OpenOwn(path, os.O_RDONLY)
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

// Replace writes after if the file still holds before, both in Encode's format, and returns once after is flushed. It
// may block uninterruptibly on a hung disk, so an action runs it in a separate process.
func (f File) Replace(before, after string) error {
	_ = os.MkdirAll(filepath.Dir(f.Copy), 0o755) // without it the file on the disk is read
	if err := os.MkdirAll(filepath.Dir(f.Path), 0o755); err != nil {
		return err
	}

	// 1. Make sure that no other process has written since the caller has read. Example: two processes on n3 read the
	// file. The first stores a vote for n2. The second then stores a higher flushed LSN, together with the votes that
	// it has read. That would undo the vote, although n2 may be promoted by it.
	lock, err := runner.TryLock(f.Path + ".lock")
	if runner.IsLocked(err) {
		return ErrChanged
	}
	if err != nil {
		return err
	}
	defer lock.Close()
	if present, _ := f.Read(); Encode(present) != before { // an unreadable file counts as empty and is replaced
		return ErrChanged
	}

	// 2. Make sure that there is a copy, so that readers do not see the new text before it is flushed. Example: n3
	// writes a vote for n2, and the flush fails. The next action would read the vote from the kernel's cache, and
	// publish it as stored, although a power loss can still erase it.
	f.keepCopy(before)

	// 3. Write and flush. If no new file can be made, as on a full disk, overwrite the old file in place.
	text := append([]byte(after), bytes.Repeat([]byte{' '}, max(0, minSize-len(after)))...)
	if err := f.rename(text); err != nil && flush(f.Path, os.O_WRONLY, text) != nil {
		return err
	}

	// 4. Only now let readers see the new text.
	f.keepCopy(after)
	return nil
}

// keepCopy updates the copy, or removes it if that fails, so that it is never stale.
func (f File) keepCopy(text string) {
	if runner.ReplaceFile(f.Copy, []byte(text)) != nil {
		_ = os.Remove(f.Copy)
	}
}

// rename replaces the file atomically, so that a power loss leaves the old file or the new file.
func (f File) rename(text []byte) error {
	_, statErr := os.Lstat(f.Path)
	next, dir := f.Path+".new", filepath.Dir(f.Path)
	defer os.Remove(next)
	// The content is flushed before the rename. Otherwise a power loss could leave an empty file under the real name.
	if err := flush(next, os.O_WRONLY|os.O_CREATE, text); err != nil {
		return err
	}
	if err := os.Rename(next, f.Path); err != nil {
		return err
	}
	// The rename lasts only when the directory is flushed. Example: n3 stores a vote for n2, n2 is promoted, and all
	// nodes lose power. If n3 came back with its previous file, the next election might not know of that promotion.
	if statErr != nil { // the file is new, so the directory may be new, too
		return errors.Join(flushDirectory(dir), flushDirectory(filepath.Dir(dir)))
	}
	return flushDirectory(dir)
}

func flush(path string, flags int, text []byte) error {
	opened, err := runner.OpenOwn(path, flags)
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
