package explain

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/survey"
)

func TestHistoryOnStorageThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := commandtest.NewHangingStorage(t)
		f := Facts{Survey: commandtest.Captured(t, "healthy", "n2")}
		f.Instance = h.InstanceOn(t, t.TempDir())
		h.Still.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		f.ReadFiles(ctx)
		require.ErrorIs(t, f.FilesErr, survey.ErrHangs)
		require.Contains(t, strings.Join(HistoryOf(f).Notes, "\n"),
			"the timelines' history files on this node cannot be read")
	})
}

// The journal may be on other storage than the data, and times out separately.
func TestJournalOnStorageThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := commandtest.NewHangingStorage(t)
		f := Facts{Survey: commandtest.Captured(t, "healthy", "n2"), JournalPath: "/hangs/pgsqld.journal"}
		h.Still.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		f.ReadJournal(ctx, &h.Hanging)
		require.ErrorIs(t, f.JournalErr, survey.ErrHangs)
		require.Contains(t, strings.Join(HistoryOf(f).Notes, "\n"),
			"the agent's journal on this node cannot be read: /hangs/pgsqld.journal: no answer within ")
	})
}
