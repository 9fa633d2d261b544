//go:build lab

package flush

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
	"pgsqlms/internal/store/recordfile"
	"pgsqlms/metadata"
	"pgsqlms/test/lab"
)

// recordFile is a node's record file, which this process writes itself.
type recordFile struct {
	recordfile.File
	disk lab.Disk
}

func newRecordFile(t *testing.T) recordFile {
	disk := newDisk(t)
	return recordFile{
		recordfile.File{Path: disk.Path("pgsqlms/record"), Copy: filepath.Join(t.TempDir(), "copy")}, disk,
	}
}

func (f recordFile) Replace(_ context.Context, before, after string) error {
	return f.File.Replace(before, after)
}

// afterPowerLoss returns what the node reads at its next boot, when the copy below /run is gone.
func (f recordFile) afterPowerLoss(t *testing.T) election.Stored {
	t.Helper()
	require.NoError(t, f.disk.PowerCycle(t.Context()))
	require.NoError(t, os.RemoveAll(f.Copy))
	stored, err := f.Read()
	require.NoError(t, err)
	return stored
}

func TestTheRecordFileOutlastsAPowerLoss(t *testing.T) {
	f := newRecordFile(t)
	var stored election.Stored
	voteFor := func(node, how string) {
		voted := stored.Voting(nil, node)
		require.NoError(t, f.Replace(t.Context(), recordfile.Encode(stored), recordfile.Encode(voted)), how)
		stored = f.afterPowerLoss(t)
		require.Equal(t, voted, stored, how)
	}
	voteFor("a", "created with its directory")
	voteFor("b", "replaced")
	require.NoError(t, os.Mkdir(f.Path+".new", 0o700))
	voteFor("c", "overwritten, as on a full disk")
}

func TestARecordIsWrittenOnlyIfTheDiskHasIt(t *testing.T) {
	for name, write := range map[string]func(context.Context, *agenttest.Agent, election.Record) error{
		"promotion": func(ctx context.Context, a *agenttest.Agent, next election.Record) error {
			return a.Records.WriteBegun(ctx, next)
		},
		"monitor": func(ctx context.Context, a *agenttest.Agent, next election.Record) error {
			return a.Records.Write(ctx, a.Records.Stored().Record, &next, false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newRecordFile(t)
			a, _, next := agenttest.BeforePromotion(t)
			a.Conf.Sync, a.Disk = metadata.SyncPrefer, f
			a.Wire()
			require.NoError(t, a.Records.Refresh(t.Context()))

			require.NoError(t, f.disk.PowerOff())
			err := write(t.Context(), a, next)
			require.Equal(t, agenttest.RecordOfA, f.afterPowerLoss(t).Record.String())
			require.ErrorContains(t, err, "cannot store the record")

			require.NoError(t, write(t.Context(), a, next))
			require.Equal(t, next.Serial, f.afterPowerLoss(t).Record.Serial)
		})
	}
}
