package rejoin

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/metadata"
)

// Pacemaker's probe overlaps a rewind in place, unless it would start the repair process beside a person's rejoin.
func TestRewindInPlaceClearsFailuresEarly(t *testing.T) {
	for name, c := range map[string]struct {
		repair           string
		automatic, early bool
	}{
		"a person":               {metadata.RepairOff, false, true},
		"a person, repair is on": {metadata.RepairRewind, false, false},
		"the repair process":     {metadata.RepairRewind, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newNoCopyFixture(t)
			w.r.automatic, w.r.found.Resource.Params[metadata.Repair] = c.automatic, c.repair
			w.r.found.Disk.State = datadir.StateInProduction
			w.r.plan = planRejoin(w.r.found, rejoinOptions{inPlace: true})
			w.setRewindScript(`touch "$d/rewinds"; echo "pg_rewind: error: could not connect to server" >&2; exit 1`)
			// until its timeout
			w.Tool("crm_resource", `until [ -e "$d/rewinds" ]; do sleep 0.01; done; touch "$d/cleaned"`)
			_, err := w.r.execute(t.Context(), nil)
			require.NoError(t, err)
			before, _, cleared := strings.Cut(w.Calls(), "crm_resource --cleanup --resource pgsqld --node n1\n")
			require.Equal(t, c.early, cleared, w.out.String())
			if cleared {
				require.Contains(t, before, "cibadmin --create")
				require.Contains(t, before, "postgres --single")
				require.FileExists(t, filepath.Join(w.Dir, "cleaned"), "pg_rewind does not wait for it")
			}
		})
	}
}
