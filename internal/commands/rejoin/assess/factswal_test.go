package assess

import (
	"context"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/runner"
)

// slowWAL takes twice endWait to find the end of its WAL.
type slowWAL struct {
	WALFiles
	end wal.Position
}

func (w slowWAL) StoppedEnd(ctx context.Context, _ datadir.RejoinControl) (replayed, end wal.Position, err error) {
	if err := runner.Pause(ctx, 2*endWait); err != nil {
		return replayed, end, err
	}
	return w.end, w.end, nil
}

func TestReadWALTakesAsLongAsThePatienceAllows(t *testing.T) {
	files := slowWAL{end: wal.Position{Timeline: 1, LSN: 0x1000028}}
	synctest.Test(t, func(t *testing.T) {
		for patience, want := range map[time.Duration]wal.Position{0: {}, time.Minute: files.end} {
			f := Facts{Local: survey.Answer{Err: syscall.ECONNREFUSED}}
			f.ReadWAL(runner.WithMaxTimeout(t.Context(), patience), files)
			assert.Equal(t, want, f.End, patience)
			assert.Equal(t, want.IsZero(), f.EndErr != nil)
		}
	})
}
