//go:build realpg

package subscription_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/subscription"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/sys/background"
)

// launches counts the background processes, and starts none.
type launches struct {
	system.Host
	count int
}

func (l *launches) Start(context.Context, background.Name, []string) error {
	l.count++
	return nil
}

// subscriber is a primary without a standby.
type subscriber struct {
	agenttest.RealInstance
	t *testing.T
}

func newSubscriber(t *testing.T, list string) subscriber {
	a := agenttest.RealAgent(t, "synchronous_standby_names = '"+list+"'\n")
	a.Promoted(t)
	return subscriber{a, t}
}

func (s subscriber) in(database, sql string) {
	s.Run(s.t, "psql", "-Xqc", "set synchronous_commit = local", "-c", sql, "-v", "ON_ERROR_STOP=1", database)
}

func (s subscriber) subscribe(database, name, options string) {
	s.in(database, "create subscription "+name+" connection '' publication p with (connect = false, slot_name = none"+
		options+")")
}

// monitor runs the monitor's step and the process that it starts, and reports whether there was one.
func (s subscriber) monitor() bool {
	host := &launches{Host: s.Host}
	s.Subscriptions.Launcher = background.New(host, nil,
		func(background.Name) background.Limits { return background.Limits{} }, func() {})
	status, err := s.Server.Status(s.t.Context())
	require.NoError(s.t, err)
	s.Subscriptions.Monitor(s.t.Context(), status)
	if host.count > 0 {
		_, err = s.Subscriptions.Alter(s.t.Context())
		require.NoError(s.t, err)
	}
	return host.count > 0
}

func (s subscriber) values() string {
	return s.SQL(s.t, "select string_agg(subsynccommit, ' ' order by oid) from pg_subscription")
}

func TestRealOnlyOffIsChangedWhileCommitsHang(t *testing.T) {
	s := newSubscriber(t, "absent")
	status, err := s.Server.Status(t.Context())
	require.NoError(t, err)
	assert.False(t, status.MaySubscribe)

	s.in("postgres", `create database "it's ""odd"""`)
	s.subscribe("postgres", "plain", "")
	s.subscribe(`it's "odd"`, `"a ""b"";"`, ", synchronous_commit = 'False'")
	s.subscribe("postgres", "fast", ", synchronous_commit = local")
	s.subscribe("postgres", "written", ", synchronous_commit = remote_write")
	assert.True(t, s.monitor())
	assert.Equal(t, "on on local remote_write", s.values())
	assert.Zero(t, s.Subscriptions.State.Get())
	assert.False(t, s.monitor(), "nothing is left to do")
}

func TestRealAsynchronousClusterKeepsItsSubscriptions(t *testing.T) {
	s := newSubscriber(t, "")
	s.subscribe("postgres", "plain", "")
	assert.False(t, s.monitor())
	assert.Equal(t, "off", s.values())
}

func TestRealLocksHoldUpNeitherTheMonitorNorOtherSubscriptions(t *testing.T) {
	s := newSubscriber(t, "absent")
	for _, name := range []string{"a", "b"} {
		s.subscribe("postgres", name, "")
	}
	holder, err := pg.New(s.Conf.Instance()).Connect(t.Context())
	require.NoError(t, err)
	defer holder.Close()
	hold := func(sql string) {
		_, err := holder.Query(t.Context(), sql)
		require.NoError(t, err)
	}

	hold("begin; drop subscription a; lock pg_subscription") // not every version locks the catalog itself
	assert.True(t, s.monitor())
	assert.Equal(t, "0", s.SQL(t, "select count(*) from pg_locks where not granted"))
	hold("rollback; begin; alter subscription a set (synchronous_commit = local)")
	assert.False(t, s.monitor(), "a failure is not repeated at once")

	s.Subscriptions.State.Update(func(st *subscription.State) { *st = subscription.State{} })
	assert.True(t, s.monitor())
	hold("set synchronous_commit = local; commit")
	assert.Equal(t, "local on", s.values())
}
