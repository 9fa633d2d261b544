package datadir

import (
	"context"
	"errors"
	"fmt"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/pg/walfile"
	"pgsqlms/internal/sys/runner"
)

// A standby accepts connections when it is consistent and has a snapshot of the running transactions
// (CheckRecoveryConsistency in xlogrecovery.c, in xlog.c until 14). It may lack either until a primary sends more WAL,
// and streams and confirms commits meanwhile. Before PostgreSQL 18 its refusal does not even say which. So what SQL
// would tell is taken from its files.

// Closed says why a standby that has replayed its local WAL accepts no connections.
type Closed int

// The reasons.
const (
	NotClosed Closed = iota
	// LacksSnapshot: a transaction with more than 64 subtransactions was running at its last restartpoint, and has not
	// ended in its WAL (ProcArrayApplyRecoveryInfo in procarray.c). A promotion opens it.
	LacksSnapshot
	// Inconsistent: its WAL ends before the minimum recovery point, or the end of its backup. A promotion would shut it
	// down.
	Inconsistent
)

// ReplayEnd returns where the replay of pg_wal ends, reading on from a position that it passes. After an error it
// returns how far it got.
func (d *Dir) ReplayEnd(ctx context.Context, c ControlData, from wal.Position) (wal.Position, error) {
	if from.LSN == 0 || c.CheckSegmentSize() != nil {
		return from, fmt.Errorf("%s does not say where a replay begins", d.Path(ControlFile))
	}
	ctx, cancel := runner.WithTimeout(ctx, localEndWait)
	defer cancel()
	furthest := c.ReplayedOr(from)
	var end wal.Position
	err := d.AsUser(func() (err error) {
		end, err = d.walDir(d.newestFrom(furthest), c.Segment).End(ctx, from.LSN)
		return err
	})
	switch {
	case errors.Is(err, walfile.ErrEnd):
		return end, nil
	case !end.IsZero():
		return end, err
	case errors.Is(err, walfile.ErrNoBeginning) && from.LSN < furthest.LSN:
		return from, nil
	}
	return from, err
}

// WithCopiedWAL takes the end of a closed standby's last complete record, and extends it by the beginning of a record
// that package walcopy has added since the server's start. unreplayed reports that it may have added complete records.
func (d *Dir) WithCopiedWAL(
	ctx context.Context, c ControlData, whole wal.Position,
) (end wal.Position, unreplayed bool) {
	note, found := d.copiedBeyond(c.Replayed().LSN)
	if !found {
		return whole, false
	}
	end, unreplayed = d.WithCopied(ctx, whole, whole, c.Segment)
	return end, unreplayed || whole.LSN > note.From
}

// SlotDirectories returns the names in pg_replslot, which has a directory for each replication slot.
func (d *Dir) SlotDirectories() (names []string, err error) {
	err = d.AsUser(func() (err error) { names, err = safefile.ListNames(d.Path("pg_replslot")); return err })
	return names, err
}
