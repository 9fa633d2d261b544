package newdata

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"golang.org/x/sys/unix"

	"pgsqlms/internal/pg/safefile"
)

// Files is the result of looking at every file of this node's instance, on all its volumes.
type Files struct {
	Obstacles []Obstacle
	Bytes     uint64 // what a copy takes
	Complete  bool   // false after a timeout
}

// tree is what a directory holds, without following any link.
type tree struct {
	bytes uint64
	stuck string // the first directory that the system user cannot empty, such as one of root's
	err   error  // why bytes is too low
}

// Files looks at the instance's files as the target of a repair, and as the source of another node's. The end of ctx is
// no error.
func (d *DataDir) Files(ctx context.Context) (found Files, err error) {
	err = d.asUser(func() error {
		found = scanFiles(ctx, d.cfg.DataDir, allLinks).Files
		return nil
	})
	return found, err
}

// links says which symbolic links a scan follows.
type links int

const (
	noLinks   links = iota
	dataLinks       // those of pg_wal and the tablespaces
	allLinks        // as pg_rewind does on its source
)

// scanFiles walks a data directory. It runs as the system user.
func scanFiles(ctx context.Context, dir string, follows links) scan {
	s := scan{root: dir, user: uint32(os.Geteuid()), follows: follows}
	s.directory(ctx, ".", false)
	s.Complete = ctx.Err() == nil
	return s
}

type scan struct {
	Files
	inside  tree
	root    string
	user    uint32 // this thread's
	follows links
}

func (s *scan) add(file string, kind ObstacleKind) {
	s.Obstacles = append(s.Obstacles, Obstacle{file, kind})
}

// directory looks at a directory's entries. Those that are linked from elsewhere are only read, and never changed.
func (s *scan) directory(ctx context.Context, dir string, linked bool) {
	full := filepath.Join(s.root, dir)
	open, entries, err := safefile.OpenEntries(full)
	if err == nil {
		defer open.Close()
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return
	case err != nil, len(entries) > 0 && denies(full, unix.X_OK):
		s.add(dir, Unreadable)
		s.inside.stuck, s.inside.err = cmp.Or(s.inside.stuck, full), cmp.Or(s.inside.err, err)
		return
	case linked || !denies(full, unix.W_OK):
	case len(entries) > 0:
		s.inside.stuck = cmp.Or(s.inside.stuck, full)
		fallthrough
	case isData(topOf(dir)):
		s.add(dir, Stuck)
	}
	for _, below := range []bool{false, true} { // the top comes first, in case the time runs out
		for _, entry := range entries {
			if entry.IsDir() == below && ctx.Err() == nil {
				s.entry(ctx, open, path.Join(dir, entry.Name()), entry.Type()&fs.ModeSymlink != 0, linked)
			}
		}
	}
}

func (s *scan) entry(ctx context.Context, parent *os.File, file string, isLink, linked bool) {
	if isLink && s.follows == noLinks {
		return
	}
	if isLink && file != walDir && path.Dir(file) != tablespaceDir {
		if linked = true; s.follows != allLinks {
			return
		}
	}
	var about unix.Statx_t
	before := s.inside
	err := unix.Statx(int(parent.Fd()), path.Base(file), 0, unix.STATX_BASIC_STATS, &about)
	switch kind := about.Mode & unix.S_IFMT; {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		s.add(file, Unreadable)
		s.inside.err = cmp.Or(s.inside.err, error(&fs.PathError{Op: "statx", Path: file, Err: err}))
	case kind == unix.S_IFDIR:
		s.directory(ctx, file, linked)
	case kind == unix.S_IFREG:
		s.regular(file, &about, linked)
	case isFetched(file):
		s.add(file, Special)
	}
	if isLink {
		s.inside = before
	}
}

func (s *scan) regular(file string, about *unix.Statx_t, linked bool) {
	if !linked {
		s.Bytes += about.Size
		s.inside.bytes += about.Size
	}
	lacks := func(right uint32) bool { return denies(filepath.Join(s.root, file), right) }
	switch {
	case !linked && about.Attributes&(unix.STATX_ATTR_IMMUTABLE|unix.STATX_ATTR_APPEND) != 0:
		s.add(file, Stuck)
	case about.Uid == s.user && about.Mode&0o600 == 0o600: // nearly all files, so this saves half of the calls
	case !lacks(unix.R_OK | unix.W_OK):
	case lacks(unix.R_OK):
		s.add(file, Unreadable)
	case !linked && isData(topOf(file)): // removeUnwritable takes the node's own out of pg_rewind's way
		s.add(file, ReadOnly)
	}
}

// denies reports whether this thread's user lacks a right to a file that exists.
func denies(file string, right uint32) bool {
	return ignoreNotExist(unix.Faccessat(unix.AT_FDCWD, file, right, unix.AT_EACCESS)) != nil
}
