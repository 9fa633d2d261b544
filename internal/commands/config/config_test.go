package config

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

func configurable(t *testing.T) configFacts {
	f := configFacts{
		Survey:   commandtest.Situation(t, "healthy"),
		versions: maybe.Answered(map[string]string{"n1": "v2", "n2": "v2", "n3": "v1"}),
		validate: func(settings.List) (settings.List, error) { return nil, nil },
	}
	usual := settings.Setting{Value: "4MB"}
	commandtest.WithSetting(&f.Survey, "work_mem", usual, usual, usual)
	return f
}

func TestConfigPlan(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*configFacts, *configOptions)
		refused bool
		says    string
	}{
		"well":      {func(*configFacts, *configOptions) {}, false, "work_mem 8MB n1, n2, n3 4MB"},
		"no quorum": {func(f *configFacts, _ *configOptions) { f.State.Quorum = false }, true, "quorum"},
		"maintenance": {func(f *configFacts, _ *configOptions) { f.State.Maintenance = true }, true,
			"maintenance mode is on"},
		"no live CIB": {func(f *configFacts, _ *configOptions) {
			f.LiveCIBErr = commandtest.ErrProbe
		}, true, "cannot be told"},
		"unreadable": {func(f *configFacts, _ *configOptions) {
			f.Resource.Params[metadata.Settings] = "'"
		}, true, "no node applies"},
		"the agent's": {func(_ *configFacts, o *configOptions) {
			o.set["synchronous_standby_names"] = ""
		}, true, "the agent manages"},
		"a secret": {func(_ *configFacts, o *configOptions) {
			o.set["archive_command"] = "PGPASSWORD=hunter2 put"
		}, true, "a secret"},
		"risky": {func(_ *configFacts, o *configOptions) {
			o.set["synchronous_commit"] = "local"
		}, false, "can lose acknowledged commits"},
		"in quotes": {func(_ *configFacts, o *configOptions) {
			o.set["archive_command"] = "'cp %p /x'"
		}, false, "become part of it"},
		"few senders": {func(_ *configFacts, o *configOptions) { o.set["max_wal_senders"] = "0x2" }, true, "3 or more"},
		"3 senders": {func(_ *configFacts, o *configOptions) {
			o.set["max_wal_senders"] = "3"
		}, false, "max_wal_senders"},
		"rejected": {func(f *configFacts, _ *configOptions) {
			f.validate = func(settings.List) (settings.List, error) {
				return settings.List{"work_mem": "too much"}, nil
			}
		}, true, "too much"},
		"not validated": {func(f *configFacts, _ *configOptions) {
			f.validate = func(settings.List) (settings.List, error) { return nil, commandtest.ErrProbe }
		}, true, "cannot be validated"},
		"in start_opts": {func(f *configFacts, _ *configOptions) {
			commandtest.WithSetting(&f.Survey, "work_mem", settings.Setting{OnCommandLine: true})
		}, true, "command line"},
		"a node with PAF": {func(f *configFacts, _ *configOptions) {
			f.versions = maybe.Answered(map[string]string{"n1": "v2", "n2": "v2"})
		}, false, "n3: its agent's version is not known"},
		"needs a restart": {func(f *configFacts, _ *configOptions) {
			commandtest.WithSetting(&f.Survey, "work_mem", settings.Setting{NeedsRestart: true})
		}, false, "pgsqlms restart --pending"},
	} {
		f, o := configurable(t), configOptions{set: settings.List{"work_mem": "8MB"}}
		c.change(&f, &o)
		v := View{configPlan: planConfig(f, o), options: o}
		text := v.PlanText(console.Style{Columns: 200})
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
	assert.Equal(t, "jit=off work_mem=9MB",
		planConfig(f, configOptions{set: settings.List{"work_mem": "9MB"}}).wanted.String())
}

func TestConfigIsDoneOnlyIfEveryRunningNodeHasIt(t *testing.T) {
	const wanted = "work_mem=8MB"
	for want, change := range map[procedure.Outcome]func(*survey.Survey){
		procedure.OutcomeDone: func(*survey.Survey) {},
		procedure.OutcomeIncomplete: func(f *survey.Survey) {
			commandtest.ChangeReport(f, "n3", func(r *query.Report) { r.SettingsApplied = "" })
		},
		procedure.OutcomeTimeout: func(f *survey.Survey) {
			f.Others["n3"] = commandtest.NoAnswer(commandtest.ErrPgHba)
		},
	} {
		f, o := configurable(t), configOptions{set: settings.List{"work_mem": "8MB"}}
		f.Resource.Params[metadata.Settings], f.Local.Report.SettingsApplied = wanted, wanted
		for _, node := range []string{"n1", "n3"} {
			commandtest.ChangeReport(&f.Survey, node, func(r *query.Report) { r.SettingsApplied = wanted })
		}
		change(&f.Survey)
		v := View{Nodes: configProgressOf(&f.Survey, procedure.RunningNodes(&f.Survey), o.set, o.names())}
		assert.Equal(t, want, v.conclude())
		assert.Equal(t, want == procedure.OutcomeDone, planConfig(f, o).Done, want)
	}
}

func TestConfigShowHidesSecrets(t *testing.T) {
	f := configurable(t).Survey
	commandtest.WithSetting(&f, "restore_command", settings.Setting{Value: "get hunter2"}, settings.Setting{
		Value: "get hunter3", Pending: true, Running: "hunter4",
	})
	f.Resource.Params[metadata.Settings] = "archive_command='PGPASSWORD=hunter5 put'"
	v := viewConfig(f, nil)
	require.Len(t, v.Settings, 2)
	document, err := json.Marshal(v)
	require.NoError(t, err)
	assert.NotContains(t, v.text(console.Style{})+string(document), "hunter")
}

func TestRulesPlan(t *testing.T) {
	const a, b, c = "local a a peer", "local b b peer", "local c c peer"
	f := configurable(t)
	f.Resource.Params[metadata.Settings] = settings.List{"jit": "off"}.WithAccessRules([]string{a, b}).String()
	f.validateAccess = func(settings.List) error { return nil }
	assert.Equal(t, []string{a, b, c}, planConfig(f, configOptions{add: []string{c, a, c}}).Rules)
	assert.Equal(t, []string{a, c, b}, planConfig(f, configOptions{add: []string{c}, before: 2}).Rules)
	assert.True(t, planConfig(f, configOptions{add: []string{c}, before: 4}).Refused)
	assert.False(t, planConfig(f, configOptions{add: []string{a}}).Done, "a repeated command waits for the nodes")
	assert.Equal(t, "jit=off", planConfig(f, configOptions{remove: []string{a, b, c}, ifExists: true}).wanted.String())
	assert.True(t, planConfig(f, configOptions{set: settings.List{settings.Access: c}}).Refused)

	f.validateAccess = func(settings.List) error { return commandtest.ErrProbe }
	for _, o := range []configOptions{{add: []string{c}}, {remove: []string{a}}, {unset: []string{settings.Access}}} {
		assert.True(t, planConfig(f, o).Refused, o)
	}
}

func TestSSLStaysOnWhileARuleNeedsIt(t *testing.T) {
	for kind, needed := range map[string]bool{"host": false, "hostssl": true} {
		f := configurable(t)
		f.Configurations["n3"] = maybe.Answered(settings.Snapshot{
			Settings: map[string]settings.Setting{"ssl": {Value: "on"}},
			Rules:    maybe.Answered([]settings.Rule{{Type: kind}}),
		})
		off, unset := configOptions{set: settings.List{"ssl": "off"}}, configOptions{unset: []string{"ssl"}}
		f.Resource.Params[metadata.Settings] = "ssl=on"
		for _, o := range []configOptions{off, unset} {
			p := planConfig(f, o)
			assert.False(t, p.Refused, "a node's own rule only causes a warning")
			assert.Equal(t, needed, strings.Contains(fmt.Sprint(p.Checks), "would admit nobody"), kind)
		}
		f.Resource.Params[metadata.Settings] = settings.List{"ssl": "on",
			settings.Access: kind + " a a all md5"}.String()
		assert.Equal(t, needed, planConfig(f, off).Refused, kind)
		assert.False(t, planConfig(f, unset).Refused, "postgresql.conf may turn it on")
	}
}

func TestSSLStaysOnWhileReplicationNeedsIt(t *testing.T) {
	withTLS := settings.Rule{Type: "hostssl", Databases: "replication", Users: "rep", Address: "samenet"}
	for database, refused := range map[string]bool{"all": true, "replication": false} {
		f := configurable(t)
		f.Configurations["n3"] = maybe.Answered(settings.Snapshot{
			Settings: map[string]settings.Setting{"ssl": {Value: "on"}},
			Rules: maybe.Answered([]settings.Rule{
				withTLS, {Type: "host", Databases: database, Users: "all", Address: "all"},
			}),
		})
		assert.Equal(t, refused, planConfig(f, configOptions{set: settings.List{"ssl": "off"}}).Refused, database)
	}
}

type fakeStore struct {
	parameter string
	writes    []string
}

func (f *fakeStore) CIB(context.Context) (crm.CIB, error) {
	return crm.CIB{
		Resources: []crm.Resource{{Name: "pgsqld", Params: map[string]string{metadata.Settings: f.parameter}}},
	}, nil
}

func (f *fakeStore) RaiseAdminEpoch(context.Context) error {
	f.writes = append(f.writes, "admin_epoch")
	return nil
}

func (f *fakeStore) SetParameter(_ context.Context, _, _, value string) error {
	f.writes = append(f.writes, value)
	return nil
}

func TestARemovedRuleDoesNotReturn(t *testing.T) {
	r := configurer{o: configOptions{add: []string{"b"}}, v: View{Resource: "pgsqld"}}
	r.v.before, r.v.wanted = settings.List{settings.Access: "a"}, settings.List{settings.Access: "a; b"}
	same, removed := fakeStore{parameter: r.v.before.String()}, fakeStore{}
	require.NoError(t, r.store(t.Context(), &same))
	assert.Equal(t, []string{"admin_epoch", r.v.wanted.String()}, same.writes)
	require.ErrorContains(t, r.store(t.Context(), &removed), "has just changed pg_hba.conf")
	assert.NotContains(t, removed.writes, r.v.wanted.String())
}

func TestTheRemedyForRulesShowsRules(t *testing.T) {
	f := configurable(t).Survey
	f.Others["n3"] = commandtest.NoAnswer(commandtest.ErrPgHba)
	nodes := configProgressOf(&f, procedure.RunningNodes(&f), nil, configOptions{remove: []string{"a"}}.names())
	assert.Contains(t, fmt.Sprint(nodes), "pgsqlms config hba show, on n3")
}

func TestRiskyRulesCauseAWarning(t *testing.T) {
	f := configurable(t)
	f.validateAccess = func(settings.List) error { return nil }
	for rule, want := range map[string]string{
		"host all all 0.0.0.0/0 reject":              "lock out applications",
		"host all all all trust":                     "without a password",
		"host all all 127.0.0.1/0 trust":             "without a password",
		"host all all 192.0.2.0 255.255.255.0 trust": "without a password",
		"host all all ::1/128 trust":                 "",
		"local all all trust":                        "",
		"host trust reject all md5":                  "",
	} {
		p := planConfig(f, configOptions{add: []string{rule}})
		assert.False(t, p.Refused, rule)
		assert.Contains(t, fmt.Sprint(p.Checks), want, rule)
		assert.Equal(t, want != "", strings.Contains(fmt.Sprint(p.Checks), rule), rule)
	}
}

func TestARuleIsRemovedByItsMeaningOrItsNumber(t *testing.T) {
	const a, b = "host all x 10.0.0.0 255.255.255.0 md5", "local b b peer"
	f := configurable(t)
	f.Resource.Params[metadata.Settings] = settings.List{}.WithAccessRules([]string{a, b}).String()
	f.validateAccess = func(settings.List) error { return nil }
	remove := func(args ...string) configPlan {
		var o configOptions
		require.NoError(t, readRemovals(&o, args))
		return planConfig(f, o)
	}
	assert.Equal(t, []string{b}, remove("host all x 10.0.0.0/24 md5").Rules)
	assert.Equal(t, []string{a}, remove("2").Rules)
	assert.Empty(t, remove("1", "2").Rules)
	assert.Len(t, planConfig(f, configOptions{add: []string{"host all x 10.0.0.0/24 md5"}}).Rules, 2)
	for _, arg := range []string{"0", "3"} {
		assert.True(t, remove(arg).Refused, arg)
	}
	assert.True(t, remove("host all x 10.0.0.0/24 scram-sha-256").Refused, "another method")
}

// withRules gives n1 and n2 no rule, and n3 these.
func withRules(f *configFacts, rules maybe.Result[[]settings.Rule]) {
	none := maybe.Answered(settings.Snapshot{Rules: maybe.Answered([]settings.Rule{})})
	f.Configurations["n1"], f.Configurations["n2"] = none, none
	f.Configurations["n3"] = maybe.Answered(settings.Snapshot{Rules: rules})
}

func TestARemovalIsJudgedByItsEffect(t *testing.T) {
	const rule = `host b,"my db" x 10.0.0.7/24 md5`
	listed := func(kind, users, method string) maybe.Result[[]settings.Rule] {
		return maybe.Answered([]settings.Rule{{
			Type: kind, Databases: "my db,b", Users: users, Address: "10.0.0.0", Netmask: "255.255.255.0", Method: method,
		}})
	}
	for name, c := range map[string]struct {
		rules maybe.Result[[]settings.Rule]
		want  procedure.Outcome
		wider bool
	}{
		"gone":           {listed("host", "y", "md5"), procedure.OutcomeDone, false},
		"with TLS":       {listed("hostssl", "x", "md5"), procedure.OutcomeDone, false},
		"rejected":       {listed("host", "x", "reject"), procedure.OutcomeDone, false},
		"a wider rule":   {listed("host", "all", "md5"), procedure.OutcomeDone, true},
		"a twin":         {listed("host", "x", "md5"), procedure.OutcomeIncomplete, true},
		"another method": {listed("host", "x", "trust"), procedure.OutcomeIncomplete, true},
		"not loaded":     {maybe.Answered([]settings.Rule{{Broken: true}}), procedure.OutcomeIncomplete, false},
		"unreadable":     {maybe.Failed[[]settings.Rule](commandtest.ErrProbe), procedure.OutcomeTimeout, false},
	} {
		f := configurable(t)
		f.validateAccess = func(settings.List) error { return nil }
		withRules(&f, c.rules)
		assert.True(t, planConfig(f, configOptions{remove: []string{rule}}).Refused, name)

		p := planConfig(f, configOptions{remove: []string{rule}, ifExists: true})
		assert.Equal(t, c.want == procedure.OutcomeDone, p.Done, name)
		assert.Equal(t, c.want == procedure.OutcomeIncomplete, p.Refused, name)
		assert.Equal(t, c.wider, strings.Contains(fmt.Sprint(p.Checks), "can still log in"), name)

		f.Resource.Params[metadata.Settings] = settings.List{}.WithAccessRules([]string{rule}).String()
		for _, o := range []configOptions{{removeAt: []int{1}}, {unset: []string{settings.Access}}} {
			v := View{configPlan: planConfig(f, o)}
			require.False(t, v.Refused, name)
			v.Nodes = v.revocation.judge(&f.Survey, configProgressOf(&f.Survey, v.running, v.wanted, o.names()))
			assert.Equal(t, c.want, v.conclude(), name)
		}
	}
}

func TestAnUnsetArchiveCommandIsNoSecret(t *testing.T) {
	assert.Equal(t, "(disabled)", settings.Shown("archive_command", "(disabled)"))
}
