package diagnosis_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/check"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/sys/maybe"
)

// configured gives n1, n2 and n3 a value of a setting each, and no rules.
func (f *cluster) configured(name string, values ...string) {
	f.Configurations = map[string]maybe.Result[settings.Snapshot]{}
	for n, value := range values {
		f.Configurations[fmt.Sprint("n", n+1)] = maybe.Answered(settings.Snapshot{
			Settings: map[string]settings.Setting{name: {Value: value}}, Rules: maybe.Answered([]settings.Rule{}),
		})
	}
}

func (f *cluster) comparison() (said []string) {
	for _, one := range check.Diagnose(f.Facts).Found {
		if one.Check == diagnosis.ConfigCheck {
			said = append(said, string(one.Level)+" "+one.Sentence())
		}
	}
	return said
}

func TestCheckComparesConfigurations(t *testing.T) {
	f := healthy(t)
	f.configured("work_mem", "4MB", "4MB", "4MB")
	assert.Equal(t, []string{"ok n1, n2 and n3 have the same settings and the same rules in pg_hba.conf"},
		f.comparison())

	f.Configurations["n3"] = maybe.Failed[settings.Snapshot](errSilent)
	assert.Equal(t, []string{"unknown n3: its settings and pg_hba.conf are not compared: no answer"}, f.comparison())

	f.configured("work_mem", "8MB", "4MB", "4MB")
	assert.Equal(t, []string{"warning work_mem: n1 has 8MB, n2 and n3 have 4MB"}, f.comparison())

	f.configured("archive_command", "put -p hunter2", "put -p hunter3", "put -p hunter2")
	assert.Equal(t, []string{"warning archive_command: n1 and n3 have ********, n2 has ********"}, f.comparison())

	f.configured("work_mem", "4MB", "4MB")
	f.Configurations["n3"] = maybe.Answered(settings.Snapshot{
		Settings: map[string]settings.Setting{"work_mem": {Value: "4MB"}},
		Rules:    maybe.Answered([]settings.Rule{{Type: "local", Databases: "app", Users: "app", Method: "peer"}}),
	})
	assert.Equal(t, []string{`warning n3: pg_hba.conf has what n1 lacks: "local app app peer"`}, f.comparison())
}

func TestATargetThatHasNotAnsweredIsNotCompared(t *testing.T) {
	f := healthy(t)
	f.configured("work_mem", "4MB", "4MB")
	require.Empty(t, diagnosis.Of(f.Survey).WouldLack("n1", "n2"))
	found := diagnosis.Of(f.Survey).WouldLack("n1", "n3")
	require.Len(t, found, 1)
	assert.Contains(t, found[0].Found, "not compared")
}

func TestANodesOwnValueIsNotAdvisedForAll(t *testing.T) {
	f := healthy(t)
	for value, todo := range map[string]string{
		"/log/n1":  "in its own configuration file",
		"/n1_log":  "in its own configuration file",
		"/log/n12": "pgsqlms config set log_directory=/log/n12",
		"/main1":   "pgsqlms config set log_directory=/main1",
	} {
		f.configured("log_directory", value, "log", "log")
		assert.Contains(t, diagnosis.Of(f.Survey).SameToDo("log_directory"), todo)
	}
}
