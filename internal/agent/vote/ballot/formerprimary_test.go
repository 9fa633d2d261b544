package ballot_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

// primaryFiles is a stopped instance without standby.signal.
type primaryFiles struct {
	system.Postgres
	control datadir.ControlData
}

func (primaryFiles) StandbySignal() (bool, error)      { return false, nil }
func (primaryFiles) BackupLabel() (bool, error)        { return false, nil }
func (primaryFiles) UnfinishedRejoin() (string, error) { return "", nil }

func (primaryFiles) MissingSegment(context.Context, datadir.ControlData) wal.LSN { return 0 }

func (primaryFiles) History(t wal.Timeline) (wal.History, error) {
	return wal.History{Timeline: t}, nil
}
func (f primaryFiles) Control(context.Context) (datadir.ControlData, error) { return f.control, nil }

func (primaryFiles) WALPositionOnDisk(context.Context) (datadir.WALPosition, error) {
	return datadir.WALPosition{End: wal.Position{Timeline: 1, LSN: 0x200}, Read: true}, nil
}

func TestOnlyAPrimaryThatWasShutDownAnswersAnLSNRequest(t *testing.T) {
	for name, c := range map[string]struct {
		control datadir.ControlData
		answers bool
	}{
		"it has handed over": {datadir.ControlData{State: datadir.StateShutDown, SystemIdentifier: "1"}, true},
		"it has crashed":     {datadir.ControlData{State: datadir.StateInProduction, SystemIdentifier: "1"}, false},
		"after an initdb":    {datadir.ControlData{State: datadir.StateShutDown, SystemIdentifier: "2"}, false},
	} {
		const record = "serial=5 timeline=2 node=b from=1@0/200 sync=b:1:a,c"
		a, cluster, _ := agenttest.MonitoredWith(t, "a", record, map[string]string{"a summons-pgsqld": "c@1"})
		a.DB = primaryFiles{a.DB, c.control}
		a.Wire()
		_, err := a.Records.Store(t.Context(), func(s election.Stored) election.Stored { return s.ForSystem("1") })
		require.NoError(t, err)
		a.Ballots.PublishOfflineLSN(t.Context())
		assert.Equal(t, c.answers, cluster.Attributes["a witness-pgsqld"] != "", name)
	}
}
