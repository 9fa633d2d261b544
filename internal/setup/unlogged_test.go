package setup

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
)

func TestInitPromisesUnloggedRowsOnlyOnAKnownVersion(t *testing.T) {
	for major, want := range map[string]string{"18": "init keeps the rows", "99": "init empties"} {
		p := &initPlanner{planner: *newPlanner(t)}
		dir := p.Layout.DataDir
		write(t, dir+"/PG_VERSION", major+"\n")
		write(t, dir+"/base/5/16384", "")
		write(t, dir+"/base/5/16384_init", "")
		p.db, p.data.control.State = pg.New(pg.Config{PGData: dir, User: p.Layout.User}), datadir.StateShutDown
		p.warnOfUnlogged(t.Context())
		require.Len(t, p.Checks, 1)
		assert.Contains(t, p.Checks[0].Found, want)
	}
}
