package survey

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/store/journal"
)

// Root is nobody to read the data as, whatever the parameter says.
func TestRootIsNoSystemUser(t *testing.T) {
	dir := t.TempDir()
	r := crm.Resource{Name: "a", Params: map[string]string{"system_user": "root", "pgdata": dir}}
	_, err := OpenInstance(t.Context(), r)
	require.ErrorContains(t, err, `parameter system_user of a: found "root", which is root`)
	var unopened OpenError
	require.ErrorAs(t, err, &unopened)
	require.Equal(t, "system_user", unopened.Parameter)
	r.Params["system_user"] = "nobody"
	i, err := OpenInstance(t.Context(), r)
	require.NoError(t, err)
	require.Equal(t, dir, i.DataDir)
	r.Params["pgport"] = "65536"
	_, err = OpenInstance(t.Context(), r)
	require.ErrorContains(t, err, `parameter pgport of a: found "65536", expected a number from 1 to 65535`)
}

// The journal is looked for where the agent writes it.
func TestJournalsPlace(t *testing.T) {
	require.Equal(t, "/elsewhere", SystemJournals([]string{"PGSQLMS_LOG_DIR=/elsewhere"}).Dir)
	require.Equal(t, journal.DefaultDir, SystemJournals(nil).Dir)
}
