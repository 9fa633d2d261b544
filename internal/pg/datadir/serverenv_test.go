package datadir

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/sys/runner"
)

func TestAServerGetsTheVariablesOfItsEnvironmentFile(t *testing.T) {
	dir := t.TempDir()
	c := Config{PGData: "/data", StartOpts: "-c config_file=" + dir + "/postgresql.conf",
		User: runner.User{UID: uint32(os.Geteuid()), GID: uint32(os.Getegid())}}
	require.NoError(t, os.WriteFile(dir+"/environment", []byte("# VARIABLE = value\r\n"+
		"WALG_Prefix = 's3://it''s' # a\r\nPGPASSWORD=a\nPGDATA=/other\nRETRIES 3"), 0o600))
	assert.Subset(t, c.ServerEnvironment(), []string{"WALG_Prefix=s3://it's", "RETRIES=3", "PGDATA=/data"})
	_, withheld, err := c.OwnVariables()
	require.NoError(t, err)
	assert.Equal(t, []string{"PGPASSWORD", "PGDATA"}, withheld)
	assert.NotContains(t, c.ServerEnvironment(), "PGPASSWORD=a")
}
