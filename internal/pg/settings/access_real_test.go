//go:build realpg

package settings

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRealAccessRules(t *testing.T) {
	s := newServer(t)
	path := filepath.Join(s.DataDir, "pg_hba.conf")
	read := func() string {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		return string(text)
	}
	trials := 0
	nodes := func() ([]string, error) { trials++; return []string{"203.0.113.2"}, nil }
	apply := func(rules ...string) (refusal string) {
		wanted := List{"work_mem": "5MB"}.WithAccessRules(rules)
		_, err := ApplyAccess(t.Context(), s.Config, wanted, nodes)
		require.NoError(t, err)
		change, err := Apply(t.Context(), s.Config, wanted)
		require.NoError(t, err)
		file, err := readAutoConf(s.Config)
		require.NoError(t, err)
		assert.NotContains(t, file, "hunter2")
		refused, waiting := file.notes().Missing(wanted)
		assert.Empty(t, waiting)
		assert.Equal(t, len(rules)+len(refused) > 0, change.HasRules)
		return refused[Access]
	}
	const own, rule = "local all all peer\nhost replication all 203.0.113.2/32 md5\n", "host shop hunter2 all md5"
	require.NoError(t, os.WriteFile(path, []byte(own), 0o600))
	require.NoError(t, ValidateAccess(t.Context(), s.Config, List{Access: rule}, nodes))
	require.Equal(t, own, read())

	require.Empty(t, apply(rule), "before the start")
	managed := read()
	require.NoError(t, s.control("start"))
	assert.Equal(t, "{shop}", s.sql("select database from pg_hba_file_rules"))
	trials = 0
	assert.Empty(t, apply(rule))
	assert.Zero(t, trials)

	for wrong, why := range map[string]string{
		"host a a 10.0.0.0/99 md5": "invalid CIDR mask", "hostssl a a all md5": "ssl is off", "local all all md5": "the agent",
		"host replication all 203.0.113.0/24 reject": "replication from", "host a a all radius radiussecrets=hunter2": "a secret",
	} {
		assert.Contains(t, apply(rule, wrong), why)
		assert.Equal(t, managed, read())
	}

	require.NoError(t, os.WriteFile(path, []byte(managed+"host a a all ldap hunter2\n"), 0o600))
	assert.Contains(t, apply(), "outside the block")
	require.NoError(t, os.WriteFile(path, []byte(strings.Replace(managed, rule, "edited", 1)), 0o600))
	require.NoError(t, os.Chmod(path, 0o400))
	assert.Contains(t, apply(rule), "cannot write")
	require.NoError(t, os.Chmod(path, 0o600))
	assert.Empty(t, apply(rule))
	assert.Equal(t, managed, read())

	assert.Empty(t, apply())
	assert.Equal(t, own, read())
	left, _ := filepath.Glob(filepath.Join(s.DataDir, tempPrefix+"*"))
	assert.Empty(t, left)
}
