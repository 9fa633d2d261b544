package agenttest

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/wal"
)

// RecordOfA is a record of the primary a, whose commits wait for b or c.
const RecordOfA = "serial=3 timeline=2 node=a from=1@0/100 sync=a:1:b,c"

// BeforePromotion returns an agent on b that has read RecordOfA from the CIB, and the record that begins a promotion of
// b.
func BeforePromotion(t *testing.T) (*Agent, *FakeCluster, election.Record) {
	t.Helper()
	a, cluster := New(nil)
	a.UseRunDir(t.TempDir())
	cluster.Record, cluster.ScoreOf = RecordOfA, ScoresOfA()
	record, err := a.Records.Reconcile(t.Context())
	require.NoError(t, err)
	me := election.Vote{Node: "b", Position: wal.Position{Timeline: 2, LSN: 500}, History: record.History}
	next := record.Promoting(me, election.Rule{Need: 1, Of: []string{"a", "c"}})
	return a, cluster, next
}

// ScoresOfA returns the scores while a is the primary.
func ScoresOfA() map[string]int {
	return map[string]int{"a": election.ScorePrimary, "b": election.ScoreBest}
}

// ErrNoLaunch is the error of each launch of a DownInstance.
var ErrNoLaunch = errors.New("this instance cannot be launched")

// DownInstance is an instance that counts the attempts to start it, all of which fail.
type DownInstance struct {
	system.Postgres
	Launches  int
	IsStandby bool

	SignalErr    error // of SetStandby
	Found        pg.Processes
	ProcessesErr error
}

// UseDownInstance puts a DownInstance in front of the agent's instance.
func (a *Agent) UseDownInstance() *DownInstance {
	db := &DownInstance{Postgres: a.DB}
	a.DB, a.Open = db, func(pg.Config) system.Postgres { return db }
	a.Wire()
	return db
}

func (d *DownInstance) Launch(context.Context) (system.Launched, error) {
	d.Launches++
	return nil, ErrNoLaunch
}

func (d *DownInstance) SetStandby(context.Context) error {
	d.IsStandby = d.SignalErr == nil
	return d.SignalErr
}

func (d *DownInstance) Processes() (pg.Processes, error) { return d.Found, d.ProcessesErr }
