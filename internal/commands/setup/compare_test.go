package setup

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/sys/maybe"
)

func TestACloneIsRefusedIfTheNodesOwnFilesChangeItsConfiguration(t *testing.T) {
	for _, c := range []struct {
		file, text string
		refused    bool
	}{
		{"/conf.d/z.conf", "archive_mode = off", true},
		{"/optional", "work_mem = 1MB", true},
		{"/hba.d/a.conf", "host all all all trust", true},
		{"/conf.d/a.conf", "archive_mode = off", false},
		{"/conf.d/m.conf", "archive_mode = off", false},
		{"/conf.d/z.conf", "recovery_min_apply_delay = 1h", false},
		{"/data/conf.d/z.conf", "archive_mode = off", false},
	} {
		p := &joinPlanner{Planner: *newPlanner(t)}
		roots := conftext.Roots{Config: p.Layout.ConfigFile, HBA: p.Layout.HBAFile}
		p.source = source{node: "n2", config: sourceConfig{roots: roots, files: texts{
			roots.Config:              "include_dir '../conf.d'\ninclude_dir 'conf.d'\ninclude_if_exists '../optional'",
			roots.HBA:                 "include_dir ../hba.d\nhost replication all n2 reject",
			p.Root + "/conf.d/m.conf": "archive_mode = on",
		}}}
		setuptest.Write(t, p.Root+c.file, c.text)
		require.NoError(t, p.clone(t.Context()))
		require.Equal(t, c.refused, p.Refused(), "%v: %v", c, p.Checks)
		if c.refused {
			assert.Contains(t, p.Checks[0].Found, c.file)
		}
	}
}

func TestManagedRulesAreNotCompared(t *testing.T) {
	p, roots := &joinPlanner{Planner: *newPlanner(t)}, conftext.Roots{HBA: "/hba"}
	primarys := sourceConfig{roots: roots,
		files: texts{"/hba": conftext.Managed.Text([]string{"local a a peer"}) + "local all all peer\n"}}
	for _, block := range []string{"", conftext.Managed.Text([]string{"local b b peer", "local c c peer"})} {
		found, err := p.differences(primarys, texts{"/hba": block + "local all all peer\n"}, roots)
		require.NoError(t, err)
		assert.Empty(t, found)

		other := texts{"/hba": block + "local all all trust\n"}
		whole, err := conftext.Load(other, roots)
		require.NoError(t, err)
		found, err = p.differences(primarys, other, roots)
		require.NoError(t, err)
		assert.Equal(t, []string{"the rule at " + whole.Rules[len(whole.Rules)-1].Place()}, found)
	}
}

func TestTheEnvironmentIsComparedWithoutItsValues(t *testing.T) {
	p, roots := &joinPlanner{Planner: *newPlanner(t)}, conftext.Roots{Config: "/etc/main.conf"}
	primarys := sourceConfig{roots: roots, files: texts{roots.Config: "", "/etc/environment": "A = 'x'\nB = 'y'"}}
	const a, b = "the variable A (/etc/environment)", "the variable B (/etc/environment)"
	for text, want := range map[string][]string{
		"": {a, b}, "A = 'x'\nB = 'z'": {b}, "B = y # note\nA = x\nC = z": nil,
	} {
		own := texts{roots.Config: ""}
		if text != "" {
			own["/etc/environment"] = text
		}
		found, err := p.differences(primarys, own, roots)
		require.NoError(t, err)
		assert.Equal(t, want, found, text)
	}
}

func TestUnreadRulesOfThePrimaryAreNotTakenForCorrect(t *testing.T) {
	p := &joinPlanner{Planner: *newPlanner(t)}
	p.source.config.running.Rules = maybe.Failed[[]settings.Rule](errors.New("timeout"))
	p.checkSourceContents(conftext.Configuration{})
	require.NotEmpty(t, p.Checks)
	assert.Contains(t, p.Checks[0].Found, "is not checked for errors: timeout")
}
