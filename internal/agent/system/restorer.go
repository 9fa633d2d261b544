package system

import (
	"context"
	"fmt"
	"io"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/pg/walcopy"
)

// Restorer runs the instance's restore_command; see restored.Archive. With keep, a file is also added to the running
// standby's pg_wal. A file that is not delivered may give restored.ErrAbsent.
type Restorer interface {
	SegmentSize() uint64
	Has(ctx context.Context, name string) (bool, error)
	Segment(ctx context.Context, start wal.Position, keep bool) (restored.Segment, error)
	History(ctx context.Context, t wal.Timeline, keep bool) (wal.History, error)
}

func (l localPostgres) OpenRestorer(ctx context.Context) (Restorer, error) {
	archive, err := restored.Open(ctx, l.Instance)
	if err != nil {
		return nil, err
	}
	return localRestorer{archive, l.Instance}, nil
}

type localRestorer struct {
	*restored.Archive
	instance *pg.Instance
}

func (r localRestorer) Segment(ctx context.Context, start wal.Position, keep bool) (restored.Segment, error) {
	segment, data, err := r.Archive.Segment(ctx, start)
	if err == nil && keep {
		err = walcopy.Copy(ctx, r.instance, func(w *walcopy.Writer) error { return w.WriteSegment(start, data) })
	}
	return segment, err
}

func (r localRestorer) History(ctx context.Context, t wal.Timeline, keep bool) (wal.History, error) {
	text, err := r.Archive.History(ctx, t)
	if err == nil && keep {
		err = walcopy.Copy(ctx, r.instance, func(w *walcopy.Writer) error { return w.WriteHistory(t, text) })
	}
	if err != nil {
		return wal.History{}, err
	}
	return wal.ParseHistory(t, text)
}

// FilterRestore runs this program as PostgreSQL's restore_command, if the arguments ask for that; see restored.Filter.
func FilterRestore(ctx context.Context, args []string, stderr io.Writer) (code int, asked bool) {
	if len(args) != 3 || args[0] != restored.FilterArgument {
		return 0, false
	}
	code, err := restored.Filter(ctx, args[1], args[2])
	if err != nil {
		fmt.Fprintf(stderr, "pgsqlms: %s is not restored: %v\n", args[1], err)
	}
	return code, true
}
