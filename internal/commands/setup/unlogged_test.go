package setup

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
)

func TestInitPromisesUnloggedRowsOnlyOnAKnownVersion(t *testing.T) {
	for major, want := range map[string]string{"18": "init keeps the rows", "99": "init empties"} {
		p := &initPlanner{Planner: *newPlanner(t)}
		dir := p.Layout.DataDir
		setuptest.Write(t, dir+"/PG_VERSION", major+"\n")
		setuptest.Write(t, dir+"/base/5/16384", "")
		setuptest.Write(t, dir+"/base/5/16384_init", "")
		p.DB, p.Data.Control.State = pg.New(pg.Config{PGData: dir, User: p.Layout.User}), datadir.StateShutDown
		p.warnOfUnlogged(t.Context())
		require.Len(t, p.Checks, 1)
		assert.Contains(t, p.Checks[0].Found, want)
	}
}
