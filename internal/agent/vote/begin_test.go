package vote_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

// Only a planned promotion leaves the CIB alone. The old primary is a, the candidate b.
func TestWhichPromotionIsWrittenAtOnce(t *testing.T) {
	const moved = "promoted_uname=a,demote_uname=a"
	const stopped = moved + ",stop_uname=a"
	failDisk := func(a *agenttest.Agent) { a.Disk.(*agenttest.FakeDisk).Fail(errors.New("no space left")) }
	unguard := func(a *agenttest.Agent) { a.Conf.SyncGuard = false }
	for name, c := range map[string]struct {
		lists, end string // end is the shutdown LSN
		change     func(*agenttest.Agent)
		unaware    string // the node that has stored no vote
		need       int    // by the candidate's rule, if not 1
		lowered    string // whose score; empty if nothing is written
	}{
		"a switchover":                  {lists: moved, end: "2#500"},
		"a handover":                    {lists: stopped, end: "2#500"},
		"no shutdown LSN":               {lists: stopped, lowered: "a"},
		"one of an earlier timeline":    {lists: stopped, end: "1#200", lowered: "a"},
		"one of a later timeline":       {lists: stopped, end: "3#400", lowered: "a"},
		"the old primary has failed":    {lists: stopped + ",start_uname=a", end: "2#500", lowered: "a"},
		"Pacemaker names none":          {end: "2#500", lowered: "a"},
		"another one than the record's": {lists: "promoted_uname=c,demote_uname=c", end: "2#500", lowered: "c"},
		"too few standbys run":          {lists: moved + ",stop_uname=c", end: "2#500", need: 2, lowered: "a"},
		"enough run for two":            {lists: moved, end: "2#500", need: 2},
		"a vote is not stored":          {lists: moved, end: "2#500", unaware: "c", lowered: "a"},
		"without sync_guard":            {lists: moved, end: "2#500", change: unguard, lowered: "a"},
		"the disk fails":                {lists: moved, end: "2#500", change: failDisk, lowered: "a"},
	} {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			a, cluster, next := agenttest.BeforePromotion(t)
			a.DB = halted{Postgres: a.DB, end: func() wal.Position { return candidate.Position }}
			a.Wire()
			agenttest.NextAction(a, "promote", append(strings.Split(c.lists, ","), "promote_uname=b")...)
			record, known := a.Records.Stored().Record, map[string]election.StoredSummary{}
			for _, node := range []string{"a", "c"} {
				known[node] = election.StoredSummary{
					Version: record.Version(), VotedFor: election.CandidateTerms{"b": 1},
				}
				cluster.Attributes[node+" lsn_location-pgsqld"] = "2#500"
				cluster.Attributes[node+" ballot-pgsqld"] = "serial=3 timeline=2 lsn=0/1F4 from=1@0/100"
				if c.end != "" {
					cluster.Attributes[node+" shutdown_lsn-pgsqld"] = c.end
				}
			}
			delete(known, c.unaware)
			next.Next[0].Rule.Need = max(c.need, 1)
			if c.change != nil {
				c.change(a)
			}
			if c.lowered != "" {
				cluster.ScoreOf[c.lowered] = election.ScorePrimary
			}
			me := candidate
			me.History, me.Serial = record.History, record.Serial
			require.NoError(t, a.Voter.DecideAndRecord(t.Context(), me, record, next, known))
			a.Background.Wait()
			if c.lowered == "" {
				assert.Equal(t, agenttest.RecordOfA, cluster.Record)
				assert.Equal(t, agenttest.ScoresOfA(), cluster.ScoreOf)
				assert.Equal(t, next.String(), a.Records.Stored().Record.String())
				return
			}
			assert.Equal(t, next.String(), cluster.Record)
			assert.Equal(t, election.ScorePrimary, cluster.ScoreOf["b"])
			assert.Less(t, cluster.ScoreOf[c.lowered], election.ScorePrimary)
		}))
	}
}

// halted is a standby whose WAL receiver is halted, and has no unread data.
type halted struct {
	system.Postgres
	end func() wal.Position
	err error
}

func (h halted) WALPosition(context.Context) (datadir.WALPosition, error) {
	return datadir.WALPosition{End: h.end(), Complete: true}, h.err
}

func (halted) Recovers() (bool, error) { return false, nil }

func (halted) UnreadSender() (string, error) { return "", nil }

func (halted) ResumeReceiver() error { return nil }

// unreadFromC is a halted standby with unread data from a server that does not admit it.
type unreadFromC struct{ halted }

func (unreadFromC) UnreadSender() (string, error) { return "c:5432", nil }

func (unreadFromC) SenderIsStandby(context.Context, string) (bool, error) {
	return false, errors.New("no pg_hba.conf entry")
}

// init restarts a primary whose standbys run, and have not joined. Their refusals are no WAL.
func TestUnreadDataAtTheFirstStart(t *testing.T) {
	for name, c := range map[string]struct {
		wasPrimary, refused bool
		record              *election.Record
		lists               []string
	}{
		"the former primary":      {wasPrimary: true},
		"a standby":               {refused: true},
		"another node is lost":    {wasPrimary: true, lists: []string{"master_uname=a", "stop_uname=a"}, refused: true},
		"another one is recorded": {wasPrimary: true, record: &election.Record{Node: "a"}, refused: true},
	} {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			a, _ := agenttest.New(nil)
			me := election.Vote{Node: "b", Position: wal.Position{Timeline: 1, LSN: 500}}
			a.DB = unreadFromC{halted{Postgres: a.DB, end: func() wal.Position { return me.Position }}}
			a.UseRunDir(t.TempDir())
			agenttest.NextAction(a, "promote", append(c.lists, "promote_uname=b", "slave_uname=b")...)
			a.Voter.NoteWasPrimary(c.wasPrimary)
			if err := a.Voter.CheckNoNewWAL(t.Context(), me, nil, c.record); c.refused {
				assert.ErrorContains(t, err, "still sends WAL")
			} else {
				assert.NoError(t, err)
			}
		}))
	}
}

// withdrawing is a cluster in which c withdraws its vote just before the record is written.
type withdrawing struct{ *agenttest.FakeCluster }

func (c withdrawing) SetProperty(ctx context.Context, resource, value string) error {
	return errors.Join(c.DeletePrivate(ctx, "c", "lsn_location-pgsqld"),
		c.FakeCluster.SetProperty(ctx, resource, value))
}

func TestTheScoresFollowTheLastCheck(t *testing.T) {
	for name, c := range map[string]struct {
		received  wal.LSN // since the vote
		withdrawn bool
		queryErr  error
		refusal   string
		preferred bool
	}{
		"a promotion":         {preferred: true},
		"a vote is withdrawn": {withdrawn: true, refusal: "taken back the vote", preferred: true},
		"the instance does not answer": {queryErr: errors.New("no connection"), refusal: "no connection",
			preferred: true},
		"the old primary still sends": {received: 8, refusal: "0/1FC"},
	} {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			a, cluster, next := agenttest.BeforePromotion(t)
			cluster.Attributes["c lsn_location-pgsqld"] = "2#500"
			cluster.Attributes["c ballot-pgsqld"] = "serial=3 timeline=2 lsn=0/1F4 from=1@0/100"
			a.DB = halted{Postgres: a.DB, err: c.queryErr, end: func() wal.Position {
				synctest.Wait()
				assert.Equal(t, next.String(), cluster.Record)
				assert.Equal(t, agenttest.ScoresOfA(), cluster.ScoreOf)
				return wal.Position{Timeline: 2, LSN: candidate.Position.LSN + c.received}
			}}
			if c.withdrawn {
				a.Cluster = withdrawing{cluster}
			}
			a.Wire()
			agenttest.NextAction(a, "promote", "promoted_uname=a", "unpromoted_uname=b c", "demote_uname=a",
				"stop_uname=a", "promote_uname=b")
			me, record := candidate, a.Records.Stored().Record
			me.History, me.Serial = record.History, record.Serial

			err := a.Voter.DecideAndRecord(t.Context(), me, record, next, nil)
			a.Background.Wait()
			if c.refusal == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.refusal)
			}
			assert.Equal(t, c.preferred, cluster.ScoreOf["b"] == election.ScorePrimary)
			assert.Less(t, cluster.ScoreOf["a"], election.ScorePrimary)
		}))
	}
}
