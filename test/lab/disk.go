package lab

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// With Config.Disks, a node has its databases and the agent's files on volumes that lose what was not flushed with the
// power.

const (
	dataInNode  = "/var/lib/postgresql"
	stateInNode = "/var/lib/pgsqlms"

	// EXT4_IOC_SHUTDOWN and EXT4_GOING_FLAGS_NOLOGFLUSH of linux/ext4.h: nothing more is written, neither data nor the
	// journal.
	ioctlShutdown = 0x8004587d
	noLogFlush    = 2
)

// disk is a volume, and where a node has it.
type disk struct {
	volume
	inside string
	size   int64
}

// disks are those of a node. Each is a file system of its own: in a shared journal, a flush of the WAL would also save
// what the agent has failed to flush.
func (p plan) disks(labDir string, n Node) []disk {
	if !p.Config.Disks {
		return nil
	}
	dir := nodeDir(labDir, n.Name)
	disks := []disk{
		{volume(filepath.Join(dir, "data")), dataInNode, cmp.Or(p.Config.DiskSize, 32<<30)},
		{volume(filepath.Join(dir, "state")), stateInNode, 256 << 20},
	}
	if p.hasVolume(n) {
		disks = append(disks, disk{volumeOf(labDir), volumeInNode, volumeSize})
	}
	return disks
}

// powerOn mounts the disk anew, so that it holds only what its journal has.
func (d disk) powerOn(ctx context.Context) error {
	if !exists(d.image()) {
		return d.make(ctx, d.size)
	}
	if err := d.unmount(ctx); err != nil {
		return err
	}
	return d.mount(ctx)
}

// powerOff drops what was not flushed. The file system fails every access from then on.
func (d disk) powerOff() error {
	err := d.with(func(fd int) error { return unix.IoctlSetPointerInt(fd, ioctlShutdown, noLogFlush) })
	if err != nil && !errors.Is(err, errNoVolume) {
		return fmt.Errorf("shutting %s down: %w", d.volume, err)
	}
	return nil
}

// flush saves what the lab has written to a node's disks without flushing it.
func (l *Lab) flush(node string) error {
	n, err := l.node(node)
	for _, d := range l.plan.disks(l.dir, n) {
		err = errors.Join(err, d.with(unix.Syncfs))
	}
	return err
}

// volumesIn finds a lab's volumes by their files, whatever its plan was.
func volumesIn(labDir string) []volume {
	volumes := []volume{volumeOf(labDir)}
	nodes, _ := os.ReadDir(filepath.Join(labDir, "nodes")) // a lab that came up only half may have none
	for _, n := range nodes {
		for _, d := range (plan{Config: Config{Disks: true}}).disks(labDir, Node{Name: n.Name()}) {
			volumes = append(volumes, d.volume)
		}
	}
	return volumes
}
