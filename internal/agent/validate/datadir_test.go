package validate

import (
	"fmt"
	"io/fs"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
)

// dataDir is a data directory with something wrong.
type dataDir struct {
	system.Postgres
	wrong     error  // of CheckDataDir
	hasData   bool   // PG_VERSION exists
	unmounted string // a mount point above it
}

func (d dataDir) CheckDataDir() error   { return d.wrong }
func (d dataDir) CheckBinaries() error  { return nil }
func (d dataDir) MissingVolume() string { return d.unmounted }
func (d dataDir) Version() (int, error) { return 0, datadir.ErrVersionMissing }

func (d dataDir) FileType(string) (fs.FileMode, error) {
	if d.hasData {
		return 0, nil
	}
	return 0, fs.ErrNotExist
}

func TestVolumeThatIsNotMounted(t *testing.T) {
	missing, ofRoot := fmt.Errorf("%w: /data/15", datadir.ErrDataDirMissing),
		fmt.Errorf("%w: /data belongs to uid 0", datadir.ErrDataDirAccess)
	for name, c := range map[string]struct {
		dataDir
		reason       string
		notInstalled bool // a probe then reports "not running"
	}{
		"missing":                {dataDir{wrong: missing, unmounted: "/data"}, "data-not-mounted", true},
		"empty":                  {dataDir{unmounted: "/data"}, "data-not-mounted", true},
		"root's mount point":     {dataDir{wrong: ofRoot, unmounted: "/data"}, "data-not-mounted", true},
		"missing, and no volume": {dataDir{wrong: missing}, "data-directory", true},
		"empty, and no volume":   {dataDir{}, "data-directory", true},
		"root's, with data": {dataDir{wrong: ofRoot, hasData: true, unmounted: "/data"},
			"data-directory-permissions", false},
	} {
		v := Validator{Conf: &action.Config{}, DB: c.dataDir}
		err := v.CheckInstallation()
		var refusal *ocf.Error
		require.ErrorAs(t, err, &refusal, name)
		assert.Equal(t, c.reason, refusal.Name, name)
		assert.Equal(t, c.notInstalled, IsNotInstalled(err), name)
	}
}
