//go:build realpg

package pg

import (
	"encoding/hex"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"pgsqlms/internal/pg/query"
)

func TestRealRoleInSQL(t *testing.T) {
	s := newPrimary(t).start()
	names := strings.Fields(
		s.sql(`SELECT string_agg(word, ' ') FROM pg_get_keywords() WHERE word NOT IN ('none', 'public')`))
	require.Contains(t, names, "user")
	names = append(names, "repl$prod", "Repl", "repl-1", "1st", `a"b`, "two words", "é")
	var statements []string
	for _, name := range names {
		statements = append(statements, "CREATE ROLE "+query.RoleInSQL(name)+"; GRANT pg_monitor TO "+
			query.RoleInSQL(name))
	}
	s.sql(strings.Join(statements, "; "))
	granted := s.sql(`SELECT string_agg(rolname, ',') FROM pg_auth_members JOIN pg_roles r ON r.oid = member WHERE ` +
		`roleid = 'pg_monitor'::regrole`)
	require.ElementsMatch(t, names, strings.Split(granted, ","))
}

func TestRealTheServerReadsALiteralAsItsText(t *testing.T) {
	conn, err := newPrimary(t).start().Connect(t.Context())
	require.NoError(t, err)
	defer conn.Close()
	standard := []string{"on", "off"}
	if here.Major >= 19 { // it cannot be turned off any more
		standard = standard[:1]
	}
	rapid.Check(t, func(r *rapid.T) {
		text := rapid.StringOf(rapid.SampledFrom([]rune("an0'\"\\;-$ \n\rä"))).Draw(r, "text")
		_, err := conn.Query(t.Context(),
			"SET standard_conforming_strings = "+rapid.SampledFrom(standard).Draw(r, "standard"))
		require.NoError(r, err)
		row, err := conn.Single(t.Context(), "SELECT encode(convert_to("+query.Literal(text)+", 'UTF8'), 'hex')", 1)
		require.NoError(r, err)
		require.Equal(r, hex.EncodeToString([]byte(text)), row.Text(0))
	})
}
