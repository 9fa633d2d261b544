package journal

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/text/secret"
)

func TestTheJournalHoldsNoPassword(t *testing.T) {
	path := Path(t.TempDir(), "pgsqld")
	e := entry("start", 0)
	e.Text = `found "password=hunter2", expected "n1"`
	require.NoError(t, Append(path, e))
	require.Equal(t, `found "password=`+secret.Mask+`", expected "n1"`, read(t, path)[0].Text)
}
