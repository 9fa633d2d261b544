package primary_test

import (
	"cmp"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
)

// slowCIB is a cluster whose record cannot be read, if there is an error.
type slowCIB struct {
	system.Cluster
	err error
}

func (c slowCIB) Property(ctx context.Context, resource string) (string, bool, error) {
	if c.err != nil {
		return "", false, c.err
	}
	return c.Cluster.Property(ctx, resource)
}

func TestWhatIsWrittenAfterAPromotion(t *testing.T) {
	for name, c := range map[string]struct {
		written, failed bool // by the promotion
		demotion        bool
		later           string
		cibErr          error
		record, scores  bool // are written
	}{
		"a planned promotion":         {record: true, scores: true},
		"one that has failed":         {failed: true, record: true, scores: true},
		"one that has written itself": {written: true, record: true},
		"written, before a demotion":  {written: true, demotion: true, record: true, scores: true},
		"the CIB has a later record":  {later: "serial=5 timeline=3 node=c from=2@0/1F4,1@0/100 sync=c:1:a,b"},
		"the CIB cannot be read":      {cibErr: errors.New("no connection"), scores: true},
	} {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			a, cluster, next := agenttest.BeforePromotion(t)
			require.True(t, a.Records.StoreUnwritten(t.Context(), next))
			if c.written {
				require.NoError(t, a.Records.WriteBegun(t.Context(), next))
			}
			if !c.failed {
				a.Remember(func(m *assembly.ActionState) { m.Promoted, m.Voters = time.Now(), []string{"a", "b", "c"} })
			}
			cluster.Record = cmp.Or(c.later, cluster.Record)
			a.Cluster = slowCIB{cluster, c.cibErr}
			a.Next()
			if c.demotion {
				agenttest.NextAction(a, "notify", "type=pre", "operation=demote")
			}
			a.Primary.WriteUnwrittenPromotion(t.Context())
			assert.Equal(t, c.record, cluster.Record == next.String(), cluster.Record)
			if !c.scores {
				assert.Equal(t, agenttest.ScoresOfA(), cluster.ScoreOf)
				return
			}
			assert.Equal(t, !c.failed, cluster.ScoreOf["b"] == election.ScorePrimary)
			assert.Less(t, cluster.ScoreOf["a"], election.ScorePrimary)
		}))
	}
}

// newPrimary is a primary that has this status from a time on, and no standby before.
type newPrimary struct {
	system.Conn
	status query.Status
	from   time.Time
}

func (newPrimary) Close() {}

func (newPrimary) InRecovery(context.Context) (bool, error) { return false, nil }

func (p newPrimary) Status(context.Context) (query.Status, error) {
	if time.Now().Before(p.from) {
		p.status.Standbys = nil
	}
	return p.status, nil
}

// answering is an instance with this connection.
type answering struct {
	system.Postgres
	conn system.Conn
}

func (db answering) Connect(context.Context) (system.Conn, error) { return db.conn, nil }

func TestHowLongTheFirstMonitorAwaitsAStandby(t *testing.T) {
	const list, connects, warmup = "ANY 1 (a, c)", 4 * timing.ConnectInterval, timing.NewPrimaryWarmup
	for name, c := range map[string]struct {
		names, syncState, mode string
		alone, written         bool
		ago, want              time.Duration
	}{
		"until one counts":        {names: list, syncState: "quorum", want: connects},
		"any one, without a list": {syncState: "async", want: connects},
		"none counts":             {names: list, syncState: "async", ago: warmup / 4, want: warmup * 3 / 4},
		"the clock was set back":  {names: list, syncState: "async", ago: -time.Hour, want: warmup},
		"promoted a while ago":    {names: list, syncState: "quorum", ago: warmup},
		"too few standbys run":    {names: list, syncState: "quorum", alone: true},
		"nothing to write":        {names: list, syncState: "quorum", written: true},
		"only the list is left to do": {names: list, syncState: "quorum", written: true, mode: "prefer",
			want: connects},
	} {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			a, _, next := agenttest.BeforePromotion(t)
			require.True(t, a.Records.StoreUnwritten(t.Context(), next))
			if c.written {
				require.NoError(t, a.Records.WriteBegun(t.Context(), next))
			}
			began := time.Now()
			status := query.Status{
				SynchronousStandbyNames: c.names,
				Standbys:                []query.Standby{{ApplicationName: "c", SyncState: c.syncState}},
			}
			a.Conf.Sync, a.DB = c.mode, answering{conn: newPrimary{status: status, from: began.Add(connects)}}
			a.UseRequest(agenttest.MonitorOf("Promoted", "3.16.1"))
			a.Next()
			a.Remember(func(m *assembly.ActionState) {
				if m.Promoted, m.Voters = began.Add(-c.ago), []string{"b", "c"}; c.alone {
					m.Voters = []string{"b"}
				}
			})
			a.Primary.AwaitFirstStandby(t.Context())
			assert.InDelta(t, c.want, time.Since(began), float64(timing.ConnectInterval))
		}))
	}
}
