package check

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
)

func TestWarningsCountOnlyIfStrict(t *testing.T) {
	unanswered := diagnosis.Findings{{}}
	for name, c := range map[string]struct {
		view          View
		plain, strict cli.ExitCode
	}{
		"nothing":                   {View{}, cli.ExitWell, cli.ExitWell},
		"only another node can say": {View{Unknown: 1}, cli.ExitWell, cli.ExitWell},
		"a warning":                 {View{Warnings: 1}, cli.ExitWell, cli.ExitWrong},
		"an error":                  {View{Errors: 1}, cli.ExitWrong, cli.ExitWrong},
		"no answer":                 {View{unanswered: unanswered}, cli.ExitUnknown, cli.ExitUnknown},
		"a warning, and no answer":  {View{Warnings: 1, unanswered: unanswered}, cli.ExitUnknown, cli.ExitWrong},
	} {
		require.Equal(t, c.plain, c.view.exitCode(false), name)
		require.Equal(t, c.strict, c.view.exitCode(true), name)
	}
}

func TestAllResourcesAreChecked(t *testing.T) {
	w := commandtest.NewFakeCluster(t)
	w.Write("now.cib", strings.Replace(commandtest.IsolatedCIB(t, "healthy.cib.xml", commandtest.NoInstance),
		"</resources>", commandtest.Primitive("two",
			`<nvpair id="u" name="system_user" value="`+commandtest.NoInstance+`"/>`)+"</resources>", 1))
	w.Call.Remedies.Commands = []string{"status", "check", "init", "join"}
	code, err := checkAll(t.Context(), w.Call, flags{})
	require.NoError(t, err)
	require.Equal(t, cli.ExitWrong, code)
	require.Contains(t, w.Out.String(), "pgsqld, checked on n1")
	require.Contains(t, w.Out.String(), "two, checked on n1")
	require.Regexp(t, "join --resource (two|pgsqld)$", w.Call.Remedies.InText("to do: pgsqlms join"))

	w.Call.Resource = "two"
	_, err = checkAll(t.Context(), w.Call, flags{})
	require.True(t, cli.IsUsage(err))
}
