package commands

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/seniority"
	"pgsqlms/internal/crm"
)

func forTwo() cli.Remedies {
	return cli.Remedies{Resource: "two", Commands: pathsOf("", commands()), Needed: func() bool { return true }}
}

// @ stands for the flag.
func TestOnlyAdviceGetsTheResource(t *testing.T) {
	for _, want := range []string{
		"  to do: pgsqlms rejoin@, on n3\n    pgsqlms join@\n",
		"to do: pgsqlms config hba add@ 'host all all ::1/128 reject'; or see pgsqlms failover@",
		"to do: save the node's rows; then pgsqlms restart@ --pending, as the primary's log says",
		"more: pgsqlms explain@ --verbose",
		"pgsqlms status: n3 has not joined; to do: pgsqlms join@, or run this on another node",
		"to do: pgsqlms leave --resource other",
		"to do: pgsqlms status --help",
		"to do: install pgsqlms there; pgsqlms statuses",
		`to do: psql -c "select 'x'; pgsqlms status "; pgsqlms config set@ 'a=b; pgsqlms status '`,
		"n1 to n2, forced by pgsqlms failover",
		"   # written by: pgsqlms init",
	} {
		assert.Equal(t, strings.ReplaceAll(want, "@", " --resource two"),
			forTwo().InText(strings.ReplaceAll(want, "@", "")))
	}
	const document = `{"cause": "pgsqlms adopt", "all": [{"to_do": "pgsqlms rejoin@ \"<ü>\""}],
		"next": ["pgsqlms join@"], "value": "to do: pgsqlms status"}`
	assert.Equal(t, strings.ReplaceAll(document, "@", " --resource two"),
		string(forTwo().InJSON([]byte(strings.ReplaceAll(document, "@", "")))))
}

// withSecondInstance returns a cluster in which the resource two is being started, and has failed, as has its address.
func withSecondInstance(t *testing.T) *commandtest.FakeCluster {
	t.Helper()
	w := commandtest.NewFakeCluster(t)
	cib := commandtest.IsolatedCIB(t, "healthy.cib.xml", commandtest.NoInstance)
	two := commandtest.Primitive("two", `<nvpair id="u" name="system_user" value="`+commandtest.NoInstance+`"/>`)
	w.Write("now.cib", strings.NewReplacer(
		"</resources>", two+`<primitive id="two-ip"/></resources>`,
		"<constraints>", `<constraints><rsc_colocation id="c" rsc="two-ip" with-rsc="two" score="INFINITY"/>`,
	).Replace(cib))
	w.Write("now.mon", strings.Replace(commandtest.Capture(t, "healthy.mon.xml"), "</resources>",
		`<resource id="two" role="Starting"><node name="n2"/></resource></resources><failures>
		<failure op_key="two_start_0" node="n1" task="start"/><failure op_key="two-ip_start_0" node="n1" task="start"/>
		</failures>`, 1))
	return w
}

func TestAnotherInstanceChangesOnlyTheRemedies(t *testing.T) {
	one, two := commandtest.NewFakeCluster(t), withSecondInstance(t)
	for _, line := range []string{"status", "switchover --dry-run", "restart --dry-run", "switchover n9 --dry-run"} {
		for _, form := range []string{"text", "json"} {
			args := append(strings.Fields(line), "--resource", "pgsqld", "--output", form)
			alone, beside := runCommand(t, one.Call.Environ, args...), runCommand(t, two.Call.Environ, args...)
			assert.Equal(t, alone.code, beside.code, args)
			assert.NotContains(t, alone.out, "--resource", args)
			assert.NotRegexp(t, `two(_|-ip| on )`, beside.out, args)
			assert.Equal(t, strings.Count(alone.out, "pgsqlms status"),
				strings.Count(beside.out, "pgsqlms status --resource pgsqld"), args)
		}
	}
	got := runCommand(t, two.Call.Environ, "switchover", "n9", "--dry-run", "--resource", "pgsqld")
	require.Contains(t, got.out, "pgsqlms status --resource pgsqld")
	require.Contains(t, runCommand(t, two.Call.Environ, "status", "--resource", "two").out, "two-ip_start_0")
}

// Monitoring calls status without --resource, and must not change its subject when a resource is added.
func TestStatusShowsTheEldestResource(t *testing.T) {
	one, two := commandtest.NewFakeCluster(t).Call.Environ, withSecondInstance(t).Call.Environ
	for form, says := range map[string]string{
		"text": "this is pgsqld; for two, add --resource", "json": `"resource": "pgsqld"`, "nagios": " - pgsqld: ",
		"prometheus": `{resource="pgsqld"}`,
	} {
		alone, beside := runCommand(t, one, "status", "--output", form), runCommand(t, two, "status", "--output", form)
		assert.Equal(t, alone.code, beside.code, form)
		assert.Contains(t, beside.out, says)
		assert.NotContains(t, alone.out, "--resource")
	}

	two = withSecondInstance(t).Call.Environ
	seniority.Of(two).Eldest(crm.CIB{Resources: []crm.Resource{{Name: "two"}}})
	got := runCommand(t, two, "status", "--output", "nagios")
	assert.Regexp(t, " - two: .*to do: pgsqlms status --resource two", got.out)
}
