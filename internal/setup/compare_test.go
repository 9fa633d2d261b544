package setup

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/conftext"
)

func TestACloneIsRefusedIfTheNodesOwnFilesChangeItsConfiguration(t *testing.T) {
	for _, c := range []struct {
		file, text string
		refused    bool
	}{
		{"/conf.d/z.conf", "archive_mode = off", true},
		{"/optional", "work_mem = 1MB", true},
		{"/hba.d/a.conf", "host all all all trust", true},
		{"/conf.d/a.conf", "archive_mode = off", false},
		{"/conf.d/m.conf", "archive_mode = off", false},
		{"/conf.d/z.conf", "recovery_min_apply_delay = 1h", false},
		{"/data/conf.d/z.conf", "archive_mode = off", false},
	} {
		p := &joinPlanner{planner: *newPlanner(t)}
		roots := conftext.Roots{Config: p.Layout.ConfigFile, HBA: p.Layout.HBAFile}
		p.source = source{node: "n2", config: sourceConfig{roots: roots, files: texts{
			roots.Config:              "include_dir '../conf.d'\ninclude_dir 'conf.d'\ninclude_if_exists '../optional'",
			roots.HBA:                 "include_dir ../hba.d\nhost replication all n2 reject",
			p.Root + "/conf.d/m.conf": "archive_mode = on",
		}}}
		write(t, p.Root+c.file, c.text)
		require.NoError(t, p.clone(t.Context()))
		require.Equal(t, c.refused, p.Refused(), "%v: %v", c, p.Checks)
		if c.refused {
			assert.Contains(t, p.Checks[0].Found, c.file)
		}
	}
}
