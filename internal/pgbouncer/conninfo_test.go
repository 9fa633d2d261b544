package pgbouncer

import (
	"os"
	"os/user"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWithoutHomeTheFilesAreThoseOfTheAccount(t *testing.T) {
	account, err := user.Current()
	require.NoError(t, err)
	for _, environ := range [][]string{nil, {"HOME="}} {
		require.Equal(t, account.HomeDir, thisProcess(environ).Home)
	}
}

func TestWhatTheStringLeavesOut(t *testing.T) {
	home := t.TempDir()
	t.Chdir(home)
	for name, text := range map[string]string{
		".pgpass":          "h:6432:pgbouncer:a:of home\nlocalhost:*:*:*:of this machine\n",
		"pass":             "*:*:*:*:relative\n",
		".pg_service.conf": "[pool]\nhost=s\nport=1\nuser=b\npassword=of the service\ndbname=rw\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(home, name), []byte(text), 0o600))
	}
	for _, c := range []struct{ conninfo, variable, want string }{
		{"host=h user=a", "PGDATABASE=other", "PgBouncer at h:6432, a, of home"},
		{"host=h user=a", "PGPORT=5432", "PgBouncer at h:6432, a, of home"},
		{"host=h user=a", "PGSERVICE=", "PgBouncer at h:6432, a, of home"},
		{"host=h user=a", "PGPASSWORD=of a variable", "PgBouncer at h:6432, a, of a variable"},
		{"user=a", "PGHOST=h", "PgBouncer at h:6432, a, of home"},
		{"host=h hostaddr=127.0.0.1 user=a", "", "PgBouncer at 127.0.0.1:6432, a, of home"},
		{"host=h user=a passfile=pass", "", "PgBouncer at h:6432, a, relative"},
		{"host=/run/pool user=a", "", "PgBouncer at /run/pool/.s.PGSQL.6432, a, of this machine"},
		{"service=pool", "PGHOST=h", "database rw of PgBouncer at s:1, b, of the service"},
	} {
		p, err := New(c.conninfo, []string{"HOME=" + home, c.variable})
		require.NoError(t, err, c.conninfo)
		require.Equal(t, c.want, p.String()+", "+p.User()+", "+p.config.Password)
	}
}

// PgBouncer ends a connection that names a parameter which it does not know.
func TestLibpqsOwnSettingsAreNotSent(t *testing.T) {
	p, err := New(
		"host=h user=a keepalives_idle=10 gssencmode=disable ssl_min_protocol_version=tlsv1.2 application_name=x",
		[]string{"HOME=" + t.TempDir()})
	require.NoError(t, err)
	require.Equal(t, map[string]string{"application_name": "x"}, p.config.RuntimeParams)
}

func TestAPoolIsAtItsHostaddr(t *testing.T) {
	p, err := New("host=pool.test hostaddr=127.0.0.2 user=a", []string{"HOME=" + t.TempDir()})
	require.NoError(t, err)
	require.True(t, p.IsAt(t.Context(), []string{"127.0.0.2"}))
}
