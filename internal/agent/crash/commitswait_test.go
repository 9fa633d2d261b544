package crash_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/crash"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
)

// nextStart is a crashed primary whose files have that list, and whose programs have that version.
type nextStart struct {
	system.Postgres
	list, version string
}

func (n nextStart) Settings(context.Context, ...string) (map[string]string, error) {
	return map[string]string{query.StandbyNamesSetting: n.list}, nil
}

func (n nextStart) HasFix(_ context.Context, f datadir.Fix) bool { return f.IsIn(n.version) }

func (n nextStart) Version() (int, error) { return datadir.Major(n.version), nil }

func (nextStart) Processes() (pg.Processes, error) { return pg.Processes{}, nil }

func (nextStart) CrashEnd(context.Context, datadir.ControlData) (pg.CrashEnd, error) {
	return pg.CrashEnd{}, errors.New("the proof has begun")
}

func TestNoRestartInPlaceAfterWhichCommitsMayNotWait(t *testing.T) {
	const waits, alone, asynchronous = "b:1:a,c", "b:1:b", "b:0"
	for _, c := range []struct{ rule, list, version, want string }{
		{waits, "ANY 1 (a, c)", "13.21 (Debian 13.21-0+deb11u1)", "the proof has begun"},
		{waits, "ANY 1 (a, c)", "15.0", "the proof has begun"},
		{waits, "ANY 1 (a, c)", "19beta1", "the proof has begun"},
		{waits, "", "18.1", "empty synchronous_standby_names"},
		{waits, "ANY 1 (a, c)", "14.17", "this release of PostgreSQL"},
		{waits, "ANY 1 (a, c)", "12.22", "this release of PostgreSQL"},
		{waits, "ANY 1 (a, c)", "", "this release of PostgreSQL"},
		{alone, "", "12.22", "the proof has begun"},
		{asynchronous, "", "12.22", "the proof has begun"},
	} {
		a, _ := agenttest.WithoutServer(t)
		a.DB = nextStart{Postgres: a.DB, list: c.list, version: c.version}
		a.Wire()
		last := crash.LastMonitor{Record: "serial=2 timeline=1 node=b sync=" + c.rule}
		assert.ErrorContains(t, a.Crashes.CheckRestart(t.Context(), last), c.want, "%+v", c)
	}
}
