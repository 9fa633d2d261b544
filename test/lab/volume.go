package lab

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	volumeInNode = "/var/lib/walvolume"
	volumeSize   = 1 << 30 // sparse; room for wal_keep_size and more

	// FIFREEZE and FITHAW of linux/fs.h.
	ioctlFreeze = 0xc0045877
	ioctlThaw   = 0xc0045878
)

// volume is the directory of the host at which a file system is mounted that lies in a file of the lab's, on a loop device.
type volume string

func volumeOf(labDir string) volume { return volume(filepath.Join(labDir, "volume")) }

func (p plan) hasVolume(n Node) bool { return p.Config.WALVolume && n.ID == 1 }

func (v volume) image() string { return string(v) + ".img" }

// make mounts a new file system. The kernel frees the loop device with the last mount.
func (v volume) make(ctx context.Context) error {
	if err := errors.Join(os.Mkdir(string(v), 0o755), os.WriteFile(v.image(), nil, 0o600), os.Truncate(v.image(), volumeSize)); err != nil {
		return err
	}
	if err := runTool(ctx, nil, "mkfs.ext4", "-q", v.image()); err != nil {
		return err
	}
	return runTool(ctx, nil, "mount", "-o", "loop", v.image(), string(v))
}

var errNoVolume = errors.New("the lab has no volume of its own mounted")

// open opens the directory only if its file system is the one in the lab's file: without the mount it is the host's own, which
// must never be frozen.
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
	backing, err := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/loop/backing_file", unix.Major(st.Dev), unix.Minor(st.Dev)))
	if err != nil || !sameFile(strings.TrimSpace(string(backing)), v.image()) {
		dir.Close()
		return nil, errNoVolume
	}
	return dir, nil
}

func sameFile(a, b string) bool {
	one, errA := os.Stat(a)
	other, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(one, other)
}

func (v volume) ioctl(request uint) error {
	dir, err := v.open()
	if err != nil {
		return err
	}
	defer dir.Close()
	return unix.IoctlSetInt(int(dir.Fd()), request, 0)
}

// thaw has nothing to do without a volume, or with one that is not frozen.
func (v volume) thaw() error {
	if err := v.ioctl(ioctlThaw); err != nil && !errors.Is(err, errNoVolume) && !errors.Is(err, unix.EINVAL) {
		return fmt.Errorf("thawing %s: %w", v, err)
	}
	return nil
}

// release is for a power loss. A process that waits for a frozen file system ends only once that is thawed, so it is killed first
// and does not run again.
func (v volume) release(c cgroup) error {
	if v == "" {
		return nil
	}
	if err := c.write("cgroup.kill", "1"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return v.thaw()
}

func (v volume) unmount() error {
	dir, err := v.open()
	if errors.Is(err, errNoVolume) {
		return nil
	}
	if err != nil {
		return err
	}
	dir.Close()
	if err := unix.Unmount(string(v), unix.MNT_DETACH); err != nil {
		return fmt.Errorf("unmounting %s: %w", v, err)
	}
	return nil
}

func (l *Lab) moveWALToVolume(ctx context.Context, node string) error {
	_, err := l.Run(ctx, node, "sh", "-ec", `mv "$1/pg_wal" "$2"; ln -s "$2/pg_wal" "$1"; chown -h postgres:postgres "$1/pg_wal"`, "sh", l.PGData(), volumeInNode)
	return err
}

// FreezeVolume makes every write to the volume of Config.WALVolume wait, as on storage that hangs; reads go on. It lasts until
// ThawVolume, a power loss of the node, or Down.
func (l *Lab) FreezeVolume() error {
	if err := volumeOf(l.dir).ioctl(ioctlFreeze); err != nil {
		return fmt.Errorf("freezing the volume: %w", err)
	}
	return nil
}

// ThawVolume lets writes to the volume go on.
func (l *Lab) ThawVolume() error { return volumeOf(l.dir).thaw() }
