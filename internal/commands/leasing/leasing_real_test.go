//go:build realpg

package leasing

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/pgtest"
	"pgsqlms/internal/resource/lease"
	"pgsqlms/internal/sys/gate"
	"pgsqlms/internal/virtualip"
)

var machine pgtest.Machine

func TestMain(m *testing.M) { os.Exit(machine.Run(m)) }

const watchdogWait = 10 * time.Second

var brief = lease.Terms{Open: time.Second, Shut: time.Minute}

// standbys are the instances of n2 and n3. n1 is their primary.
type standbys map[string]*pg.Instance

func startStandbys(t *testing.T) standbys {
	all := standbys{}
	for _, node := range []string{"n2", "n3"} {
		dir, err := os.MkdirTemp(filepath.Dir(machine.Template), node)
		require.NoError(t, err)
		require.NoError(t, exec.Command("cp", "-aT", machine.Template, dir).Run())
		require.NoError(t, machine.Configure(dir+"/postgresql.conf", pgtest.Basics(dir)...))
		require.NoError(t, os.WriteFile(dir+"/standby.signal", nil, 0o600))
		require.NoError(t, os.Chown(dir+"/standby.signal", int(machine.User.UID), -1))
		require.NoError(t, machine.Tool("pg_ctl", "start", "-D", dir, "-l", dir+"/log"))
		t.Cleanup(func() { _ = machine.Tool("pg_ctl", "stop", "-D", dir, "-m", "immediate") })
		all[node] = pg.New(pg.Config{
			BinDir: machine.Bin, PGData: dir, DataDir: dir, Host: dir, Port: 5432, User: machine.User,
		})
	}
	return all
}

func (s standbys) connect(t *testing.T) connections {
	all := connections{}
	t.Cleanup(func() { all.close() })
	for node, i := range s {
		conn, err := i.Connect(t.Context())
		require.NoError(t, err)
		all[node] = conn
	}
	return all
}

// grant returns the sessions of a primary that has just renewed its lease.
func (s standbys) grant(t *testing.T, name string) connections {
	all := s.connect(t)
	for _, conn := range all {
		granted, err := conn.RenewLease(t.Context(), name)
		require.NoError(t, err)
		require.True(t, granted)
	}
	return all
}

func TestRealAConfirmationComesAfterTheLeaseAndIsFinal(t *testing.T) {
	s := startStandbys(t)
	agent, began := s.connect(t), time.Now()
	held := s.grant(t, brief.SessionName("n1", 1))
	require.NoError(t, confirm(t.Context(), agent, "n1", watchdogWait))
	assert.GreaterOrEqual(t, time.Since(began), brief.Earliest())

	granted, err := s.connect(t)["n2"].RenewLease(t.Context(), "")
	require.NoError(t, err)
	assert.False(t, granted, "while the agent is connected")
	agent.close()
	for node, conn := range held {
		_, err := conn.RenewLease(t.Context(), brief.SessionName("n1", 1))
		assert.Error(t, err, "the session on %s is left", node)
	}
}

func TestRealTheFenceAgentDeclines(t *testing.T) {
	s := startStandbys(t)
	declines := func(t *testing.T, primary, why string) {
		agent := s.connect(t)
		defer agent.close()
		assert.ErrorContains(t, confirm(t.Context(), agent, primary, watchdogWait), why)
	}
	t.Run("a lease that one standby has taken back", func(t *testing.T) {
		_, err := s.grant(t, brief.SessionName("a", 1))["n3"].RenewLease(t.Context(), "")
		require.NoError(t, err)
		declines(t, "a", "on all standbys")
	})
	t.Run("the sessions of two leases", func(t *testing.T) {
		_, err := s.grant(t, brief.SessionName("b", 1))["n3"].RenewLease(t.Context(), brief.SessionName("b", 2))
		require.NoError(t, err)
		declines(t, "b", "on all standbys")
	})
	t.Run("a lease that lasts", func(t *testing.T) {
		s.grant(t, lease.TermsFor(time.Hour, watchdogWait).SessionName("c", 1))
		declines(t, "c", "still renews")
	})
	t.Run("a gate that opens before the reset", func(t *testing.T) {
		s.grant(t, lease.Terms{Open: time.Second, Shut: watchdogWait - time.Second}.SessionName("d", 1))
		declines(t, "d", "may serve again")
	})
	t.Run("a lease that one standby renews", func(t *testing.T) {
		renewing, done := s.grant(t, brief.SessionName("e", 1))["n3"], make(chan struct{})
		go func() {
			defer close(done)
			declines(t, "e", "renewed")
		}()
		for ticks := time.Tick(10 * time.Millisecond); ; {
			select {
			case <-done:
				return
			case <-ticks:
				_, _ = renewing.RenewLease(t.Context(), brief.SessionName("e", 1))
			}
		}
	})
}

// newTenure is that of n1 before its first question. Its cluster answers no query.
func newTenure(t *testing.T, s standbys, terms lease.Terms) *tenure {
	p := plan{terms: terms}
	h := &holder{
		cluster: crm.New(t.TempDir(), nil), log: ocf.NewLogger("", "", nil, io.Discard, true), node: "n1", plan: p,
		gate: gate.Gate{Port: 5432}, remind: func(virtualip.Abandoned) {},
	}
	t.Cleanup(func() { _ = exec.Command(gate.Program, "flush ruleset").Run() })
	return &tenure{holder: h, plan: p, idle: s.connect(t), name: terms.SessionName("n1", 1)}
}

func TestRealNoLeaseBeginsWhileTheGateIsShut(t *testing.T) {
	s, terms := startStandbys(t), lease.TermsFor(time.Minute, watchdogWait)
	first := newTenure(t, s, terms)
	require.NoError(t, first.begin(t.Context()))
	require.True(t, first.gate.IsGuarded())
	require.False(t, first.gate.IsShut())

	require.True(t, first.gate.Open(0))
	second := newTenure(t, s, terms)
	require.ErrorContains(t, second.begin(t.Context()), "still shut")
	assert.True(t, second.gate.IsShut())
}

func TestRealAReplacedPrimaryStaysSilent(t *testing.T) {
	const guard = 3*time.Second + guardMargin
	held := newTenure(t, startStandbys(t), lease.Terms{Open: 2 * time.Second, Shut: guard - guardMargin})
	require.NoError(t, held.begin(t.Context()))
	require.True(t, held.gate.Open(0))
	held.holder.plan.isReplaced = true
	began := time.Now()
	pgtest.WaitFor(t, "the time of the first guard", func() bool {
		require.False(t, held.tick(t.Context()), "the lease is over")
		return time.Since(began) > guard+time.Second
	})
	assert.True(t, held.gate.IsShut())
}

func TestRealTheGateDoesNotRunForStandbysThatGrantNothing(t *testing.T) {
	held := newTenure(t, startStandbys(t), brief)
	for _, conn := range held.idle {
		_, err := conn.Query(t.Context(), "BEGIN; SELECT 1/0") // each further statement fails
		require.Error(t, err)
	}
	require.ErrorContains(t, held.begin(t.Context()), "grants none")
	assert.False(t, held.gate.IsGuarded())
}

func TestRealAPrimaryGoesOnWhenItsPacemakerHasEnded(t *testing.T) {
	h := newTenure(t, nil, brief).holder
	h.plan.isManaged, h.plan.stops = true, true
	h.recheckPlan(t.Context())
	assert.False(t, h.current().stops)
}
