package lab

import (
	"context"
	"errors"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Disk is a file system that loses what was not flushed with its power, as a node's does. It needs root, and no lab.
type Disk struct{ disk disk }

// NewDisk mounts an empty disk below dir. Remove unmounts it.
func NewDisk(ctx context.Context, dir string) (Disk, error) {
	d := Disk{disk{volume: volume(filepath.Join(dir, "disk")), size: 256 << 20}}
	return d, d.disk.powerOn(ctx)
}

// Path returns the path of a file on the disk.
func (d Disk) Path(name string) string { return filepath.Join(string(d.disk.volume), name) }

// Flush saves all that was written so far.
func (d Disk) Flush() error { return d.disk.with(unix.Syncfs) }

// PowerOff makes every access fail until PowerCycle.
func (d Disk) PowerOff() error { return d.disk.powerOff() }

// PowerCycle leaves only what was flushed. No file on the disk may be open.
func (d Disk) PowerCycle(ctx context.Context) error {
	return errors.Join(d.disk.powerOff(), d.disk.powerOn(ctx))
}

// Remove unmounts the disk, and frees its loop device.
func (d Disk) Remove(ctx context.Context) error { return d.disk.unmount(ctx) }
