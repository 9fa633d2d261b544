package rejoin

import (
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

// syncsAtOnce is how many files are synced at the same time. The kernel serves them with one flush of the disk's cache,
// so this is several times quicker than the programs' own sync of one file after the other. syncfs would be quicker
// still, but it can miss write errors before Linux 5.17.
const syncsAtOnce = 32

// flush writes the data that a program has left in dir to disk, with their WAL and tablespaces. It gives up after stall
// without a finished file.
func (d *DataDir) flush(ctx context.Context, dir string, stall time.Duration) error {
	ctx, alive, end := untilStalled(ctx, stall)
	defer end(nil)
	files := make(chan *os.File, syncsAtOnce)
	var workers sync.WaitGroup
	workers.Go(func() {
		defer close(files)
		if err := d.asUser(func() error { return openAll(ctx, dir, files) }); err != nil {
			end(err)
		}
	})
	for range syncsAtOnce {
		workers.Go(func() {
			for f := range files {
				if err := errors.Join(d.syncFile(f), f.Close()); err != nil {
					end(err)
				}
				alive()
			}
		})
	}
	done := make(chan struct{})
	go func() { workers.Wait(); close(done) }()
	select {
	case <-done:
	case <-ctx.Done(): // a sync that hangs cannot be ended, and changes nothing
	}
	if err := context.Cause(ctx); err != nil {
		return fmt.Errorf("the data in %s cannot be written to disk: %w", dir, err)
	}
	return nil
}

// openAll opens each file and directory of the data in dir. It runs as the system user.
func openAll(ctx context.Context, dir string, files chan<- *os.File) error {
	places := []string{dir}
	if _, err := os.Readlink(filepath.Join(dir, walDir)); err == nil {
		places = append(places, filepath.Join(dir, walDir))
	}
	visit := func(path string, entry fs.DirEntry, err error) error {
		var f *os.File
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil:
		case entry.IsDir():
			f, err = safefile.OpenDirectory(path)
		case entry.Type().IsRegular():
			f, err = safefile.Open(path, os.O_RDONLY, 0)
		}
		if f != nil {
			files <- f
		}
		if errors.Is(err, fs.ErrPermission) { // such as lost+found, which no program has written
			return nil
		}
		return ignoreNotExist(err)
	}
	for _, place := range slices.AppendSeq(places, maps.Values(linkedTablespaces(dir))) {
		if err := filepath.WalkDir(place+"/", visit); err != nil { // with the slash, the kernel follows a link
			return err
		}
	}
	return nil
}
