package datadir

import (
	"context"
	"fmt"
	"strconv"

	"pgsqlms/internal/pg/wal"
)

// ToReplay returns how many bytes of the WAL pg_wal holds from that file on.
func (d *Dir) ToReplay(ctx context.Context, file string, segment uint64) (bytes uint64, err error) {
	t, err := wal.TimelineOfSegment(file)
	if err != nil || wal.SegmentSuffix(0, segment) == "" {
		return 0, fmt.Errorf("%q is no file of a log with segments of %d bytes", file, segment)
	}
	high, _ := strconv.ParseUint(file[8:16], 16, 32)
	low, _ := strconv.ParseUint(file[16:24], 16, 32)
	start := wal.LSN(high<<32 + low*segment)
	_, bytes, err = d.lastFile(ctx, wal.History{Timeline: t}, start, segment)
	return bytes, err
}

// Backlog returns how many bytes of WAL a crashed server has to replay from the last checkpoint's redo location, and
// the end of the last segment in use. The WAL ends somewhere in that segment.
func (d *Dir) Backlog(ctx context.Context, c ControlData) (end wal.Position, bytes uint64, err error) {
	if c.Redo == 0 || c.CheckSegmentSize() != nil {
		return end, 0, fmt.Errorf("%s does not say where a replay begins", d.Path(ControlFile))
	}
	history := d.newestFrom(wal.Position{Timeline: c.Timeline, LSN: c.Checkpoint})
	before := uint64(c.Redo) % c.Segment
	end, bytes, err = d.lastFile(ctx, history, c.Redo-wal.LSN(before), c.Segment)
	if err != nil || end.LSN < c.Redo {
		return wal.Position{Timeline: c.Timeline, LSN: c.Checkpoint}, 0, err
	}
	return end, bytes - min(before, bytes), nil
}

// lastFile returns the end of the last WAL segment and the bytes of WAL from start; see walfile.Dir.LastFile.
func (d *Dir) lastFile(
	ctx context.Context, h wal.History, start wal.LSN, segment uint64,
) (end wal.Position, bytes uint64, err error) {
	end = wal.Position{Timeline: h.Timeline, LSN: start}
	err = d.AsUser(func() error {
		end, bytes, err = d.walDir(h, segment).LastFile(ctx, start)
		return err
	})
	return end, bytes, err
}
