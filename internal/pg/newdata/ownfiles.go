package newdata

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/safefile"
)

// isData reports whether PostgreSQL itself keeps that top-level entry. Everything else belongs to the node: its
// configuration, including directories such as pg_hba.d, its certificates and its logs.
func isData(name string) bool {
	return datadir.IsDataSubdirectory(name) ||
		slices.Contains([]string{"PG_VERSION", "backup_manifest", "current_logfiles"}, name)
}

// isStartupFile reports whether a file tells PostgreSQL or pg_ctl how to start, or how it was started. Such files from
// another server or an earlier run must not be kept.
func isStartupFile(name string) bool {
	return slices.Contains([]string{
		"backup_label.old", "tablespace_map.old", "standby.signal", "recovery.signal", "recovery.done",
		"postmaster.pid", "postmaster.opts",
	}, name)
}

// isOwn reports whether a top-level entry of the data directory belongs to the node and not to the data.
func isOwn(name string) bool {
	return !isData(name) && !isStartupFile(name) && name != "backup_label" && name != "tablespace_map" &&
		name != stagingDir
}

// copyEntries durably copies the entries whose names match from one directory to another.
func copyEntries(ctx context.Context, from, to string, fits func(string) bool) error {
	c := copier{ctx: ctx, sync: true}
	names, err := safefile.ListNames(from)
	if err != nil {
		return err
	}
	for _, name := range names {
		if fits(name) {
			if err := c.copy(filepath.Join(from, name), filepath.Join(to, name)); err != nil {
				return err
			}
		}
	}
	return safefile.SyncDirectory(to)
}

// copier copies trees: plain files with their modes and times, directories, and links as
// links. Pipes and sockets are left out.
type copier struct {
	ctx      context.Context // of one copy
	sync     bool            // each file is on disk when it is done
	progress func(done uint64)
	done     uint64 // bytes
}

func (c *copier) copy(from, to string) error {
	if err := c.ctx.Err(); err != nil {
		return err
	}
	info, err := os.Lstat(from)
	if err != nil {
		return err
	}
	switch mode := info.Mode(); {
	case mode.IsDir():
		return c.directory(from, to, info)
	case mode.IsRegular():
		return c.file(from, to, info)
	case mode&fs.ModeSymlink != 0:
		target, err := os.Readlink(from)
		if err != nil {
			return err
		}
		return os.Symlink(target, to)
	}
	return nil
}

// directory copies a directory. It sets the mode last and with chmod, so that the caller's umask has no effect. The
// owner can always empty the copy.
func (c *copier) directory(from, to string, info fs.FileInfo) error {
	if err := os.Mkdir(to, 0o700); err != nil {
		if there, _ := isDirectory(to); !there { // such as a mount point
			return err
		}
	}
	names, err := safefile.ListNames(from)
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := c.copy(filepath.Join(from, name), filepath.Join(to, name)); err != nil {
			return err
		}
	}
	dir, err := safefile.OpenDirectory(to)
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := safefile.Inherit(dir, from, info.Mode().Perm()|0o700); err != nil || !c.sync {
		return err
	}
	return dir.Sync()
}

func (c *copier) file(from, to string, info fs.FileInfo) error {
	source, err := safefile.Open(from, os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	err = safefile.Inherit(target, from, copiedMode(info)) // independent of the umask
	if err == nil {
		err = c.content(target, source)
	}
	if err == nil && c.sync {
		err = target.Sync()
	}
	return errors.Join(err, target.Close(), os.Chtimes(to, info.ModTime(), info.ModTime()))
}

// copiedMode returns the mode for a file's copy. If the owner changes, only the owner's bits are kept: PostgreSQL
// accepts a group-readable private key only if root owns it (check_ssl_key_file_permissions in be-secure-common.c).
func copiedMode(info fs.FileInfo) fs.FileMode {
	mode := info.Mode().Perm()
	if status, ok := info.Sys().(*syscall.Stat_t); ok && int(status.Uid) != syscall.Geteuid() {
		mode = mode&0o700 | 0o600
	}
	return mode
}

// copyChunk is how many bytes are copied between checks of the context.
const copyChunk = 32 << 20

// content copies a file's content in chunks. On file systems that can share blocks the kernel does so, and a copy costs
// next to nothing (copy_file_range(2)).
func (c *copier) content(to, from *os.File) error {
	for {
		n, err := io.CopyN(to, from, copyChunk)
		if c.done += uint64(max(n, 0)); c.progress != nil {
			c.progress(c.done)
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = c.ctx.Err()
		}
		if err != nil {
			return err
		}
	}
}

// Copy copies the data directory into the work directory, and reports the bytes copied so far. It does not sync; the
// rewind that follows does.
func (r *Rejoin) Copy(ctx context.Context, told func(done uint64)) error {
	if err := r.checkNotRunning(); err != nil {
		return err
	}
	c := copier{ctx: ctx, progress: told}
	return r.data.asUser(func() error { return c.copy(r.dir, filepath.Join(r.work, newData)) })
}
