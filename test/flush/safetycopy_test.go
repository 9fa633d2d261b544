//go:build lab

package flush

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/test/lab"
)

var dataFiles = map[string]string{
	"PG_VERSION":                      "15\n",
	"postgresql.conf":                 "port = 5432\n",
	"base/1/16384":                    "rows",
	"pg_wal/000000010000000000000001": "commits",
	datadir.ControlFile:               strings.Repeat("c", datadir.ControlSize),
}

// newData returns a disk with dataFiles in "main", and an instance whose pg_basebackup fails.
func newData(t *testing.T) (lab.Disk, *pg.Instance) {
	disk, programs := newDisk(t), t.TempDir()
	for name, script := range map[string]string{
		"postgres": "echo 'postgres (PostgreSQL) 15.6'", "pg_basebackup": "false",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(programs, name), []byte("#!/bin/sh\n"+script+"\n"), 0o700))
	}
	require.NoError(t, os.MkdirAll(disk.Path("main/pg_tblspc"), 0o700))
	for name, text := range dataFiles {
		file := disk.Path("main/" + name)
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	}
	require.NoError(t, disk.Flush())
	return disk, pg.New(pg.Config{PGData: disk.Path("main"), BinDir: programs})
}

// repair does some steps of a rejoin in place, as one process would.
func repair(t *testing.T, db *pg.Instance, steps func(*newdata.InPlace)) {
	r, err := newdata.Of(db).Lock()
	require.NoError(t, err)
	defer r.Close()
	steps(r.InPlace())
}

func keepSafetyCopy(t *testing.T, p *newdata.InPlace) {
	require.NoError(t, p.Begin(t.Context(), newdata.WALSelection{}, nil))
	require.NoError(t, p.KeepSafetyCopy(t.Context(), time.Now(), wal.Position{}, newdata.WALSelection{}, nil))
}

func requireData(t *testing.T, dir string) {
	t.Helper()
	for name, text := range dataFiles {
		requireText(t, text, filepath.Join(dir, name))
	}
}

func TestTheWayBackOutlastsAPowerLoss(t *testing.T) {
	disk, db := newData(t)
	repair(t, db, func(p *newdata.InPlace) { keepSafetyCopy(t, p) })
	require.NoError(t, disk.PowerCycle(t.Context()))
	repair(t, db, func(p *newdata.InPlace) {
		require.NotEmpty(t, p.SafetyCopy(), "the copy is complete")
		requireData(t, p.SafetyCopy())
	})
}

func TestDataThatWasPutBackOutlastsAPowerLoss(t *testing.T) {
	disk, db := newData(t)
	repair(t, db, func(p *newdata.InPlace) {
		keepSafetyCopy(t, p)
		primary, err := db.ReadConninfo(t.Context(), "host="+t.TempDir())
		require.NoError(t, err)
		require.ErrorContains(t, p.Clone(t.Context(), newdata.Clone{From: primary, Fast: true, Stall: lab.HangLimit}, nil), "pg_basebackup")
		require.NoDirExists(t, disk.Path("main/base"))
	})
	require.NoError(t, disk.PowerCycle(t.Context()))
	repair(t, db, func(p *newdata.InPlace) {
		done, err := p.PutBack(t.Context())
		require.NoError(t, err)
		require.True(t, done)
		_, err = p.Abandon()
		require.NoError(t, err)
		require.Empty(t, p.SafetyCopy())
	})
	require.NoError(t, disk.PowerCycle(t.Context()))
	requireData(t, disk.Path("main"))
}
