//go:build realpg

package setup

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/metadata"
)

func TestRealInitFindsASuperuserOfAnotherName(t *testing.T) {
	i := newInstance(t)
	i.Ctl("start")
	i.SQL("postgres", "create role dba superuser login; create role app login")
	assert.NotContains(t, i.lookedAt(InitOptions{}).Layout.Parameters(), metadata.Superuser)

	own, asDBA := i.Layout.User.Name, i.Planner
	asDBA.Layout.Superuser = "dba"
	asDBA.DB = pg.New(asDBA.Layout.Config)
	i.append(texts{"pg_ident.conf": "admins " + own + " app\nadmins " + own + " dba"})
	setuptest.Write(t, i.Layout.HBAFile, "local all all peer map=admins\n")
	i.Ctl("restart")
	require.NoError(t, asDBA.WithConn(t.Context(), func(conn *query.Conn) error {
		_, err := conn.Query(t.Context(), "alter role "+query.RoleInSQL(own)+" rename to former")
		return err
	}))
	for _, next := range []string{"stop", "start"} {
		p := i.lookedAt(InitOptions{})
		assert.False(t, p.Refused(), p.Checks)
		assert.Equal(t, "dba", p.Layout.Parameters()[metadata.Superuser])
		i.Ctl(next)
	}
	assert.ElementsMatch(t, []string{"dba", "former"}, i.DB.Superusers())
}
