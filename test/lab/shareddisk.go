package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// SharedDisk is where hosts find the block device of AttachSharedDisk.
const SharedDisk = SharedInNode + "/disk"

// AttachSharedDisk gives all hosts one small, empty loop device, as sbd can use it. Hosts cannot make a device file
// themselves.
func (l *Lab) AttachSharedDisk(ctx context.Context) (detach func() error, err error) {
	image, file := filepath.Join(l.dir, "shared-disk.img"), filepath.Join(sharedDir(l.dir), filepath.Base(SharedDisk))
	if err := os.WriteFile(image, make([]byte, 4<<20), 0o600); err != nil {
		return nil, err
	}
	attached, err := exec.CommandContext(ctx, "losetup", "--find", "--show", image).Output()
	if err != nil {
		return nil, fmt.Errorf("losetup: %w", err)
	}
	device := strings.TrimSpace(string(attached))
	detach = func() error { // the file goes first, since its numbers may be another's afterwards
		return errors.Join(os.RemoveAll(file), runTool(context.WithoutCancel(ctx), nil, "losetup", "--detach", device))
	}
	var about unix.Stat_t
	if err = unix.Stat(device, &about); err == nil {
		err = unix.Mknod(file, unix.S_IFBLK|0o600, int(about.Rdev))
	}
	if err != nil {
		return nil, errors.Join(err, detach())
	}
	return detach, nil
}
