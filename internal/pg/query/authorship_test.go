package query

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestWhoHasSetASetting(t *testing.T) {
	text := func(value string) *string { return &value }
	mark := Mark("").Changing("", "a").Changing("a", "b")
	for name, c := range map[string]struct {
		Sources
		want Authorship
	}{
		"nobody":                 {Sources{}, Authorship{}},
		"postgresql.conf":        {Sources{OtherFiles: "x"}, Authorship{Users: "x"}},
		"ALTER SYSTEM":           {Sources{AutoConf: text("x"), OtherFiles: "y"}, Authorship{Users: "x"}},
		"start_opts":             {Sources{CommandLine: text("x"), AutoConf: text("b"), Mark: mark}, Authorship{Users: "x"}},
		"the agent":              {Sources{AutoConf: text("b"), Mark: mark}, Authorship{Agents: true}},
		"killed after the mark":  {Sources{AutoConf: text("a"), Mark: mark}, Authorship{Agents: true}},
		"over the agent's":       {Sources{AutoConf: text("x"), Mark: mark}, Authorship{Users: "x"}},
		"below the agent's":      {Sources{AutoConf: text("b"), OtherFiles: "x", Mark: mark}, Authorship{"x", true}},
		"reset without a reload": {Sources{OtherFiles: "x", Mark: mark}, Authorship{"x", true}},
		"emptied by the user":    {Sources{AutoConf: text(""), OtherFiles: "x", Mark: mark}, Authorship{Users: "x"}},
	} {
		assert.Equal(t, c.want, c.Authorship(), name)
	}
	assert.False(t, mark.Changing("x", "c").Has("x"), "the user's value does not become the agent's")
}
