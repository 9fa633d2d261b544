package ballot_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

// shortFiles is a stopped standby whose WAL ends at 0/200, before its minimum recovery point.
type shortFiles struct{ primaryFiles }

func (shortFiles) StandbySignal() (bool, error) { return true, nil }

func (shortFiles) Recovery() (pg.Recovery, error) { return pg.Recovery{}, nil }

func (f shortFiles) WALPositionOnDisk(context.Context) (datadir.WALPosition, error) {
	return datadir.WALPosition{End: f.control.Replayed(), Replayed: f.control.Replayed()}, nil
}

func (shortFiles) ReplayEnd(context.Context, datadir.ControlData, wal.Position) (wal.Position, error) {
	return wal.Position{Timeline: 1, LSN: 0x200}, nil
}

func TestARewoundStandbyAnswersAnLSNRequestBeforeItIsConsistent(t *testing.T) {
	for name, c := range map[string]struct {
		backupStart wal.LSN
		answers     bool
	}{
		"it was rewound":     {0x100, true},
		"its WAL is damaged": {0, false},
	} {
		a, cluster, _ := agenttest.MonitoredWith(t, "a", "serial=5 timeline=1 node=b sync=b:1:a,c", map[string]string{
			"a summons-pgsqld": "c@1",
		})
		control := datadir.ControlData{
			Timeline: 1, Redo: 0x100, Checkpoint: 0x100, MinRecovery: wal.Position{Timeline: 1, LSN: 0x300},
			BackupStart: c.backupStart,
		}
		a.DB = shortFiles{primaryFiles{a.DB, control}}
		a.Wire()
		a.Ballots.PublishOfflineLSN(t.Context())
		answer := cluster.Attributes["a witness-pgsqld"]
		assert.Equal(t, c.answers, answer != "", name)
		assert.NotContains(t, answer, control.MinRecovery.String(), name)
	}
}
