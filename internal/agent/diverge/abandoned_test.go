package diverge_test

import (
	"context"
	"io/fs"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

// stoppedStandby has replayed timeline 1 up to 0/300, and has the history files in forks, each with the LSN at which it
// leaves timeline 1, or zero for a placeholder.
type stoppedStandby struct {
	system.Postgres
	forks          map[wal.Timeline]wal.LSN
	end            wal.LSN
	unread, backup bool
	atCheckpoint   bool // its checkpoint record begins at 0/300
	removed        []wal.Timeline
}

var replayed = wal.Position{Timeline: 1, LSN: 0x300}

func (s *stoppedStandby) History(t wal.Timeline) (wal.History, error) {
	h := wal.History{Timeline: t}
	switch fork, found := s.forks[t]; {
	case t > 1 && !found:
		return wal.History{}, fs.ErrNotExist
	case fork != 0:
		h.Ancestors = []wal.Ancestor{{Timeline: 1, End: fork}}
	}
	return h, nil
}

func (s *stoppedStandby) BackupLabel() (bool, error) { return s.backup, nil }

func (s *stoppedStandby) WALPositionOnDisk(context.Context) (datadir.WALPosition, error) {
	return datadir.WALPosition{Replayed: replayed, End: wal.Position{Timeline: 1, LSN: max(s.end, replayed.LSN)},
		Read: !s.unread}, nil
}

func (s *stoppedStandby) EndAfter(_ context.Context, from wal.Position, _ wal.History) wal.Position {
	return from
}

func (s *stoppedStandby) RemoveHistory(_ context.Context, t wal.Timeline) error {
	s.removed = append(s.removed, t)
	return nil
}

func TestOnlyTheHistoryOfAnAbandonedTimelineIsRemoved(t *testing.T) {
	const wentOn = "serial=5 timeline=6 node=c from=1@0/400"
	type forks = map[wal.Timeline]wal.LSN
	for name, c := range map[string]struct {
		db      stoppedStandby
		record  string
		removed []wal.Timeline
	}{
		"abandoned": {stoppedStandby{forks: forks{2: 0x200}}, wentOn, []wal.Timeline{2}},
		"two, with a placeholder between": {stoppedStandby{forks: forks{2: 0x200, 3: 0, 4: 0x280}}, wentOn,
			[]wal.Timeline{4, 2}},
		"it can follow a later one": {stoppedStandby{forks: forks{2: 0x200, 3: 0x400}}, wentOn, nil},
		"it can follow an earlier one": {stoppedStandby{forks: forks{2: 0x400, 3: 0x200}}, wentOn,
			[]wal.Timeline{3}},
		"PostgreSQL does not get to it": {stoppedStandby{forks: forks{3: 0x200}}, wentOn, nil},
		"no record":                     {stoppedStandby{forks: forks{2: 0x200}}, "", nil},
		"the record may be outdated":    {stoppedStandby{forks: forks{2: 0x200}}, "serial=1 timeline=1 node=c", nil},
		"the record is of an earlier one": {stoppedStandby{forks: forks{2: 0x400, 3: 0x200}},
			"serial=5 timeline=2 node=c from=1@0/400", nil},
		"it is the cluster's timeline": {stoppedStandby{forks: forks{2: 0x200}},
			"serial=5 timeline=2 node=c from=1@0/200", nil},
		"its number was used again": {stoppedStandby{forks: forks{2: 0x200}},
			"serial=5 timeline=2 node=c from=1@0/400", nil},
		"it leaves at the checkpoint": {stoppedStandby{forks: forks{2: 0x300}, atCheckpoint: true}, wentOn,
			[]wal.Timeline{2}},
		"it leaves at the end of the WAL": {stoppedStandby{forks: forks{2: 0x300}}, wentOn, nil},
		"diverged":                        {stoppedStandby{forks: forks{2: 0x200}, end: 0x500}, wentOn, nil},
		"the end of its WAL is unknown":   {stoppedStandby{forks: forks{2: 0x200}, unread: true}, wentOn, nil},
		"diverged, and a promotion is unfinished": {
			stoppedStandby{forks: forks{2: 0x200}, end: 0x500}, wentOn + " sync=c:0 next=a:0:6@0/900,1@0/400", nil,
		},
		"a backup": {stoppedStandby{forks: forks{2: 0x200}, backup: true}, wentOn, nil},
	} {
		a, cluster := agenttest.WithoutServer(t)
		c.db.Postgres = a.DB
		a.DB, cluster.Record = &c.db, c.record
		a.Wire()
		control := datadir.ControlData{Timeline: 1, Checkpoint: 0x100, MinRecovery: replayed}
		if c.db.atCheckpoint {
			control.Checkpoint = replayed.LSN
		}
		a.Divergence.RemoveAbandonedTimelines(t.Context(), control)
		assert.Equal(t, c.removed, c.db.removed, name)
	}
}
