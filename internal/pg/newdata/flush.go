package newdata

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

// fill runs a program that writes data into dir, and flushes them if it succeeds.
func (d *DataDir) fill(ctx context.Context, dir string, stall time.Duration, program func() error) error {
	d.forgetWriteErrors(ctx, dir, stall)
	if err := program(); err != nil {
		return err
	}
	return d.flush(ctx, dir, stall)
}

// flush writes the data that a program has left in dir to disk, with their WAL and tablespaces. It gives up after stall
// without a finished file.
//
// An fsync of each file would have the disk empty its cache each time, so flush syncs each file system once. That
// misses write errors before Linux 5.8, and those of the journal before 5.17. So flush also waits for the writes of
// each file, which shows progress, and finally syncs each directory and one file in it. Where syncfs may not reach the
// disk, it syncs every file instead.
func (d *DataDir) flush(ctx context.Context, dir string, stall time.Duration) error {
	err := d.withFlusher(ctx, stall, func(ctx context.Context, f *flusher) error { return f.run(ctx, dir) })
	if err != nil {
		return fmt.Errorf("the data in %s cannot be written to disk: %w", dir, err)
	}
	return nil
}

// forgetWriteErrors comes before a program fills dir. syncfs reports an earlier error of any file once, and flush would
// take that for the program's. An error of a file in dir stays with that file.
func (d *DataDir) forgetWriteErrors(ctx context.Context, dir string, stall time.Duration) {
	_ = d.withFlusher(ctx, stall, func(_ context.Context, f *flusher) error {
		if _, err := os.Lstat(dir); err != nil { // the program creates it
			dir = filepath.Dir(dir)
		}
		for _, place := range placesOf(dir) {
			if open, err := safefile.OpenDirectory(place); err == nil {
				_ = errors.Join(f.syncFileSystem(open), open.Close())
			}
		}
		return nil
	})
}

// withFlusher runs do as the system user, and leaves it behind if it stalls.
func (d *DataDir) withFlusher(
	ctx context.Context, stall time.Duration, do func(context.Context, *flusher) error,
) error {
	ctx, alive, end := untilStalled(ctx, stall)
	defer end(nil)
	f := &flusher{disk: d.disk, alive: alive, fail: end, begun: map[uint64]bool{}}
	done := make(chan error, 1)
	go func() { done <- d.asUser(func() error { return do(ctx, f) }) }()
	select {
	case err := <-done:
		return cmp.Or(context.Cause(ctx), err)
	case <-ctx.Done(): // a sync that hangs cannot be ended, and changes nothing
		return context.Cause(ctx)
	}
}

// placesOf returns a data directory, and the directories outside it that have its WAL and tablespaces.
func placesOf(dir string) []string {
	places := []string{dir}
	if _, err := os.Readlink(filepath.Join(dir, walDir)); err == nil {
		places = append(places, filepath.Join(dir, walDir))
	}
	return slices.AppendSeq(places, maps.Values(linkedTablespaces(dir)))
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

func (f *flusher) run(ctx context.Context, dir string) error {
	for _, place := range placesOf(dir) {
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

// finished takes the result of one step, and returns an error if the flush cannot go on. A missing or forbidden file,
// such as root's lost+found, is not from the program.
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
	if err == nil && system.SyncsAsAWhole && !f.begun[system.Device] {
		err = f.beginSync(path, system.Device)
	}
	if err != nil {
		return err
	}
	f.last = append(f.last, path)
	hasFile := false
	for _, entry := range entries {
		var err error
		switch name := entry.Name(); {
		case entry.IsDir():
			err = f.visit(ctx, filepath.Join(path, name))
		case !entry.Type().IsRegular():
		case !system.SyncsAsAWhole:
			f.last = append(f.last, filepath.Join(path, name))
		default:
			if err = f.awaitWrites(dir, name); err == nil && !hasFile {
				f.last, hasFile = append(f.last, filepath.Join(path, name)), true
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
			f.fail(fmt.Errorf("a write to the file system of %s has failed (%w); read the kernel's log", path, err))
		}
		f.alive()
	})
	return nil
}
