package datadir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
)

// A standby removes WAL only at a restartpoint, for which it must receive more WAL first. So PostgreSQL never frees a
// standby's full disk, and the old segments have to be removed for it.

// SpareSegments returns the segments in pg_wal that neither a start, nor pg_rewind, nor a slot of the user's needs,
// oldest first. All lie before the point at which this node's WAL leaves the cluster's. The archive may lack them.
func (d *Dir) SpareSegments(ctx context.Context, of ClusterWAL) (names []string, err error) {
	if isBackup, err := d.BackupLabel(); err != nil || isBackup { // pg_control does not say where its replay begins
		return nil, err
	}
	control, err := d.Control(ctx)
	if err != nil {
		return nil, err
	}
	needed, err := d.replayBegins(ctx, control, of)
	if err != nil {
		return nil, err
	}
	err = d.AsUser(func() error {
		slots, err := storedSlots(d.cfg.DataDir)
		if err != nil {
			return err
		}
		for _, slot := range slots {
			isLost := slot.restart == 0
			if !isLost && !strings.HasPrefix(slot.name, wal.AgentSlotPrefix) {
				needed = min(needed, slot.restart)
			}
		}
		names, err = safefile.ListNames(d.Path("pg_wal"))
		return err
	})
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool {
		start, err := wal.ParseSegmentFile(name, control.Segment)
		return err != nil || start.LSN+wal.LSN(control.Segment) > needed
	}), err
}

// replayBegins returns from where on a start or pg_rewind reads the WAL.
//
// pg_rewind reads back to the last checkpoint before the fork. If pg_control names a later one, that lies at most
// max_wal_size before the fork, because PostgreSQL makes about two checkpoints in so much WAL.
func (d *Dir) replayBegins(ctx context.Context, control ControlData, of ClusterWAL) (wal.LSN, error) {
	own, err := d.KnownHistory(control.LatestTimeline())
	if err != nil {
		return 0, err
	}
	fork, _ := wal.Fork(own, of.History) // zero if they have nothing in common
	if !of.Left.IsZero() {
		fork.LSN = min(fork.LSN, of.Left.LSN)
	}
	if control.Checkpoint < fork.LSN {
		return control.Redo, nil
	}
	text, err := d.Setting(ctx, "max_wal_size")
	if err != nil {
		return 0, err
	}
	megabytes, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return 0, fmt.Errorf("max_wal_size: %w", err)
	}
	return min(control.Redo, fork.LSN-min(fork.LSN, wal.LSN(megabytes<<20))), nil
}

// RemoveSegment frees the space of one of the SpareSegments: it removes the file, its link in KeptWALDir and its marks.
func (d *Dir) RemoveSegment(name string) error {
	return d.AsUser(func() error {
		for _, dir := range []string{"pg_wal", linkedWAL} {
			path := filepath.Join(dir, name)
			if err := os.Remove(d.Path(path)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
			if err := markFile(d.markBeside(path), Unmarked); err != nil {
				return err
			}
		}
		return nil
	})
}
