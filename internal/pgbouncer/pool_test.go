package pgbouncer

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestConnectionStrings(t *testing.T) {
	for conninfo, want := range map[string]string{
		"host=h user=a": "PgBouncer at h:6432, psql -h h -p 6432 -U a pgbouncer -c " +
			"RESUME",
		"host=h user=a dbname=pgbouncer": "PgBouncer at h:6432, psql -h h -p 6432 -U a pgbouncer -c " +
			"RESUME",
		`host=h port=1 user=a dbname=r"w`: `database r"w of PgBouncer at h:1, psql -h h -p 1 -U a ` +
			`pgbouncer -c 'RESUME "r""w"'`,
		"postgresql://a@h:2/rw": `database rw of PgBouncer at h:2, psql -h h -p 2 -U a ` +
			`pgbouncer -c 'RESUME "rw"'`,
		"host=/run/p user=a dbname='it''s' port=3": "",
		"host=/run/p user=a dbname='two words'port=3": `database two words of PgBouncer at /run/p/.s.PGSQL.3, psql ` +
			`-h /run/p -p 3 -U a pgbouncer -c 'RESUME "two words"'`,
		"host=h user=a sslmode=require dbname=rw": `database rw of PgBouncer at h:6432, psql 'dbname=pgbouncer ` +
			`host=h port=6432 sslmode=require user=a' -c 'RESUME "rw"'`,
		`host='/run/my pool' user=a dbname=o\'k`: `database o'k of PgBouncer at /run/my pool/.s.PGSQL.6432, ` +
			`psql -h '/run/my pool' -p 6432 -U a pgbouncer -c 'RESUME "o'\''k"'`,
		"host=h,i user=a":                   "",
		"host=h user=a password=hunter2":    "",
		"postgresql://a:hunter2@h/rw":       "",
		"host=h user=a sslpassword=hunter2": "",
		"host=h sslmode=hunter2":            "",
		"hostaddr=127.0.0.1 user=a": "PgBouncer at 127.0.0.1:6432, psql 'dbname=pgbouncer " +
			"hostaddr=127.0.0.1 port=6432 user=a' -c RESUME",
		"host=h hostaddr=127.0.0.2 user=a": "PgBouncer at 127.0.0.2:6432, psql 'dbname=pgbouncer host=h " +
			"hostaddr=127.0.0.2 port=6432 user=a' -c RESUME",
		"host=h user= password=hunter2":   "",
		"host=h dbname= password=hunter2": "",
		"host= password=hunter2":          "",
		"host=h password=a hunter2=b":     "",
		"postgresql://a:12/hunter2@h":     "",
		"postgresql://a:x@hunter2@h":      "",
		"host=h usr=a":                    "",
		"host=h keepalives_idle=10s":      "",
		"host=/run requirepeer=pgbouncer": "",
		"hunter2":                         "",
	} {
		p, err := New(conninfo, nil)
		if want == "" {
			require.Error(t, err, conninfo)
			require.NotContains(t, err.Error(), "hunter2", "a password may be anywhere in it")
			continue
		}
		require.NoError(t, err, conninfo)
		require.Equal(t, want, p.String()+", "+p.ResumeByHand())
	}
}
