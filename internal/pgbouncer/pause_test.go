package pgbouncer

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func within(t *testing.T, bound time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), bound)
	t.Cleanup(cancel)
	return ctx
}

// inVain is how long a test waits for something that must not happen, and inTime for something that must.
const (
	inVain = time.Second
	inTime = 4 * time.Second
)

func TestPauseAndResume(t *testing.T) {
	b := newBouncer()
	l := listen(t, "tcp", "127.0.0.1:0", b)
	p, other := poolAt(t, l, "dbname=rw"), poolAt(t, l, "dbname=rw")
	require.NoError(t, p.Check(t.Context()))
	require.NoError(t, p.Pause(t.Context()))
	require.ErrorIs(t, other.Check(t.Context()), ErrPaused)
	err := other.Pause(t.Context())
	require.ErrorIs(t, err, ErrPaused)
	require.ErrorIs(t, err, ErrUntouched, "it is somebody else's to resume")
	require.NoError(t, p.Resume(within(t, inTime)))
	require.NoError(t, p.Resume(within(t, inTime)), "what is not paused is resumed")
	require.Equal(t, []string{`PAUSE "rw"`, `RESUME "rw"`, `RESUME "rw"`}, b.questions())
}

func TestLookRefuses(t *testing.T) {
	sharing := newBouncer()
	sharing.config["so_reuseport"] = "1"
	require.ErrorIs(t, poolOf(t, "", sharing).Check(t.Context()), ErrSharedPort)
	require.ErrorIs(t, poolOf(t, "", newBouncer(), newBouncer()).Check(t.Context()), ErrBalanced)
	require.ErrorIs(t, poolOf(t, "dbname=wr", newBouncer()).Check(t.Context()), ErrNoDatabase)
	require.ErrorIs(t, poolOf(t, "user=stats", newBouncer()).Check(t.Context()), ErrNoAdmin)

	dir := t.TempDir()
	listen(t, "unix", filepath.Join(dir, ".s.PGSQL.6432"), sharing)
	p, err := New("user=admin host="+dir, nil)
	require.NoError(t, err)
	require.NoError(t, p.Check(t.Context()), "a Unix socket is one process's")
	require.True(t, p.SharesPort())
}

// A new connection would reach another process, or not be let in.
func TestResumeOnTheConnectionThatPaused(t *testing.T) {
	for _, database := range []string{"", "dbname=rw"} {
		first, second := newBouncer(), newBouncer()
		first.config["auth_user"] = "lookup"
		p := poolOf(t, "sslmode=disable "+database, first, second)
		require.NoError(t, p.Pause(t.Context()))
		require.NoError(t, p.Resume(within(t, inTime)))
		require.False(t, first.holds())
		require.Empty(t, second.questions())
	}
}

// A transaction that does not end is reported, and the pool is resumed without a new login.
func TestPauseIsBounded(t *testing.T) {
	for _, late := range []bool{false, true} {
		b := newBouncer()
		b.busy, b.pauseLate, b.config["auth_user"] = true, late, "lookup"
		p := poolOf(t, "dbname=rw", b)
		require.NoError(t, p.Open(t.Context()))
		err := p.Pause(within(t, inVain))
		require.Error(t, err)
		require.NotErrorIs(t, err, ErrUntouched)
		connections, mode := p.InUse(t.Context())
		require.Equal(t, 2, connections)
		require.Equal(t, "session", mode)
		require.NoError(t, p.Resume(within(t, inTime)))
		require.NoError(t, p.Check(t.Context()))
	}
}

func TestResumeIsVerified(t *testing.T) {
	for name, c := range map[string]struct {
		database            string
		old, deaf, noResume bool
		want                string
	}{
		"a database stays paused": {database: "dbname=rw", deaf: true, want: "shows it as paused after RESUME"},
		"all stay paused":         {deaf: true, want: "shows it as paused after RESUME"},
		"refused":                 {database: "dbname=rw", noResume: true, want: "admin access needed"},
		"refused, no SHOW STATE":  {old: true, noResume: true, want: "admin access needed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBouncer()
			b.old, b.deaf, b.noResume = c.old, c.deaf, c.noResume
			p := poolOf(t, c.database, b)
			require.NoError(t, p.Pause(t.Context()))
			require.ErrorContains(t, p.Resume(within(t, inVain)), c.want)
		})
	}
}

// After a broken connection, an answer from a process that is not paused does not count for the one that is.
func TestResumeAfterABrokenConnection(t *testing.T) {
	first, second := newBouncer(), newBouncer()
	first.config["so_reuseport"], second.config["so_reuseport"] = "1", "1"
	p := poolOf(t, "sslmode=disable dbname=rw", first, second)
	require.NoError(t, p.Pause(t.Context()))
	first.closeAll()
	require.NoError(t, p.Resume(within(t, inTime)))
	require.NotEmpty(t, second.questions())
	require.False(t, first.holds())
}

// A PgBouncer that is restarted is tried until it answers, or the time is over.
func TestResumeTriesAgain(t *testing.T) {
	b := newBouncer()
	b.old = true
	l := listen(t, "tcp", "127.0.0.1:0", b)
	p := poolAt(t, l, "")
	require.NoError(t, l.Close())
	require.ErrorIs(t, p.Pause(t.Context()), ErrUntouched)
	require.ErrorContains(t, p.Resume(within(t, inVain)), "no server listens there")
	done := make(chan error, 1)
	go func() { done <- p.Resume(within(t, inTime)) }()
	listen(t, "tcp", l.Addr().String(), b)
	require.NoError(t, <-done)
	require.Equal(t, []string{"RESUME"}, b.questions())
}

// The manual instructions need no login that would wait for the paused pool.
func TestResumeByHandWithAuthQuery(t *testing.T) {
	for dir, want := range map[string]string{
		"/run/my pool": `on PgBouncer's host: runuser -u "$(stat -c %U '/run/my pool/.s.PGSQL.6432')" -- psql -h ` +
			`'/run/my pool' -p 6432 -U pgbouncer pgbouncer -c 'RESUME "rw"'`,
		"@abstract": `on PgBouncer's host, as its Unix user, with its unix_socket_dir: psql -h @abstract -p 6432 ` +
			`-U pgbouncer pgbouncer -c 'RESUME "rw"'`,
		"": "restart PgBouncer: it has no Unix socket, and a login that auth_query checks waits while it " +
			"is paused",
	} {
		b := newBouncer()
		b.config["auth_user"], b.config["unix_socket_dir"] = "lookup", dir
		p := poolOf(t, "dbname=rw", b)
		require.NoError(t, p.Open(t.Context()))
		require.Equal(t, want, p.ResumeByHand())
	}
}
