package journal

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"pgsqlms/internal/text/secret"
)

// DefaultDir holds the journals, next to PostgreSQL's startup output. It belongs to root, and purging the package
// removes it. DirVariable in Pacemaker's environment selects another directory.
const (
	DefaultDir  = "/var/log/pgsqlms"
	DirVariable = "PGSQLMS_LOG_DIR"
)

// Path returns the path of a resource's journal, which only root may read. At maxJournalBytes the file is rotated, and
// one older file is kept.
func Path(dir, resource string) string {
	return filepath.Join(dir, FileName(resource)+".journal")
}

// FileName turns a resource's name into a single path component.
func FileName(resource string) string { return strings.ReplaceAll(resource, "/", "_") }

func olderPath(path string) string { return path + ".1" }

const (
	// maxJournalBytes holds some thousand actions: a role change has ten on each node.
	maxJournalBytes = 512 << 10

	// maxEntryBytes is longer than any entry.
	maxEntryBytes = 16 << 10

	// repeatInterval is how long a monitor that fails like the previous one is not written again. Pacemaker may be
	// configured to let it fail forever.
	repeatInterval = time.Hour
)

// Append appends an entry to a journal and flushes it. It can block on hung storage, so actions write only to memory:
// see Note and Store.
func Append(path string, e Entry) error {
	line, err := json.Marshal(e)
	if err != nil {
		return err
	}
	line = secret.HideJSON(line)
	if len(line) >= maxEntryBytes {
		return fmt.Errorf("an entry of %d bytes, expected less than %d", len(line), maxEntryBytes)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	// Writers lock the directory, so that none writes to a journal that is being rotated.
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX); err != nil {
		return err
	}
	f, size, err := openToAppend(path)
	if err != nil {
		return err
	}
	defer f.Close()
	last := lastLine(f, size)
	if repeats(last, e) {
		return nil
	}
	if len(last) > 0 && last[len(last)-1] != '\n' {
		line = append([]byte("\n"), line...) // the previous writer was killed in the middle of a line
	}
	_, err = f.Write(append(line, '\n'))
	return errors.Join(err, f.Sync())
}

// openToAppend opens the journal, and rotates it first if it is full.
func openToAppend(path string) (f *os.File, size int64, err error) {
	for range 2 {
		f, err = os.OpenFile(path, os.O_RDWR|os.O_APPEND|os.O_CREATE|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0o600)
		if err != nil {
			return nil, 0, err
		}
		info, err := f.Stat()
		if err == nil && !info.Mode().IsRegular() {
			err = fmt.Errorf("%s: not a regular file", path)
		}
		if err != nil {
			f.Close()
			return nil, 0, err
		}
		if info.Size() < maxJournalBytes {
			return f, info.Size(), nil
		}
		f.Close()
		if err := os.Rename(path, olderPath(path)); err != nil {
			return nil, 0, err
		}
	}
	return nil, 0, fmt.Errorf("%s: is full again", path)
}

// lastLine returns the last line of a file, with its newline if it has one.
func lastLine(f io.ReaderAt, size int64) []byte {
	end := make([]byte, min(size, maxEntryBytes))
	if _, err := f.ReadAt(end, size-int64(len(end))); err != nil && !errors.Is(err, io.EOF) {
		return nil
	}
	before := bytes.TrimSuffix(end, []byte("\n"))
	return end[bytes.LastIndexByte(before, '\n')+1:]
}

// repeats reports whether e is a monitor that recently failed in the same way as the last entry.
func repeats(last []byte, e Entry) bool {
	var before Entry
	if e.Action != "monitor" || e.Record != "" || json.Unmarshal(last, &before) != nil {
		return false
	}
	age := e.Time.Sub(before.Time)
	return before.Action == e.Action && before.Code == e.Code && before.Reason == e.Reason &&
		before.Nominated == e.Nominated && age >= 0 && age < repeatInterval
}

// Read returns the entries of a journal, including those not stored yet, the oldest first. A missing journal has no
// entries.
func Read(journal, recent string) (entries []Entry, err error) {
	for _, file := range []string{olderPath(journal), journal, movingPath(recent), olderPath(recent), recent} {
		found, fileErr := readEntries(file)
		entries, err = append(entries, found...), errors.Join(err, fileErr)
	}
	return mergeEntries(entries, false), err
}

// readEntries reads one file. It skips lines that cannot be parsed, such as one cut off by a power loss.
func readEntries(file string) (entries []Entry, err error) {
	text, err := readFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for line := range bytes.Lines(text) {
		var e Entry
		if json.Unmarshal(line, &e) == nil && e.Action != "" && !e.Time.IsZero() {
			entries = append(entries, e)
		}
	}
	return entries, err
}

func readFile(path string) ([]byte, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = fmt.Errorf("%s: not a regular file", path)
	}
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(f, maxJournalBytes+maxEntryBytes))
}
