package diagnosis_test

import (
	"fmt"
	"maps"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/sys/maybe"
)

func init() {
	maps.Copy(examples, map[diagnosis.Code]func(*cluster){
		diagnosis.WrongParameter: func(f *cluster) { f.Resource.Params["sync"] = "stirct" },
		"unknown-parameter":      func(f *cluster) { f.Resource.Params["max_lag"] = "1" },
		"bindir-unknown":         func(f *cluster) { f.BinariesErr = errSilent },
		"start-refused": func(f *cluster) {
			f.Start = maybe.Answered(pg.StartTrial{Settings: "syntax error"})
		},
		"start-untried":        func(f *cluster) { f.Start = maybe.Failed[pg.StartTrial](errSilent) },
		"node-name":            func(f *cluster) { f.renamed("köln") },
		"wrong-meta-attribute": func(f *cluster) { f.Resource.Meta["notify"] = "ture" },
	})
}

// refusals are the errors of status for which a switchover or restart is refused.
func refusals(f *cluster) []diagnosis.Case {
	return diagnosis.Of(f.Survey).Select(func(one diagnosis.Case) bool {
		return one.Level == diagnosis.LevelError && one.Shown&diagnosis.InStatus != 0 && one.StopsSwitchover("", "")
	})
}

func TestAWrongValueIsAnErrorAndRefusesARestart(t *testing.T) {
	for name, value := range map[string]string{
		"maxlag": "16XB", "sync": "stirct", "repair": "always", "slots": "all", "sync_guard": "perhaps",
		"after_crash": "wait", "pgport": "abc",
		"repair_attempts": "0", "repair_keep": "all", "bindir": "bin", "start_opts": "-c 'a=b",
	} {
		f := healthy(t)
		f.Resource.Params[name] = value
		found := refusals(f)
		require.Len(t, found, 1, name)
		assert.Contains(t, found[0].Found, "parameter "+name+" ")
		assert.Contains(t, found[0].ToDo, "crm_resource -r pgsqld --set-parameter "+name+" --parameter-value VALUE")
		assert.NotZero(t, found[0].Shown&diagnosis.InCheck)
	}
	f := healthy(t)
	maps.Copy(f.Resource.Params, map[string]string{
		"maxlag": "16MB", "sync": "Strict", "repair": "false", "trace_ra": "1",
	})
	assert.Empty(t, diagnosis.Of(f.Survey).Select(func(one diagnosis.Case) bool {
		return one.Check == diagnosis.ParametersCheck
	}))
}

func TestABinDirWithoutProgramsRefusesARestart(t *testing.T) {
	f := healthy(t)
	f.BinariesErr = fmt.Errorf("%w: /usr/lib/postgresql/51/bin is not a directory postgres can reach",
		datadir.ErrBinary)
	found := refusals(f)
	require.Len(t, found, 1)
	assert.Contains(t, found[0].Found,
		"parameter bindir is not usable as PostgreSQL's programs: /usr/lib/postgresql/51/bin")
	assert.Equal(t, f.Node, found[0].Node)
	assert.False(t, diagnosis.Of(f.Survey).Has("bindir-unknown"))
}

func TestAWrongValueOfAnotherNodeIsReported(t *testing.T) {
	f := healthy(t)
	f.write(`<instance_attributes id="pgsqld-params"`,
		`<instance_attributes id="n3" score="9"><rule id="r" score="0"><expression id="e" attribute="#uname" `+
			`operation="eq" value="n3"/></rule>`+
			`<nvpair id="p" name="maxlag" value="much"/></instance_attributes>`)
	f.Resource = f.CIB.On("n2", f.CIB.Resources[0])
	found := refusals(f)
	require.Len(t, found, 1)
	assert.Equal(t, "n3", found[0].Node)
}
