//go:build lab

package flush

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/test/lab"
)

// fetchesWithoutSync makes a program write a table's file, as it does with --no-sync. It returns that file.
func fetchesWithoutSync(t *testing.T, db *pg.Instance, program string) (file string, from pg.Conninfo) {
	file = db.Config().DataDir + "/base/1/16385"
	script := "#!/bin/sh\nprintf fetched >" + file + "; echo 'Done!'\n"
	require.NoError(t, os.WriteFile(db.Config().Program(program), []byte(script), 0o700))
	from, err := db.ReadConninfo(t.Context(), "host="+t.TempDir())
	require.NoError(t, err)
	return file, from
}

func TestACloneOutlastsAPowerLoss(t *testing.T) {
	disk, db := newData(t)
	file, primary := fetchesWithoutSync(t, db, "pg_basebackup")
	require.NoError(t, newdata.Of(db).Clone(t.Context(), newdata.Clone{From: primary, Stall: lab.HangLimit}))
	require.NoError(t, disk.PowerCycle(t.Context()))
	requireText(t, "fetched", file)
}

func TestARewindOutlastsAPowerLoss(t *testing.T) {
	disk, db := newData(t)
	file, primary := fetchesWithoutSync(t, db, "pg_rewind")
	repair(t, db, func(p *newdata.InPlace) {
		require.NoError(t, p.Begin(t.Context(), newdata.WALSelection{}, nil))
		require.NoError(t, p.Rewind(t.Context(), primary, lab.HangLimit, nil))
	})
	require.NoError(t, disk.PowerCycle(t.Context()))
	requireText(t, "fetched", file)
}
