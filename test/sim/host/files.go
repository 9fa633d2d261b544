package host

import (
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/test/sim/machine"
)

// file is one below /run.
type file struct {
	content  []byte
	modified time.Time
	perm     fs.FileMode
	holder   *machine.Process // of its lock
}

func (f *file) locked() bool { return f != nil && f.holder != nil && f.holder.Alive() }

// isStateFile reports whether the agent holds a mutex while it reads and writes the file, see machine.Process.Instant.
func isStateFile(path string) bool {
	return strings.HasSuffix(path, ".json") && !strings.HasSuffix(path, "-cause.json")
}

// LoseStateFile deletes the agent's state file, and reports whether there was one.
func (h *Host) LoseStateFile() bool {
	before := len(h.files)
	maps.DeleteFunc(h.files, func(path string, _ *file) bool { return isStateFile(path) })
	return len(h.files) < before
}

// Lock is a lock that a process holds.
type Lock struct {
	File   string // without the directory
	Holder *machine.Process
}

// Locks returns the locks that are held.
func (h *Host) Locks() (held []Lock) {
	for _, path := range slices.Sorted(maps.Keys(h.files)) {
		if f := h.files[path]; f.locked() {
			held = append(held, Lock{filepath.Base(path), f.holder})
		}
	}
	return held
}

// open returns a file, which it creates if necessary. An empty file needs no room.
func (h *Host) open(path string) *file {
	if h.files[path] == nil {
		h.files[path] = &file{modified: h.node.Now(), perm: 0o600}
	}
	return h.files[path]
}

// write replaces a file's content. On a full file system only a file that has a page already can take any.
func (h *Host) write(path string, f *file, content []byte) error {
	if h.RunFull && len(f.content) == 0 && len(content) > 0 {
		return pathError("write", path, syscall.ENOSPC)
	}
	f.content, f.modified = slices.Clone(content), h.node.Now()
	return nil
}

// existing returns an effect that fails if there is no such file.
func (h *Host) existing(path string, effect func(*file) error) func() error {
	return func() error {
		if f := h.files[path]; f != nil {
			return effect(f)
		}
		return pathError("open", path, syscall.ENOENT)
	}
}

func (v view) ReadFile(path string) (content []byte, err error) {
	err = v.look("ReadFile", path, v.existing(path, func(f *file) error {
		content = f.content
		return nil
	}))
	return content, err
}

func (v view) Stat(path string) (info system.FileInfo, err error) {
	err = v.look("Stat", path, v.existing(path, func(f *file) error {
		info = system.FileInfo{Modified: f.modified, Perm: f.perm, Own: true}
		return nil
	}))
	return info, err
}

func (v view) WriteFile(path string, content []byte) error {
	return v.change("WriteFile", path, func() error {
		f := v.open(path)
		f.content = nil
		return v.write(path, f, content)
	})
}

func (v view) ReplaceFile(path string, content []byte) error {
	return v.change("ReplaceFile", path, func() error {
		f := &file{perm: 0o600}
		err := v.write(path, f, content)
		if err == nil {
			v.files[path] = f
		}
		return err
	})
}

func (v view) OverwriteFile(path string, content []byte) error {
	return v.change("OverwriteFile", path, v.existing(path, func(f *file) error { return v.write(path, f, content) }))
}

func (v view) CreateFile(path string, content []byte) error {
	return v.change("CreateFile", path, func() error {
		if v.files[path] != nil {
			return pathError("open", path, syscall.EEXIST)
		}
		_ = v.write(path, v.open(path), content) // see system.Files
		return nil
	})
}

func (v view) RenameNew(from, to string) error {
	return v.change("RenameNew", to, v.existing(from, func(f *file) error {
		if v.files[to] != nil {
			return syscall.EEXIST
		}
		v.files[to] = f
		delete(v.files, from)
		return nil
	}))
}

func (v view) Remove(path string) error {
	return v.change("Remove", path, v.existing(path, func(*file) error {
		delete(v.files, path)
		return nil
	}))
}

func (v view) Chmod(path string, mode fs.FileMode) error {
	return v.change("Chmod", path, v.existing(path, func(f *file) error {
		f.perm = mode
		return nil
	}))
}

func (v view) SetModified(path string, t time.Time) error {
	return v.change("SetModified", path, v.existing(path, func(f *file) error {
		f.modified = t
		return nil
	}))
}

func (v view) TryLock(path string) (held system.Lock, err error) {
	err = v.change("TryLock", path, func() error {
		f := v.open(path)
		if f.locked() {
			return syscall.EWOULDBLOCK
		}
		f.holder, held = v.p, &lock{v, path, f}
		return nil
	})
	return held, err
}

// lock implements system.Lock.
type lock struct {
	view view
	path string
	file *file // nil after Close
}

func (l *lock) Close() error {
	return l.use("Unlock", func() { l.file.holder, l.file = nil, nil })
}

func (l *lock) Chmod(mode fs.FileMode) error {
	return l.use("Chmod", func() { l.file.perm = mode })
}

func (l *lock) use(name string, effect func()) error {
	return l.view.change(name, l.path, func() error {
		if l.file == nil {
			return fs.ErrClosed
		}
		effect()
		return nil
	})
}
