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
	"syscall"
	"time"

	"pgsqlms/internal/pg/safefile"
)

// noSync keeps pg_basebackup and pg_rewind from syncing what they have written, because flush does that.
const noSync = "--no-sync"

// flush writes the data that a program has left in dir to disk, with their WAL and tablespaces. It gives up after stall
// without a finished file.
//
// An fsync of each file would have the disk empty its cache each time. So flush syncs each file system once. That can
// miss a write error before Linux 5.8, and shows no progress, so flush meanwhile waits for the writes of each file.
func (d *DataDir) flush(ctx context.Context, dir string, stall time.Duration) error {
	ctx, alive, end := untilStalled(ctx, stall)
	defer end(nil)
	f := flusher{disk: d.disk, alive: alive, fail: end, devices: map[uint64]bool{}}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := d.asUser(func() error { return f.data(ctx, dir) }); err != nil {
			end(err)
		}
		f.syncs.Wait()
	}()
	select {
	case <-done:
	case <-ctx.Done(): // a sync that hangs cannot be ended, and changes nothing
	}
	if err := context.Cause(ctx); err != nil {
		return fmt.Errorf("the data in %s cannot be written to disk: %w", dir, err)
	}
	return nil
}

// disk has the calls that wait for a disk.
type disk struct {
	awaitWrites    func(dir *os.File, name string) error
	syncFileSystem func(dir *os.File) error
}

// flusher is the state of one flush.
type flusher struct {
	disk
	alive   func()
	fail    func(error)
	devices map[uint64]bool // those whose sync has begun
	syncs   sync.WaitGroup
}

// data visits the data in dir. It runs as the system user.
func (f *flusher) data(ctx context.Context, dir string) error {
	places := []string{dir}
	if _, err := os.Readlink(filepath.Join(dir, walDir)); err == nil {
		places = append(places, filepath.Join(dir, walDir))
	}
	for _, place := range slices.AppendSeq(places, maps.Values(linkedTablespaces(dir))) {
		if err := ignoreUnwritten(f.directory(ctx, place)); err != nil {
			return err
		}
	}
	return nil
}

// directory visits all that is below path, and follows no link there.
func (f *flusher) directory(ctx context.Context, path string) error {
	dir, entries, err := safefile.OpenEntries(path)
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := f.beginSync(path); err != nil {
		return err
	}
	for _, entry := range entries {
		switch {
		case entry.IsDir():
			err = ignoreUnwritten(f.directory(ctx, filepath.Join(path, entry.Name())))
		case entry.Type().IsRegular():
			err = ignoreUnwritten(f.awaitWrites(dir, entry.Name()))
		}
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		f.alive()
	}
	return nil
}

// beginSync begins the sync of a directory's file system, unless that has begun.
func (f *flusher) beginSync(path string) error {
	dir, err := safefile.OpenDirectory(path)
	if err != nil {
		return err
	}
	var about syscall.Stat_t
	if err := syscall.Fstat(int(dir.Fd()), &about); err != nil || f.devices[about.Dev] {
		return errors.Join(os.NewSyscallError("fstat", err), dir.Close())
	}
	f.devices[about.Dev] = true
	f.syncs.Go(func() {
		if err := errors.Join(f.syncFileSystem(dir), dir.Close()); err != nil {
			f.fail(err)
		}
		f.alive()
	})
	return nil
}

// ignoreUnwritten drops an error about a file that the program cannot have written, such as root's lost+found.
func ignoreUnwritten(err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return nil
	}
	return ignoreNotExist(err)
}
