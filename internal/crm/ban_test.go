package crm

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// These constraints stay in the CIB during an upgrade, so their ids and XML must not change.
func TestCommandsOfBans(t *testing.T) {
	dir := t.TempDir()
	script := "#!/bin/sh\nprintf '%s\\n' \"$*\" >\"$0.called\"\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, "cibadmin"), []byte(script), 0o700))
	c, ctx, until := New(dir, nil), t.Context(), time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	called := func(err error) string {
		require.NoError(t, err)
		text, err := os.ReadFile(filepath.Join(dir, "cibadmin.called"))
		require.NoError(t, err)
		return strings.TrimSpace(string(text))
	}
	expiring := func(id, role string) string {
		return `--modify --allow-create --scope constraints --xml-text <rsc_location id="` + id + `" rsc="db">` +
			`<rule id="` + id + `-rule" score="-INFINITY" boolean-op="and"` + role + `>` +
			`<expression id="` + id + `-node" attribute="#uname" operation="eq" value="n1"/>` +
			`<date_expression id="` + id + `-end" operation="lt" end="2030-01-02 03:04:05Z"/></rule></rsc_location>`
	}
	removal := func(id string) string { return "--delete --xpath //constraints/rsc_location[@id='" + id + "']" }

	require.Equal(t, expiring("pgsqlms-crashed-db-on-n1", ""), called(c.KeepCrashedDown(ctx, "db", "n1", until)))
	require.Equal(t, removal("pgsqlms-crashed-db-on-n1"), called(c.LetCrashedStart(ctx, "db", "n1")))
	require.Equal(t, expiring("pgsqlms-restart-db-on-n1", ""), called(c.BanForRestart(ctx, "db", "n1", until)))
	require.Equal(t, removal("pgsqlms-restart-db-on-n1"), called(c.UnbanAfterRestart(ctx, "db", "n1")))
	require.Equal(t, expiring("pgsqlms-unheard-db-on-n1", ` role="Master"`),
		called(c.BanPromotion(ctx, "db", "n1", until)))
	require.Equal(t, removal("pgsqlms-unheard-db-on-n1"), called(c.AllowPromotion(ctx, "db", "n1")))
	require.Equal(t, `--create --scope constraints --xml-text `+
		`<rsc_location id="pgsqlms-rejoin-db-on-n1" rsc="db" node="n1" score="-INFINITY"/>`,
		called(c.BanForRejoin(ctx, "db", "n1")))
	require.Equal(t, removal("pgsqlms-rejoin-db-on-n1"), called(c.UnbanAfterRejoin(ctx, "db", "n1")))
	require.Equal(t, "--delete --xpath //constraints/rsc_location[@id='cli-prefer-db' and (@node='n1' or "+
		"rule/expression[@attribute='#uname' and @operation='eq' and @value='n1'])]", called(c.Unmove(ctx, "db", "n1")))
}
