package standby_test

import (
	"context"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
)

// sender is an instance whose primary_conninfo leads to a primary, or to a standby.
type sender struct {
	system.Postgres
	primary bool
}

func (s sender) FirstServer(context.Context) (remote.Server, error) {
	return remote.Server{Primary: s.primary}, nil
}

func TestStreamingFromAStandbyIsNoSignOfAPrimary(t *testing.T) {
	for name, c := range map[string]struct {
		started, primary bool
		silent           bool // the former primary has not voted
		timeline         wal.Timeline
		want             bool
	}{
		"the former primary was started":    {started: true, timeline: 1, want: true},
		"it is promoted again":              {started: true, primary: true, timeline: 1},
		"a standby of another site":         {started: true, timeline: 2},
		"another site on the same timeline": {started: true, silent: true, timeline: 1},
		"nothing has happened":              {timeline: 1},
	} {
		a, cluster, _ := agenttest.MonitoredWith(t, "a", "serial=5 timeline=1 node=b sync=b:1:a", map[string]string{})
		if !c.silent {
			cluster.Attributes["b "+a.Req.Attribute("lsn_location")] = "1#500"
		}
		if c.primary {
			cluster.PromotedNodes = []string{"b"}
		}
		a.DB = sender{a.DB, c.primary}
		a.UseRunDir(t.TempDir())
		a.Wire()
		if c.started {
			a.Standby.BeforeStart()
		}
		status := query.Status{InRecovery: true, Receiver: &query.Receiver{Status: "streaming", Timeline: c.timeline}}
		without, settled := a.Standby.StreamsWithoutPrimary(t.Context(), status)
		assert.Equal(t, c.want, without, name)
		assert.Equal(t, !c.silent, settled, "%s: the former primary may vote later", name)
	}
}

// The next monitors have to notice when such a primary loses its power.
func TestAPrimaryThatIsNotPromotedIsCheckedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		last, remote          string
		failing               error
		demoted, halted, want bool
	}{
		"it has outlived its fencing":   {last: "b"},
		"Pacemaker does not answer":     {last: "b", failing: context.DeadlineExceeded},
		"the receiver is still halted":  {last: "b", halted: true},
		"this node was told to promote": {last: "a"},
		"and the sender is demoted":     {last: "a", demoted: true},
		"a standby site":                {last: "b", remote: "far", want: true},
	} {
		a, cluster, _ := agenttest.MonitoredWith(t, "a", "serial=5 timeline=1 node="+c.last+" sync="+c.last+":1:c",
			map[string]string{})
		cluster.Attributes[c.last+" "+a.Req.Attribute("lsn_location")] = "1#500"
		cluster.PromotedNodes, cluster.Failing, a.DB, a.Conf.RemotePrimary = nil, c.failing,
			sender{a.DB, !c.demoted}, c.remote
		a.UseRunDir(t.TempDir())
		a.Wire()
		if c.halted {
			require.NoError(t, a.Receiver.Write(hold.Marker{Since: time.Now()}))
		}
		a.Standby.BeforeStart()
		without, settled := a.Standby.StreamsWithoutPrimary(t.Context(), query.Status{
			InRecovery: true, Receiver: &query.Receiver{Status: "streaming", Timeline: 1},
		})
		assert.False(t, without, name)
		assert.Equal(t, c.want, settled, name)
	}
}

// silentAddress is an instance whose primary_conninfo leads to an address that no node has.
type silentAddress struct {
	system.Postgres
	queries *int
}

func (s silentAddress) FirstServer(ctx context.Context) (remote.Server, error) {
	return remote.Server{}, s.wait(ctx)
}

func (s silentAddress) AskPrimary(ctx context.Context) (remote.Upstream, error) {
	return remote.Upstream{}, s.wait(ctx)
}

func (s silentAddress) RestartReceiver(context.Context) (bool, error) { return false, nil }

func (s silentAddress) wait(ctx context.Context) error {
	*s.queries++
	<-ctx.Done()
	return ctx.Err()
}

// After a cancelled switchover no node has the virtual IP, and the old primary's promotion waits for the standbys'
// monitors.
func TestAMonitorsSecondQueryWaitsBrieflyForASilentAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _, _ := agenttest.MonitoredWith(t, "a", "serial=5 timeline=1 node=b sync=b:1:a", map[string]string{})
		a.Conf.DataDir, a.Conf.Host, a.Conf.Port = t.TempDir(), t.TempDir(), 5432
		a.UseInstance()
		var queries int
		a.DB = silentAddress{a.DB, &queries}
		a.UseRunDir(t.TempDir())
		a.Wire()
		require.NoError(t, a.Standby.AfterPromote(t.Context()))
		a.Standby.BeforeStart()

		began := time.Now()
		_, err := a.Standby.Monitor(t.Context(), query.Status{
			InRecovery: true, Receiver: &query.Receiver{Status: "streaming", Timeline: 1},
		})
		require.NoError(t, err)
		assert.Greater(t, queries, 1)
		assert.Equal(t, timing.StandbyQueryTimeout+timing.SilentPrimaryTimeout, time.Since(began),
			"the last query gets a short time")
	})
}

// lostSender is an instance whose primary_conninfo leads to a server that fails in some way.
type lostSender struct {
	system.Postgres
	address string
	err     error
	ended   *bool
}

func (s lostSender) FirstServer(context.Context) (remote.Server, error) {
	return remote.Server{Address: s.address}, s.err
}

func (s lostSender) RestartReceiver(context.Context) (bool, error) {
	*s.ended = true
	return true, nil
}

// unanswering is an instance that does not say whether it streams.
type unanswering struct{ system.Postgres }

func (unanswering) Connect(context.Context) (system.Conn, error) {
	return nil, context.DeadlineExceeded
}

// A WAL receiver does not notice that its primary has lost power.
func TestAConnectionToALostPrimaryIsEnded(t *testing.T) {
	for name, c := range map[string]struct {
		address, remote string
		err             error
		promoted, want  bool
	}{
		"no node has the address":   {err: syscall.EHOSTUNREACH, want: true},
		"a node is promoted":        {err: syscall.EHOSTUNREACH, promoted: true},
		"a standby site":            {err: syscall.EHOSTUNREACH, remote: "far"},
		"a server answers, slowly":  {err: context.DeadlineExceeded, address: "b:5432"},
		"the agent cannot ask that": {err: pg.ErrConninfo},
	} {
		a, cluster, _ := agenttest.MonitoredWith(t, "a", "serial=5 timeline=1 node=b sync=b:1:a", map[string]string{})
		if cluster.PromotedNodes = nil; c.promoted {
			cluster.PromotedNodes = []string{"b"}
		}
		var ended bool
		a.DB, a.Conf.RemotePrimary = lostSender{unanswering{a.DB}, c.address, c.err, &ended}, c.remote
		a.UseRunDir(t.TempDir())
		a.Wire()
		a.Standby.AfterStop()
		without, _ := a.Standby.StreamsWithoutPrimary(t.Context(), query.Status{
			InRecovery: true, Receiver: &query.Receiver{Status: "streaming", Timeline: 1},
		})
		assert.False(t, without, "%s: it votes only when PostgreSQL has stopped streaming", name)
		assert.Equal(t, c.want, ended, name)
	}
}
