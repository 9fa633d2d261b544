package operator

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/console"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/probe"
	"pgsqlms/internal/survey"
	"pgsqlms/metadata"
)

// withSetting gives n1, n2 and n3 a value of a setting each.
func withSetting(f *survey.Survey, name string, values ...settings.Setting) {
	withWaits(f)
	for n, value := range values {
		value.Defined = true
		f.Configurations[fmt.Sprint("n", n+1)] = probe.Answered(settings.Snapshot{
			Settings: map[string]settings.Setting{name: value}, Rules: probe.Answered([]settings.Rule{}),
		})
	}
}

func configurable(t *testing.T) configFacts {
	f := configFacts{
		Survey: situation(t, "healthy"), version: "v2", versions: probe.Answered(map[string]string{"n1": "v2", "n2": "v2", "n3": "v2"}),
		validate: func(settings.List) (settings.List, error) { return nil, nil },
	}
	usual := settings.Setting{Value: "4MB"}
	withSetting(&f.Survey, "work_mem", usual, usual, usual)
	return f
}

func TestConfigPlan(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*configFacts, *configOptions)
		refused bool
		says    string
	}{
		"well":        {func(*configFacts, *configOptions) {}, false, "work_mem 8MB n1, n2, n3 4MB"},
		"no quorum":   {func(f *configFacts, _ *configOptions) { f.State.Quorum = false }, true, "quorum"},
		"maintenance": {func(f *configFacts, _ *configOptions) { f.State.Maintenance = true }, true, "maintenance mode is on"},
		"no live CIB": {func(f *configFacts, _ *configOptions) { f.LiveCIBErr = errProbe }, true, "cannot be told"},
		"unreadable":  {func(f *configFacts, _ *configOptions) { f.Resource.Params[metadata.Settings] = "'" }, true, "no node applies"},
		"the agent's": {func(_ *configFacts, o *configOptions) { o.set["synchronous_standby_names"] = "" }, true, "the agent manages"},
		"a secret":    {func(_ *configFacts, o *configOptions) { o.set["archive_command"] = "PGPASSWORD=hunter2 put" }, true, "a secret"},
		"risky":       {func(_ *configFacts, o *configOptions) { o.set["synchronous_commit"] = "local" }, false, "can lose acknowledged commits"},
		"in quotes":   {func(_ *configFacts, o *configOptions) { o.set["archive_command"] = "'cp %p /x'" }, false, "become part of it"},
		"few senders": {func(_ *configFacts, o *configOptions) { o.set["max_wal_senders"] = "0x2" }, true, "3 or more"},
		"3 senders":   {func(_ *configFacts, o *configOptions) { o.set["max_wal_senders"] = "3" }, false, "max_wal_senders"},
		"rejected": {func(f *configFacts, _ *configOptions) {
			f.validate = func(settings.List) (settings.List, error) { return settings.List{"work_mem": "too much"}, nil }
		}, true, "too much"},
		"not validated": {func(f *configFacts, _ *configOptions) {
			f.validate = func(settings.List) (settings.List, error) { return nil, errProbe }
		}, true, "cannot be validated"},
		"in start_opts": {func(f *configFacts, _ *configOptions) {
			withSetting(&f.Survey, "work_mem", settings.Setting{OnCommandLine: true})
		}, true, "command line"},
		"an older agent": {func(f *configFacts, _ *configOptions) {
			f.versions = probe.Answered(map[string]string{"n1": "v2", "n2": "v2", "n3": "v1"})
		}, false, "n3: the agent there is of version v1"},
		"needs a restart": {func(f *configFacts, _ *configOptions) {
			withSetting(&f.Survey, "work_mem", settings.Setting{NeedsRestart: true})
		}, false, "pgsqlms restart --pending"},
	} {
		f, o := configurable(t), configOptions{set: settings.List{"work_mem": "8MB"}}
		c.change(&f, &o)
		v := configView{configPlan: planConfig(f, o)}
		text := v.planText(console.Style{Columns: 200}, o)
		assert.Equal(t, c.refused, v.Refused, "%s: %s", name, text)
		assert.Contains(t, strings.Join(strings.Fields(text), " "), c.says, name)
		document, err := json.Marshal(v)
		require.NoError(t, err)
		assert.NotContains(t, text+string(document), "hunter2", name)
	}
}

func TestConfigKeepsTheOtherSettings(t *testing.T) {
	f := configurable(t)
	f.Resource.Params[metadata.Settings] = "jit=off work_mem=8MB"
	assert.Equal(t, "jit=off", planConfig(f, configOptions{unset: []string{"work_mem"}}).wanted.String())
	assert.Equal(t, "jit=off work_mem=9MB", planConfig(f, configOptions{set: settings.List{"work_mem": "9MB"}}).wanted.String())
}

func TestConfigIsDoneOnlyIfEveryRunningNodeHasIt(t *testing.T) {
	const wanted = "work_mem=8MB"
	for want, change := range map[outcome]func(*survey.Survey){
		outcomeDone:       func(*survey.Survey) {},
		outcomeIncomplete: func(f *survey.Survey) { changeReport(f, "n3", func(r *pg.Report) { r.SettingsApplied = "" }) },
		outcomeTimeout:    func(f *survey.Survey) { f.Others["n3"] = noAnswer(errPgHba) },
	} {
		f, o := configurable(t), configOptions{set: settings.List{"work_mem": "8MB"}}
		f.Resource.Params[metadata.Settings], f.Local.Report.SettingsApplied = wanted, wanted
		for _, node := range []string{"n1", "n3"} {
			changeReport(&f.Survey, node, func(r *pg.Report) { r.SettingsApplied = wanted })
		}
		change(&f.Survey)
		v := configView{Nodes: configProgressOf(&f.Survey, runningNodes(&f.Survey), o.set, o.names())}
		assert.Equal(t, want, v.conclude())
		assert.Equal(t, want == outcomeDone, planConfig(f, o).Done, want)
	}
}

func TestConfigUsage(t *testing.T) {
	for _, line := range []string{
		"config", "config get", "config set --yes", "config set --yes work_mem hunter2", "config set --yes a=1 a=2", "config set a=1",
		"config set --yes a;b=hunter2", "config unset --yes a=hunter2", "config show a=hunter2",
	} {
		got := runCommand(t, nil, strings.Fields(line)...)
		assert.Equal(t, ExitUsage, got.code, line)
		assert.Contains(t, got.errout, "expected", line)
		assert.NotContains(t, got.errout, "hunter2", line)
	}
}

func TestConfigShowHidesSecrets(t *testing.T) {
	f := configurable(t).Survey
	withSetting(&f, "restore_command", settings.Setting{Value: "get hunter2"}, settings.Setting{Value: "get hunter3", Pending: true, Running: "hunter4"})
	f.Resource.Params[metadata.Settings] = "archive_command='PGPASSWORD=hunter5 put'"
	v := viewConfig(f, nil)
	require.Len(t, v.Settings, 2)
	document, err := json.Marshal(v)
	require.NoError(t, err)
	assert.NotContains(t, v.text(console.Style{})+string(document), "hunter")
}

// The restarts decide which standby has the best score, so a restart warns of each.
func TestWhatTheNextPrimaryWouldLack(t *testing.T) {
	for n, standby := range []string{"n2", "n3"} {
		f := restartable(t)
		values := []settings.Setting{{Value: "8MB"}, {Value: "8MB"}, {Value: "8MB"}}
		values[n+1].Value = "4MB"
		withSetting(&f.Survey, "work_mem", values...)
		want := "another work_mem: n1 has 8MB, " + standby + " has 4MB"
		move, restart := planSwitchover(f.Survey, standby), planRestart(f, restartOptions{})
		assert.Contains(t, fmt.Sprint(notOK(move.Checks)), want)
		assert.Contains(t, fmt.Sprint(notOK(restart.Checks)), want)
		assert.False(t, move.Refused || restart.Refused)
	}
}
