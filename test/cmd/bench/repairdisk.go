package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"pgsqlms/test/lab"
)

// diskFigures is the disk space that a repair takes, in bytes.
type diskFigures struct {
	Data   int64 `json:"data"`   // the data directory before it
	Growth int64 `json:"growth"` // of the data directory; pg_rewind gives it the primary's pg_wal
	Beside int64 `json:"beside"` // the most that was added beside the data directory at any look
}

// diskWatch follows a data directory, and the directory that it is in, during a repair.
type diskWatch struct {
	dir, witness string
	before       fs.FileInfo // of the witness
	data, beside int64       // bytes before the repair
	stop         context.CancelFunc
	peak         chan int64
}

// watchDisk begins to watch. The witness is a file below the data directory that a rewind has no reason to write.
func watchDisk(ctx context.Context, dir, witness string) (*diskWatch, error) {
	w := &diskWatch{dir: dir, witness: filepath.Join(dir, witness), peak: make(chan int64, 1)}
	var errs [3]error
	w.before, errs[0] = os.Stat(w.witness)
	w.data, errs[1] = diskUsage(dir, "")
	w.beside, errs[2] = diskUsage(filepath.Dir(dir), dir)
	if err := errors.Join(errs[:]...); err != nil {
		return nil, err
	}
	ctx, w.stop = context.WithCancel(ctx)
	go func() {
		peak := w.beside
		for lab.Pause(ctx, repairPoll) == nil {
			now, _ := diskUsage(filepath.Dir(dir), dir) // end reports an error that lasts
			peak = max(peak, now)
		}
		w.peak <- peak
	}()
	return w, nil
}

// end ends the watch. It returns an error if the data were copied, and not rewound where they are.
func (w *diskWatch) end() (diskFigures, error) {
	w.stop()
	data, dataErr := diskUsage(w.dir, "")
	beside, besideErr := diskUsage(filepath.Dir(w.dir), w.dir)
	after, err := os.Stat(w.witness)
	if err == nil && (!os.SameFile(w.before, after) || !w.before.ModTime().Equal(after.ModTime())) {
		err = fmt.Errorf("%s was written anew, expected a rewind in place, which leaves it alone", w.witness)
	}
	return diskFigures{Data: w.data, Growth: data - w.data, Beside: max(<-w.peak, beside) - w.beside},
		errors.Join(dataErr, besideErr, err)
}

// diskUsage returns the bytes that the files below a directory occupy, but for those below except. Files may vanish
// meanwhile.
func diskUsage(dir, except string) (bytes int64, err error) {
	err = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if path == except {
			return fs.SkipDir
		}
		var stat syscall.Stat_t
		if err == nil {
			err = syscall.Lstat(path, &stat)
		}
		if errors.Is(err, fs.ErrNotExist) && path != dir {
			return nil
		}
		bytes += stat.Blocks * 512
		return err
	})
	return bytes, err
}
