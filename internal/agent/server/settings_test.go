package server

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/settings"
)

type fakePostgres struct {
	system.Postgres
	change settings.Change
	rules  settings.Change
	err    error
	calls  []string
	bound  time.Time
}

func (f *fakePostgres) ApplySettings(ctx context.Context, _ settings.List, _ bool) (settings.Change, error) {
	f.calls = append(f.calls, "apply")
	f.bound, _ = ctx.Deadline()
	return f.change, f.err
}

func (f *fakePostgres) Reload(context.Context) error {
	f.calls = append(f.calls, "reload")
	return nil
}

func TestAMonitorAppliesSettings(t *testing.T) {
	for name, c := range map[string]struct {
		wanted string
		db     fakePostgres
		calls  []string
	}{
		"nothing is set": {"", fakePostgres{}, nil},
		"an unreadable parameter removes nothing": {"work_mem", fakePostgres{}, nil},
		"all is applied": {"a=1", fakePostgres{}, []string{"apply"}},
		"a change":       {"a=1", fakePostgres{change: settings.Change{Written: true}}, []string{"apply", "reload"}},
		"a failure":      {"a=1", fakePostgres{err: errors.New("no space left")}, []string{"apply"}},
	} {
		deadline := time.Now().Add(time.Hour)
		monitor(t, c.wanted, &c.db, &SettingsState{}, deadline)
		assert.Equal(t, c.calls, c.db.calls, name)
		if len(c.calls) > 0 {
			assert.WithinRange(t, c.db.bound, time.Now(), deadline.Add(-time.Hour/2),
				"most of the time is left to the action")
		}
	}
}

type wallClock struct{ system.Host }

func (wallClock) Now() time.Time { return time.Now() }

func monitor(t *testing.T, wanted string, db system.Postgres, s *SettingsState, deadline time.Time) {
	log := ocf.NewLogger("pgsqlms", "pgsqld", nil, io.Discard, true)
	defer log.Close()
	section := state.Section[SettingsState]{Update: func(change func(*SettingsState)) { change(s) }}
	env := action.Env{
		Req: action.New(ocf.Request{Deadline: deadline, Interval: time.Second}, nil), Conf: &action.Config{}, Log: log,
		DB: db, Host: wallClock{},
	}
	env.Conf.Settings = wanted
	(&SettingsKeeper{Env: env, State: section}).Monitor(t.Context())
}

func TestAMonitorRemovesTheLastSetting(t *testing.T) {
	var s SettingsState
	calls := func(wanted string, db fakePostgres) int {
		monitor(t, wanted, &db, &s, time.Now().Add(time.Hour))
		return len(db.calls)
	}
	assert.Equal(t, 1, calls("a=1", fakePostgres{}))
	assert.Equal(t, 1, calls("", fakePostgres{err: errors.New("no space left")}))
	assert.Equal(t, 2, calls("", fakePostgres{change: settings.Change{Written: true}}))
	assert.Equal(t, 0, calls("", fakePostgres{}))
}

func (f *fakePostgres) ApplyAccess(context.Context, settings.List, settings.Nodes) (settings.Change, error) {
	f.calls = append(f.calls, "rules")
	return f.rules, nil
}

func TestMonitorsPauseAfterRefusedRules(t *testing.T) {
	var s SettingsState
	calls := func(wanted string, db fakePostgres) []string {
		monitor(t, wanted, &db, &s, time.Now().Add(time.Hour))
		return db.calls
	}
	refusing := fakePostgres{rules: settings.Change{Refused: settings.List{settings.Access: "no"}}}
	assert.Contains(t, calls("pgsqlms.hba=a", refusing), "rules")
	assert.NotContains(t, calls("pgsqlms.hba=a", refusing), "rules")
	assert.Contains(t, calls("pgsqlms.hba=b", refusing), "rules")
	s.RulesCheckedAt = s.RulesCheckedAt.Add(-rulesPause)
	assert.Equal(t, []string{"apply", "rules", "reload"}, calls("pgsqlms.hba=b", fakePostgres{
		rules: settings.Change{Written: true},
	}))
	assert.Contains(t, calls("", fakePostgres{change: settings.Change{HasRules: true}}), "rules",
		"the last rule is removed")
}

func TestNoReloadWhileTheRulesLockOut(t *testing.T) {
	var s SettingsState
	calls := func(wanted string, rules settings.Change) []string {
		db := fakePostgres{change: settings.Change{Written: true}, rules: rules}
		monitor(t, wanted, &db, &s, time.Now().Add(time.Hour))
		return db.calls
	}
	lockout := settings.Change{Written: true, LocksOut: true}
	assert.Equal(t, []string{"apply", "rules"}, calls("pgsqlms.hba=a", lockout))
	assert.Equal(t, []string{"apply"}, calls("pgsqlms.hba=a", lockout), "during the pause")
	assert.Contains(t, calls("pgsqlms.hba=b", settings.Change{}), "reload")
	assert.NotContains(t, calls("pgsqlms.hba=c", lockout), "reload")
	assert.Contains(t, calls("jit=off", lockout), "reload", "no rule is managed")
}
