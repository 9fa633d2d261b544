//go:build realpg

package pg

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The agent takes WAL files that end before this LSN for replaced data, so a crash must not make them look so.
func TestRealFilesReachTheFlushedLSNAfterACrash(t *testing.T) {
	primary := newPrimary(t).start()
	standby := newStandby(t, primary, "b").start()
	primary.waitStreaming("b")
	primary.sql("CREATE TABLE public.long AS SELECT pg_logical_emit_message(true, 'x', repeat('x', 3000000))")
	committed := primary.status().Flush
	standby.wait("it has the commit", func() bool { return standby.status().Flushed() >= committed })
	system := primary.held().System
	require.NotEmpty(t, system)
	for _, s := range []*server{standby, primary} {
		flushed := s.status().Flushed()
		require.Greater(t, uint64(flushed), uint64(3000000))
		s.stop(Immediate)
		found, err := s.WALPositionOnDisk(t.Context())
		require.NoError(t, err)
		require.True(t, found.Read)
		require.GreaterOrEqual(t, found.End.LSN, flushed)
		require.Equal(t, system, found.System)
	}
}
