package safefile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// Replace replaces a file in one step that survives a power loss. A new file gets that mode. An existing one keeps its
// own, and nobody can read it who could not before; see Inherit.
func Replace(path, text string, mode fs.FileMode) error {
	info, err := os.Stat(path)
	if err != nil {
		return ReplaceWithMode(path, text, mode)
	}
	return replace(path, text, func(f *os.File) error { return Inherit(f, path, info.Mode().Perm()) })
}

// ReplaceWithMode replaces a file as Replace does, but always with that mode.
func ReplaceWithMode(path, text string, mode fs.FileMode) error {
	return replace(path, text, func(f *os.File) error { return f.Chmod(mode) })
}

func replace(path, text string, permit func(*os.File) error) error {
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".")
	if err != nil {
		return err
	}
	return replaceWith(f, path, text, permit, func() error { return nil })
}

// ReplaceIf replaces a file as Replace does, but by way of the file next in the same directory, and with at most that
// mode. It calls check when only the rename is left to do; an error of check leaves the file as it is.
func ReplaceIf(path, next, text string, mode fs.FileMode, check func() error) error {
	f, err := Open(next, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		_ = os.Remove(next) // what is in the way must not fail the next call too
		return err
	}
	return replaceWith(f, path, text, func(f *os.File) error {
		if info, err := os.Stat(path); err == nil {
			return Inherit(f, path, mode&(info.Mode().Perm()|0o700))
		}
		return f.Chmod(mode)
	}, check)
}

// replaceWith fills and closes an empty file, and renames it to path if check allows that. Otherwise it removes it.
func replaceWith(f *os.File, path, text string, permit func(*os.File) error, check func() error) error {
	defer os.Remove(f.Name())
	_, err := f.WriteString(text)
	if err = errors.Join(err, permit(f), f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := check(); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return err
	}
	return SyncDirectory(filepath.Dir(path))
}
