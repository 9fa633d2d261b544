// Package restored runs restore_command outside PostgreSQL, to reach the WAL of a receiver such as Barman's, and keeps
// partial segments from PostgreSQL itself (filter.go).
package restored

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/volumes"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/pg/walfile"
	"pgsqlms/internal/sys/runner"
)

const (
	// Setting is the name of PostgreSQL's setting.
	Setting = "restore_command"

	// partialSuffix marks the segment that pg_receivewal is writing.
	partialSuffix = ".partial"

	// codeAbsent is the exit code for a missing file, of cp, barman-wal-restore and pgBackRest. The last two have
	// others for a server that they cannot reach. WAL-G has it for an error, and 74 for a missing file.
	codeAbsent = 1
)

// NeverArchived is a timeline whose history file no archive has.
const NeverArchived wal.Timeline = math.MaxUint32

// ErrAbsent means that restore_command has failed as it does for a file that does not exist. Some commands do the same
// when they cannot reach the archive.
var ErrAbsent = errors.New("restore_command finds no such file")

// exitError is an exit code other than 0 and codeAbsent.
type exitError struct {
	code int
	error
}

// FailAlike reports whether restore_command has run to its end twice, and has failed with the same exit code.
func FailAlike(a, b error) bool {
	var one, other exitError
	return errors.Is(a, ErrAbsent) && errors.Is(b, ErrAbsent) ||
		errors.As(a, &one) && errors.As(b, &other) && one.code == other.code
}

// ErrNoCommand means that there is no restore_command to run.
var ErrNoCommand = errors.New("restore_command is not set")

// Segment is a segment file that restore_command has delivered.
type Segment struct {
	Name     string  // under which it was delivered
	End      wal.LSN // of the last record that lies wholly in it; zero if there is none
	Complete bool    // the WAL goes on in the next segment
}

// Reaches reports whether the segment has all whole records up to a receiver's flush position in it. A position at the
// end of a page may lie within a record.
func (s Segment) Reaches(flushed wal.LSN) bool {
	return s.Complete || s.End >= flushed || flushed%walfile.PageSize == 0
}

// PassesForComplete reports whether PostgreSQL would get this partial segment, too, because it comes under the plain
// name.
func (s Segment) PassesForComplete() bool {
	return !s.Complete && !strings.HasSuffix(s.Name, partialSuffix)
}

// Archive is what an instance's restore_command reaches.
type Archive struct {
	config  pg.Config
	line    string
	control datadir.ControlData

	partial string // the last segment that was delivered only with partialSuffix
}

// Open reads restore_command from the configuration files. The server may run with another value.
func Open(ctx context.Context, i *pg.Instance) (*Archive, error) {
	values, err := i.Settings(ctx, Setting)
	if err != nil {
		return nil, err
	}
	if values[Setting] == "" {
		return nil, ErrNoCommand
	}
	control, err := i.Control(ctx)
	if err == nil {
		err = control.CheckSegmentSize()
	}
	return &Archive{config: i.Config(), line: values[Setting], control: control}, err
}

// SegmentSize returns the size of a segment in bytes.
func (a *Archive) SegmentSize() uint64 { return a.control.Segment }

// Segment fetches the segment that has the byte at a position, or else the partial one. If that is asked for again, its
// name is tried first, because each call may log in to another machine.
func (a *Archive) Segment(ctx context.Context, at wal.Position) (Segment, []byte, error) {
	name := at.SegmentFile(a.control.Segment)
	other := name + partialSuffix
	if other == a.partial {
		name, other = other, name
	}
	data, err := a.file(ctx, name)
	if errors.Is(err, ErrAbsent) {
		name = other
		data, err = a.file(ctx, name)
	}
	if err != nil {
		return Segment{}, nil, err
	}
	if strings.HasSuffix(name, partialSuffix) {
		a.partial = name
	}
	c, err := walfile.ReadSegment(data)
	start, system := at.LSN-at.LSN%wal.LSN(a.control.Segment), strconv.FormatUint(c.System, 10)
	if err == nil && c.Start != 0 && (c.Start != start || system != a.control.SystemIdentifier) {
		err = fmt.Errorf("found WAL of system %s from %s on, expected that of %s from %s on", system, c.Start,
			a.control.SystemIdentifier, start)
	}
	if err != nil {
		return Segment{}, nil, fmt.Errorf("%s from restore_command: %w", name, err)
	}
	return Segment{Name: name, End: c.End, Complete: c.Complete}, data, nil
}

// History fetches the text of a history file.
func (a *Archive) History(ctx context.Context, t wal.Timeline) (string, error) {
	data, err := a.file(ctx, t.HistoryFile())
	return string(data), err
}

// CheckAbsent fails unless a missing file gives ErrAbsent. A command that has another exit code for that may give
// ErrAbsent for an error.
func (a *Archive) CheckAbsent(ctx context.Context) error {
	_, err := a.History(ctx, NeverArchived)
	switch {
	case errors.Is(err, ErrAbsent):
		return nil
	case err == nil:
		err = errors.New("restore_command has succeeded")
	}
	return fmt.Errorf("a missing file must give exit code %d: %w", codeAbsent, err)
}

// Has reports whether restore_command delivers a file, or has begun to when ctx ends. As for PostgreSQL, every exit
// code but zero means that the file is missing.
func (a *Archive) Has(ctx context.Context, name string) (has bool, err error) {
	temporary, path, remove := a.temporaryFile()
	defer remove()
	result, err := a.config.RunWALCommand(ctx, a.line, name, temporary)
	if !query.IsTimeout(err) {
		return err == nil && result.Code == 0, err
	}
	_ = runner.AsUser(a.config.User, func() error {
		for _, begun := range filesFor(path) {
			info, err := os.Lstat(begun)
			has = has || err == nil && info.Size() > 0
		}
		return nil
	})
	return has, err
}

// temporaryFile returns a name for restore_command to write to, relative to the data directory and as a full path.
// PostgreSQL removes such a file that is left after a crash (RemoveTempXlogFiles).
func (a *Archive) temporaryFile() (relative, path string, remove func()) {
	relative = "pg_wal/xlogtemp." + rand.Text()
	path = filepath.Join(a.config.DataDir, relative)
	return relative, path, func() {
		_ = runner.AsUser(a.config.User, func() error {
			for _, written := range filesFor(path) {
				_ = os.Remove(written)
			}
			return nil
		})
	}
}

// roomyFile is temporaryFile, but on another file system if pg_wal has no room. A node with a full disk must find out
// that the archive has a segment before it removes its own copy.
func (a *Archive) roomyFile() (name, path string, remove func()) {
	hasRoom := func(dir string) bool {
		free, err := volumes.FreeSpace(dir)
		return err == nil && free >= 2*a.control.Segment
	}
	places, dir := []string{filepath.Join(a.config.DataDir, "pg_wal"), "/tmp", "/dev/shm"}, ""
	err := runner.AsUser(a.config.User, func() (err error) {
		if n := slices.IndexFunc(places, hasRoom); n > 0 {
			dir, err = os.MkdirTemp(places[n], "pgsqlms-")
		}
		return err
	})
	if err != nil || dir == "" {
		return a.temporaryFile()
	}
	path = filepath.Join(dir, "restored")
	return path, path, func() { _ = runner.AsUser(a.config.User, func() error { return os.RemoveAll(dir) }) }
}

// filesFor returns the files that restore_command has written for a path. Some programs use a longer name first.
func filesFor(path string) (found []string) {
	names, _ := safefile.ListNames(filepath.Dir(path))
	for _, name := range names {
		if strings.HasPrefix(name, filepath.Base(path)) {
			found = append(found, filepath.Join(filepath.Dir(path), name))
		}
	}
	return found
}

// file runs restore_command for one name.
func (a *Archive) file(ctx context.Context, name string) ([]byte, error) {
	c := a.config
	temporary, path, remove := a.roomyFile()
	defer remove()
	result, err := c.RunWALCommand(ctx, a.line, name, temporary)
	switch {
	case query.IsTimeout(err):
		return nil, fmt.Errorf("restore_command has not delivered %s in time: %w", name, context.DeadlineExceeded)
	case err != nil:
		return nil, fmt.Errorf("restore_command, for %s: %w", name, err)
	case result.Code == codeAbsent:
		return nil, ErrAbsent
	case result.Code != 0:
		return nil, exitError{result.Code, fmt.Errorf("restore_command has ended with exit code %d for %s: %s",
			result.Code, name, cmp.Or(runner.FirstLine(result.Stderr), "it says nothing"))}
	}
	data, err := safefile.ReadAs(c.User, path, wal.MaxSegmentSize)
	if err != nil {
		return nil, fmt.Errorf("restore_command has succeeded for %s: %w", name, err)
	}
	return data, nil
}
