package lab

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	volumeInNode = "/var/lib/walvolume"
	volumeSize   = 1 << 30 // sparse; room for wal_keep_size and more

	// FIFREEZE and FITHAW of linux/fs.h.
	ioctlFreeze = 0xc0045877
	ioctlThaw   = 0xc0045878
)

// volume is the directory of the host at which a file system is mounted that lies in a file of the lab's, on a loop
// device.
type volume string

func volumeOf(labDir string) volume { return volume(filepath.Join(labDir, "volume")) }

func (p plan) hasVolume(n Node) bool { return p.Config.WALVolume && n.ID == 1 }

func (v volume) image() string { return string(v) + ".img" }

// make mounts a new file system of so many bytes, in a sparse file.
func (v volume) make(ctx context.Context, size int64) error {
	if err := errors.Join(os.WriteFile(v.image(), nil, 0o600), os.Truncate(v.image(), size)); err != nil {
		return err
	}
	if err := runTool(ctx, nil, "mkfs.ext4", "-q", "-b", "4096", "-J", "size=32", "-E", "lazy_journal_init=1",
		v.image()); err != nil {
		return err
	}
	return v.mount(ctx)
}

// mountOptions: what has reached the loop device is safe, since the host keeps its power, so it needs no barriers. A
// file that replaces another one is not flushed as a favor, which only ext4 would do.
const mountOptions = "loop,nobarrier,noauto_da_alloc,noinit_itable,discard"

// mount attaches a loop device, which the kernel frees with the last mount.
func (v volume) mount(ctx context.Context) error {
	if err := os.MkdirAll(string(v), 0o755); err != nil {
		return err
	}
	return runTool(ctx, nil, "mount", "-t", "ext4", "-o", mountOptions, v.image(), string(v))
}

var errNoVolume = errors.New("the lab has no volume of its own mounted")

// open opens the directory only if its file system is the one in the lab's file: without the mount it is the host's
// own, which must never be frozen or shut down.
func (v volume) open() (*os.File, error) {
	dir, err := os.Open(string(v))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errNoVolume
	}
	if err != nil {
		return nil, err
	}
	var st unix.Stat_t
	if err := unix.Fstat(int(dir.Fd()), &st); err != nil {
		dir.Close()
		return nil, err
	}
	if !v.backs(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(st.Dev), unix.Minor(st.Dev))) {
		dir.Close()
		return nil, errNoVolume
	}
	return dir, nil
}

// backs says whether a block device, named by its directory in /sys, is a loop device with the volume's file.
func (v volume) backs(device string) bool {
	backing, err := os.ReadFile(device + "/loop/backing_file")
	return err == nil && sameFile(strings.TrimSpace(string(backing)), v.image())
}

func sameFile(a, b string) bool {
	one, errA := os.Stat(a)
	other, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(one, other)
}

// with does something to the volume's file system, and never to another one.
func (v volume) with(do func(fd int) error) error {
	dir, err := v.open()
	if err != nil {
		return err
	}
	defer dir.Close()
	return do(int(dir.Fd()))
}

func (v volume) ioctl(request uint) error {
	return v.with(func(fd int) error { return unix.IoctlSetInt(fd, request, 0) })
}

// thaw has nothing to do without a volume, or with one that is not frozen.
func (v volume) thaw() error {
	if err := v.ioctl(ioctlThaw); err != nil && !errors.Is(err, errNoVolume) && !errors.Is(err, unix.EINVAL) {
		return fmt.Errorf("thawing %s: %w", v, err)
	}
	return nil
}

// unmount returns when the loop device is free. A mount namespace that was made meanwhile, by any program, has a copy
// of the mount, which goes only with the directory.
func (v volume) unmount(ctx context.Context) error {
	if !exists(v.image()) {
		return nil
	}
	err := v.with(func(int) error { return unix.Unmount(string(v), unix.MNT_DETACH) })
	if err != nil && !errors.Is(err, errNoVolume) {
		return fmt.Errorf("unmounting %s: %w", v, err)
	}
	if err := os.Remove(string(v)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return Await(ctx, 30*time.Second, 5*time.Millisecond, func(context.Context) error {
		if slices.ContainsFunc(glob("/sys/block/loop*"), v.backs) {
			return fmt.Errorf("a loop device still has %s", v.image())
		}
		return nil
	})
}

func (l *Lab) moveWALToVolume(ctx context.Context, node string) error {
	_, err := l.Run(ctx, node, "sh", "-ec",
		`mv "$1/pg_wal" "$2"; ln -s "$2/pg_wal" "$1"; chown -h postgres:postgres "$1/pg_wal"`, "sh", l.PGData(),
		volumeInNode)
	return err
}

// FreezeVolume makes every write to the volume of Config.WALVolume wait, as on storage that hangs; reads go on. It
// lasts until ThawVolume, a power loss of the node, or Down.
func (l *Lab) FreezeVolume() error {
	if err := volumeOf(l.dir).ioctl(ioctlFreeze); err != nil {
		return fmt.Errorf("freezing the volume: %w", err)
	}
	return nil
}

// ThawVolume lets writes to the volume go on.
func (l *Lab) ThawVolume() error { return volumeOf(l.dir).thaw() }
