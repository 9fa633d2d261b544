package rejoin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"pgsqlms/internal/pg/safefile"
)

// noSync keeps pg_basebackup and pg_rewind from syncing what they have written, because flush does that.
const noSync = "--no-sync"

// flush writes the data that a program has left in dir to disk, with their WAL and tablespaces. It gives up after stall
// without a finished file.
//
// An fsync of each file would have the disk empty its cache each time. So flush syncs each file system once. On older
// kernels that can miss two kinds of errors. Meanwhile, flush therefore waits for the writes of each file, which also
// shows progress. At the end it syncs one file in each directory, which fails if the journal or the disk's cache has.
func (d *DataDir) flush(ctx context.Context, dir string, stall time.Duration) error {
	ctx, alive, end := untilStalled(ctx, stall)
	defer end(nil)
	f := flusher{disk: d.disk, alive: alive, fail: end, begun: map[uint64]bool{}}
	done := make(chan error, 1)
	go func() { done <- d.asUser(func() error { return f.run(ctx, dir) }) }()
	var err error
	select {
	case err = <-done:
	case <-ctx.Done(): // a sync that hangs cannot be ended, and changes nothing
	}
	if err = cmp.Or(context.Cause(ctx), err); err != nil {
		return fmt.Errorf("the data in %s cannot be written to disk: %w", dir, err)
	}
	return nil
}

// disk has the calls of a flush, see package safefile.
type disk struct {
	fileSystemOf   func(dir *os.File) (safefile.FileSystem, error)
	syncFileSystem func(dir *os.File) error
	awaitWrites    func(dir *os.File, name string) error
	sync           func(path string) error
}

var realDisk = disk{safefile.FileSystemOf, safefile.SyncFileSystem, safefile.AwaitWrites, safefile.Sync}

// flusher is the state of one flush.
type flusher struct {
	disk
	alive func()
	fail  func(error)
	begun map[uint64]bool // the devices whose file systems are being synced
	syncs sync.WaitGroup
	last  []string // what is synced after the file systems
}

// run runs as the system user.
func (f *flusher) run(ctx context.Context, dir string) error {
	places := []string{dir}
	if _, err := os.Readlink(filepath.Join(dir, walDir)); err == nil {
		places = append(places, filepath.Join(dir, walDir))
	}
	for _, place := range slices.AppendSeq(places, maps.Values(linkedTablespaces(dir))) {
		if err := f.finished(ctx, f.visit(ctx, place)); err != nil {
			return err
		}
	}
	f.syncs.Wait()
	for _, path := range f.last {
		if err := f.finished(ctx, f.sync(path)); err != nil {
			return err
		}
	}
	return nil
}

// finished takes the result of one step, and returns an error if the flush cannot go on. What cannot be opened, such as
// root's lost+found, is not from the program.
func (f *flusher) finished(ctx context.Context, err error) error {
	f.alive()
	failed, is := errors.AsType[*fs.PathError](err)
	if is && failed.Op == "open" && (errors.Is(err, fs.ErrPermission) || errors.Is(err, fs.ErrNotExist)) {
		err = nil
	}
	return cmp.Or(err, ctx.Err())
}

// visit goes through all that is below a directory, and follows no link there.
func (f *flusher) visit(ctx context.Context, path string) error {
	dir, entries, err := safefile.OpenEntries(path)
	if err != nil {
		return err
	}
	defer dir.Close()
	system, err := f.fileSystemOf(dir)
	if err == nil && !f.begun[system.Device] {
		err = f.beginSync(path, system.Device)
	}
	if err != nil {
		return err
	}
	f.last = append(f.last, path)
	needsFile := true
	for _, entry := range entries {
		var err error
		switch name := entry.Name(); {
		case entry.IsDir():
			err = f.visit(ctx, filepath.Join(path, name))
		case entry.Type().IsRegular():
			if err = f.awaitWrites(dir, name); err == nil && needsFile {
				f.last, needsFile = append(f.last, filepath.Join(path, name)), !system.SyncsAsAWhole
			}
		}
		if err := f.finished(ctx, err); err != nil {
			return err
		}
	}
	return nil
}

// beginSync begins the sync of a directory's file system.
func (f *flusher) beginSync(path string, device uint64) error {
	dir, err := safefile.OpenDirectory(path)
	if err != nil {
		return err
	}
	f.begun[device] = true
	f.syncs.Go(func() {
		if err := errors.Join(f.syncFileSystem(dir), dir.Close()); err != nil {
			f.fail(fmt.Errorf("a write to the file system of %s has failed, perhaps an earlier one (%w); read the "+
				"kernel's log, and try again if the disk is well", path, err))
		}
		f.alive()
	})
	return nil
}
