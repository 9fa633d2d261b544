package safefile

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// aclAttribute is the extended attribute that holds a file's access control list, see acl(5).
const aclAttribute = "system.posix_acl_access"

// Inherit gives a new file or directory a mode, and the group and access control list of the one at source. Without
// these two, the same mode would let others read it. If they cannot be given, it takes rights out of the mode.
func Inherit(f *os.File, source string, mode fs.FileMode) error {
	var status syscall.Stat_t
	if err := syscall.Stat(source, &status); err != nil {
		return &fs.PathError{Op: "stat", Path: source, Err: err}
	}
	hasGroup := f.Chown(-1, int(status.Gid)) == nil
	if !hasGroup {
		both := mode >> 3 & mode & 0o007
		mode = mode&^0o077 | both<<3 | both
	}
	const longest = 4 << 10
	acl := make([]byte, longest)
	size, err := unix.Getxattr(source, aclAttribute, acl)
	switch {
	case err == nil && hasGroup && mode&0o077 == fs.FileMode(status.Mode)&0o077:
		err = unix.Fsetxattr(int(f.Fd()), aclAttribute, acl[:size], 0)
	case err == nil:
		err = errors.ErrUnsupported
	case isNoACL(err): // the directory may have given it one
		if err = unix.Fremovexattr(int(f.Fd()), aclAttribute); isNoACL(err) {
			err = nil
		}
	}
	if err != nil {
		mode &^= 0o077
	}
	return f.Chmod(mode)
}

func isNoACL(err error) bool { return errors.Is(err, unix.ENODATA) || errors.Is(err, unix.EOPNOTSUPP) }
