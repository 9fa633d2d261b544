//go:build realpg

package newdata

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
)

// standbysOf returns a primary and two standbys that stream from it. A checkpoint after a promotion takes minutes
// there.
func standbysOf(t *testing.T) (first, second, third *server) {
	t.Helper()
	settings := []string{"wal_log_hints = on", "wal_keep_size = 1GB", "checkpoint_completion_target = 1"}
	first = newPrimary(t)
	first.configure(settings...)
	first.start().write()
	second, third = newStandby(t, first, "second"), newStandby(t, first, "third")
	for name, s := range map[string]*server{"second": second, "third": third} {
		s.configure(settings...)
		s.start()
		first.waitStreaming(name)
	}
	first.sql("CREATE TABLE public.dirty AS SELECT generate_series(1, 500000)")
	first.awaitReplayOn(second, third)
	return first, second, third
}

func (s *server) awaitReplayOn(standbys ...*server) {
	end := s.sql("SELECT pg_current_wal_flush_lsn()")
	for _, standby := range standbys {
		standby.wait("replayed", func() bool {
			return standby.sql("SELECT pg_last_wal_replay_lsn() >= '"+end+"'") == "t"
		})
	}
}

func (s *server) promoted() *server {
	require.NoError(s.t, s.Promote(s.t.Context()))
	s.wait("promoted", s.isPrimary)
	return s
}

// recoveredAndRewound rewinds a stopped server to the one in its primary_conninfo, after a recovery.
func (s *server) recoveredAndRewound() {
	s.t.Helper()
	r := s.lockRejoin()
	defer r.Close()
	p := r.InPlace()
	require.NoError(s.t, p.Begin(s.t.Context(), WALSelection{}, nil))
	require.NoError(s.t, r.RecoverInPlace(s.t.Context()))
	require.NoError(s.t, p.Rewind(s.t.Context(), s.conninfo(), stallTest, nil))
	_, err := p.Finish(time.Now())
	require.NoError(s.t, err)
}

// The old primary was started as a standby for its vote, and shut down cleanly.
func TestRealRewindOfAPrimaryWithoutACheckpoint(t *testing.T) {
	first, old, primary := standbysOf(t)
	first.stop(pg.Kill)
	old.promoted()
	primary.stop(pg.Fast)
	primary.follow(old, "third")
	old.awaitReplayOn(primary.start())
	primary.promoted().sql("CREATE TABLE public.theirs AS SELECT 1 AS n")
	old.sql("CREATE TABLE public.ours AS SELECT 1 AS n")
	old.stop(pg.Kill)
	old.follow(first, "old")
	old.plant(datadir.StandbySignalFile, "")
	old.start().wait("replayed", func() bool { return old.sql("SELECT to_regclass('public.ours') IS NOT NULL") == "t" })
	old.stop(pg.Fast)
	old.follow(primary, "old")
	old.ownFile("ours.conf")
	settledAt(t, old)

	control, _ := old.compared()
	require.True(t, control.Clean() && control.NeedsRecovery(), "%+v", control)
	old.recoveredAndRewound()
	old.rejoined(primary, "old")
}

func TestRealRewindOfWALThatWasOnlyReceived(t *testing.T) {
	first, primary, old := standbysOf(t)
	old.sql("SELECT pg_wal_replay_pause()")
	first.sql("CREATE TABLE public.shared ()")
	first.awaitReplayOn(primary)
	primary.promoted().sql("CREATE TABLE public.theirs AS SELECT 1 AS n")
	first.sql("CREATE TABLE public.ours AS SELECT 1 AS n")
	end := first.sql("SELECT pg_current_wal_flush_lsn()")
	old.wait("received", func() bool { return old.sql("SELECT pg_last_wal_receive_lsn() >= '"+end+"'") == "t" })
	old.stop(pg.Fast)
	old.follow(primary, "old")
	old.ownFile("ours.conf")
	settledAt(t, old)

	_, source := old.compared()
	require.True(t, source.Divergence.Pending)
	old.recoveredAndRewound()
	old.rejoined(primary, "old")
}

// This is why a rejoin re-clones such data: the recovery before a second rewind would hide that they are not
// consistent.
func TestRealRecoveryMissesThatRewoundDataLackWAL(t *testing.T) {
	old, primary := apart(t, pg.Fast)
	settledAt(t, old)
	primary.sql("SELECT pg_switch_wal()")
	primary.sql("INSERT INTO public.theirs VALUES (2)")
	old.recoveredAndRewound()
	control, err := old.RejoinControl(t.Context())
	require.NoError(t, err)
	require.NoError(t, os.Remove(old.data("pg_wal/"+control.MinRecovery.SegmentFile(control.Segment))))

	r := old.lockRejoin()
	require.NoError(t, r.Begin(t.Context()))
	require.NoError(t, r.RecoverInPlace(t.Context()))
	recovered, err := old.RejoinControl(t.Context())
	require.NoError(t, err)
	require.True(t, recovered.Clean() && recovered.Checkpoint < control.MinRecovery.LSN, "%+v", recovered)
}
