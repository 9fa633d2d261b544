package newdata

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/volumes"
)

// KeepUnarchived copies the segments that this node has yet to archive beside the data directory, where the agent finds
// them afterwards; see datadir.KeptWALSuffix. It leaves out those that are not the cluster's. It returns the directory,
// or the empty string if there is nothing to keep. Links would not do, because pg_rewind overwrites files.
func (r *Rejoin) KeepUnarchived(ctx context.Context, of datadir.ClusterWAL) (dir string, err error) {
	owed, err := r.data.db.OwedSegments()
	if err != nil {
		return "", err
	}
	kept, _ := r.data.db.KeptSegments() // data that is too damaged for that needs its rejoin
	names, _ := of.Split(slices.Concat(owed, kept))
	if len(names) == 0 {
		return "", nil
	}
	dir = r.dir + datadir.KeptWALSuffix
	if err := r.data.makeBeside(r.dir, dir); err != nil {
		return "", err
	}
	return dir, r.data.asUser(func() error {
		names = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(names))), func(name string) bool {
			_, err := os.Lstat(filepath.Join(dir, name))
			return err == nil
		})
		if err := checkRoom(dir, uint64(len(names))*of.Segment); err != nil {
			return err
		}
		for _, name := range names {
			if err := r.copySegment(ctx, name, dir); err != nil {
				return err
			}
		}
		return safefile.SyncDirectory(dir)
	})
}

// spareRoom is what the copies leave free. The directory may be on the system's disk, if the data has its own.
const spareRoom = 64 << 20

func checkRoom(dir string, bytes uint64) error {
	free, err := volumes.FreeSpace(dir)
	if err == nil && bytes > 0 && free < bytes+spareRoom {
		return fmt.Errorf("%s has less than the %d MB that are needed free", dir, (bytes+spareRoom)>>20)
	}
	return err
}

// copySegment copies a segment into a directory. The copy gets its name only when it is complete. It runs as the
// system user.
func (r *Rejoin) copySegment(ctx context.Context, name, dir string) error {
	to, next := filepath.Join(dir, name), filepath.Join(dir, "next")
	from, err := r.data.db.SegmentPath(name)
	if err != nil {
		return ignoreNotExist(err) // a mark may outlast its file
	}
	_ = os.Remove(next)
	defer os.Remove(next)
	if err := (&copier{ctx: ctx, sync: true}).copy(r.data.path(from), next); err != nil {
		return err
	}
	return os.Rename(next, to)
}

// MakeRoom removes the segments that pg_rewind does not read, if their volume is low on space. pg_rewind would remove
// them only after it has fetched the primary's. KeepUnarchived must precede it.
func (r *Rejoin) MakeRoom(ctx context.Context, of datadir.ClusterWAL) error {
	var space volumes.Space
	err := r.data.asUser(func() (err error) {
		space, err = volumes.SpaceOf(r.data.path(walDir))
		return err
	})
	if err != nil || space.Free >= space.Size/100*datadir.LowPercent {
		return err
	}
	db := r.data.db
	names, err := db.SpareSegments(ctx, of)
	for _, name := range names {
		if err == nil {
			err = db.RemoveSegment(name)
		}
	}
	return err
}
