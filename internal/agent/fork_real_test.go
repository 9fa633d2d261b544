//go:build realpg

package agent

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/wal"
)

// haltForVote halts the WAL receiver as a vote at that time does.
func haltForVote(a agenttest.RealInstance, t *testing.T, at time.Time) hold.Marker {
	marker := hold.Marker{Since: at}
	require.NoError(t, a.Receiver.Write(marker))
	require.Eventually(t, func() bool {
		halted, err := a.DB.HaltReceiver(t.Context())
		return halted && err == nil
	}, time.Minute, timing.PollInterval)
	return marker
}

func monitorStandby(a agenttest.RealInstance, t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	a.Receiver.ReleaseOverdue(ctx)
	status, err := a.Server.Status(ctx)
	require.NoError(t, err)
	_, err = a.Standby.Monitor(ctx, status)
	require.NoError(t, err)
}

// assertBegunAtFork waits until a standby follows the third timeline, and checks that it has asked for no later segment
// than that of the fork at first.
func assertBegunAtFork(a agenttest.RealInstance, t *testing.T) {
	a.AwaitFollowing(t)
	h, err := a.DB.History(3)
	require.NoError(t, err)
	before, _, found := strings.Cut(a.Logged(t), " on timeline 3\n")
	require.True(t, found)
	begun, err := wal.ParseLSN(before[strings.LastIndex(before, " ")+1:])
	require.NoError(t, err)
	assert.LessOrEqual(t, begun, h.Parent().End)
	assert.NotContains(t, a.Logged(t), "PANIC")
}

func TestRealAVoterWithACutRecordBeginsAtTheFork(t *testing.T) {
	for name, further := range map[string]uint64{"at a segment's end": 0, "longer than a segment": 2} {
		t.Run(name, func(t *testing.T) {
			c := agenttest.BeforeCut(t, "")
			c.Cut(t, further, c.Candidate, c.Standby)
			marker := haltForVote(c.Standby, t, time.Now())
			c.TakeOver(t)

			up, err := c.Standby.DB.AskPrimary(t.Context())
			require.NoError(t, err)
			c.Standby.Receiver.ResumeOnNewPrimary(t.Context(), marker, up)
			require.True(t, c.Standby.Halted(t), "it must not connect yet")
			monitorStandby(c.Standby, t)
			require.Equal(t, hold.Streaming, c.Standby.Receiver.State())
			assertBegunAtFork(c.Standby, t)
		})
	}
}

func TestRealAHoldWithACutRecordDoesNotRunOut(t *testing.T) {
	c := agenttest.BeforeCut(t, "")
	c.Cut(t, 0, c.Candidate, c.Standby)
	haltForVote(c.Standby, t, time.Now().Add(-time.Hour))
	c.Standby.Receiver.ReleaseOverdue(t.Context())
	require.True(t, c.Standby.Halted(t), "a new primary may answer at any time")

	c.TakeOver(t)
	require.NoError(t, refuseDiverged(c.Standby, t))
	require.True(t, c.Standby.Halted(t), "it can follow only after a restart")
	monitorStandby(c.Standby, t)
	assertBegunAtFork(c.Standby, t)
}

// A voter is not halted if the last primary is promoted again. But that primary drops a cut record, too.
func TestRealAVoterWithACutRecordIsHaltedForTheLastPrimary(t *testing.T) {
	c := agenttest.BeforeCut(t, "")
	c.Cut(t, 0, c.Standby)
	h, err := c.Standby.DB.History(2)
	require.NoError(t, err)
	c.Standby.KnowsOnly((*election.Record)(nil).Promoted("c", h, election.Rule{}).String())
	c.Standby.Req.Notify = ocf.Notification{
		Active: []string{"b", "c"}, Unpromoted: []string{"b", "c"}, Promote: []string{"c"},
	}
	require.NoError(t, c.Standby.Voter.BeforePromote(t.Context()))
	assert.Equal(t, hold.Halted, c.Standby.Receiver.State())
}

// The new primary is lost before the standby has followed it.
func TestRealADroppedCutRecordIsNoPartOfAVote(t *testing.T) {
	c := agenttest.BeforeCut(t, "")
	c.Cut(t, 0, c.Candidate, c.Standby)
	haltForVote(c.Standby, t, time.Now())
	c.TakeOver(t)
	h, err := c.Candidate.DB.History(3)
	require.NoError(t, err)
	c.Standby.KnowsOnly((*election.Record)(nil).Promoted("c", h, election.Rule{}).String())
	own, err := c.Standby.Ballots.OwnVote(t.Context(), "b")
	require.NoError(t, err)
	assert.Equal(t, wal.Position{Timeline: 2, LSN: h.Parent().End}, own.Vote.Position)
}

func TestRealAStartWithACutRecordBeginsAtTheFork(t *testing.T) {
	c := agenttest.BeforeCut(t, "")
	c.Cut(t, 0, c.Candidate, c.Standby)
	c.Standby.Down(t, pg.Fast)
	c.TakeOver(t)
	for _, a := range []agenttest.RealInstance{c.Standby, c.Old} {
		_, err := actionsOn(a.Parts).startStopped(t.Context())
		require.NoError(t, err)
		assertBegunAtFork(a, t)
	}
}

func TestRealAStartWithACutRecordWaitsForASilentPrimary(t *testing.T) {
	c := agenttest.BeforeCut(t, "")
	c.Cut(t, 0, c.Candidate, c.Standby)
	c.Standby.Down(t, pg.Fast)
	_, err := actionsOn(c.Standby.Parts).startStopped(t.Context())
	require.NoError(t, err)
	assert.Equal(t, hold.Halted, c.Standby.Receiver.State())
}

// The standby has not received the cut record, but the archive has its segment. The new primary answers late.
func TestRealTheArchiveHasTheCutRecord(t *testing.T) {
	c := agenttest.BeforeCut(t, "")
	c.Standby.Down(t, pg.Fast)
	c.Cut(t, 0, c.Candidate)
	c.TakeOver(t)
	c.Standby.Configure(t, fmt.Sprintf("restore_command = 'cp %s/pg_wal/%%f %%p'\n", c.Old.Conf.DataDir))
	processes, _, err := c.Candidate.Server.FindProcesses(t.Context())
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(processes.Postmaster, syscall.SIGSTOP))
	time.AfterFunc(4*timing.StandbyQueryTimeout, func() { _ = syscall.Kill(processes.Postmaster, syscall.SIGCONT) })

	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	_, err = actionsOn(c.Standby.Parts).startStopped(ctx)
	require.NoError(t, err)
	assertBegunAtFork(c.Standby, t)
}

// The standby has the files that it gets if it connects by itself: the history, and the segment after the fork.
func TestRealAVoteDoesNotCountBeforeAGap(t *testing.T) {
	c := agenttest.BeforeCut(t, "")
	c.Cut(t, 0, c.Candidate, c.Standby)
	control, err := c.Standby.DB.Control(t.Context())
	require.NoError(t, err)
	require.False(t, c.Standby.DB.HasGap(t.Context(), control), "a cut record is no gap")
	c.Standby.Down(t, pg.Kill)
	c.TakeOver(t)
	c.Standby.CopyWAL(t, c.Candidate, "00000003.history", c.Candidate.SegmentNow(t))
	c.Standby.Records.CheckData(t.Context(), control)
	assert.Equal(t, election.FlushedLSNUnknown, c.Standby.Records.FlushedLSN())

	_, err = actionsOn(c.Standby.Parts).startStopped(t.Context())
	require.NoError(t, err)
	assertBegunAtFork(c.Standby, t)
}

// A promotion recycles the later segments of a dropped record. Each may get the same number on the new timeline, and
// then has the right address in its first page.
func TestRealTheRecycledSegmentsOfADroppedRecordAreNoGap(t *testing.T) {
	c := agenttest.BeforeCut(t, "")
	c.Cut(t, 3, c.Candidate, c.Standby)
	c.TakeOver(t)
	c.Candidate.Down(t, pg.Kill)
	control, err := c.Candidate.DB.Control(t.Context())
	require.NoError(t, err)
	assert.False(t, c.Candidate.DB.HasGap(t.Context(), control))
}

// The standby is ended when it has received only the first page of the new timeline's first segment.
func TestRealAStartWithHalfOfTheFirstSegment(t *testing.T) {
	c := agenttest.BeforeCut(t, "")
	c.Old.SQL(t, "CREATE TABLE orders AS SELECT generate_series(1, 10000)")
	for _, a := range []agenttest.RealInstance{c.Candidate, c.Standby} {
		a.AwaitSQL(t, "SELECT to_regclass('orders') IS NOT NULL", "t")
	}
	c.Standby.Down(t, pg.Kill)
	c.Old.Down(t, pg.Kill)
	c.Candidate.Promoted(t)
	first := c.Candidate.SegmentNow(t)
	c.Candidate.Down(t, pg.Kill)
	c.Standby.CopyWAL(t, c.Candidate, "00000003.history", first)
	half := filepath.Join(c.Standby.Conf.DataDir, "pg_wal", first)
	require.NoError(t, os.Truncate(half, 8<<10))
	require.NoError(t, os.Truncate(half, 16<<20))
	control, err := c.Standby.DB.Control(t.Context())
	require.NoError(t, err)
	assert.True(t, c.Standby.DB.HasGap(t.Context(), control), "an offline vote would understate")

	_, err = actionsOn(c.Standby.Parts).startStopped(t.Context())
	require.NoError(t, err)
	c.Standby.AwaitSQL(t, "SELECT to_regclass('orders') IS NOT NULL", "t")
	assert.NotEqual(t, election.FlushedLSNUnknown, c.Standby.Records.FlushedLSN(), "its vote counts")
}
