package system

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"pgsqlms/internal/sys/runner"
)

// DataOwner describes who owns the data directory.
type DataOwner struct {
	Exists    bool        // the directory exists
	Owner     runner.User // only UID and GID are set
	Untrusted string      // describes the part of the path that a third user controls; empty if none does
}

// maxLinks is how many links the kernel follows in one path (MAXSYMLINKS).
const maxLinks = 40

// ownerOf returns the owner of dir, resolving the path link by link as the kernel does. Whoever owns or may write to a
// link or directory in the path can redirect it to any other user's data. So each must belong to root or to the owner,
// like a /var/lib/postgresql that points to /srv/pg. Otherwise a third user could choose whom root acts as.
func ownerOf(dir string) DataOwner {
	elements, err := resolve(dir)
	if err != nil {
		return DataOwner{}
	}
	end := elements[len(elements)-1]
	d := DataOwner{Exists: true, Owner: runner.User{UID: end.stat.Uid, GID: end.stat.Gid}}
	for _, s := range elements[:len(elements)-1] {
		if uid := s.stat.Uid; uid != 0 && uid != end.stat.Uid {
			d.Untrusted = fmt.Sprintf("%s belongs to uid %d", s.path, uid)
		} else if s.isWorldWritable() {
			d.Untrusted = fmt.Sprintf("%s can be changed by everybody", s.path)
		}
	}
	return d
}

// pathElement is a link or a directory in the path to the data.
type pathElement struct {
	path string
	stat syscall.Stat_t
}

// isWorldWritable reports whether anybody can replace the directory's entries. The sticky bit, as on /tmp, prevents
// that.
func (p pathElement) isWorldWritable() bool {
	return p.stat.Mode&syscall.S_IFMT == syscall.S_IFDIR && p.stat.Mode&0o002 != 0 && p.stat.Mode&syscall.S_ISVTX == 0
}

func (p pathElement) isLink() bool { return p.stat.Mode&syscall.S_IFMT == syscall.S_IFLNK }

// resolve returns every link and directory that an absolute path passes through, and its target last.
func resolve(path string) (elements []pathElement, err error) {
	if !filepath.IsAbs(path) {
		return nil, fmt.Errorf("%s: %w", path, fs.ErrInvalid)
	}
	current, remaining, links := "/", strings.Split(path, "/"), 0
	for len(remaining) > 0 {
		// current has no links, so ".." can be resolved lexically
		next := pathElement{path: filepath.Join(current, remaining[0])}
		remaining = remaining[1:]
		if len(elements) > 0 && next.path == current {
			continue
		}
		if err := syscall.Lstat(next.path, &next.stat); err != nil {
			return nil, err
		}
		elements = append(elements, next)
		if !next.isLink() {
			current = next.path
			continue
		}
		target, err := os.Readlink(next.path)
		if links++; err != nil || links > maxLinks {
			return nil, fmt.Errorf("%s: %w", path, syscall.ELOOP)
		}
		if filepath.IsAbs(target) {
			current = "/"
		}
		remaining = append(strings.Split(target, "/"), remaining...)
	}
	return elements, nil
}
