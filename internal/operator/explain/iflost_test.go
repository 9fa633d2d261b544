package explain

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/console"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/forecast"
	"pgsqlms/internal/operator/cli"
	"pgsqlms/internal/operator/operatortest"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/probe"
	"pgsqlms/internal/survey"
)

func withVotes(t *testing.T, situation string, change func(*survey.Survey)) *diagnosis.Diagnosis {
	f := operatortest.Situation(t, situation)
	f.Corosync = probe.Answered(crm.Quorum{Expected: 3, Total: 3, Needed: 2})
	f.Local.Report.SynchronousStandbyNames = f.Others["n1"].Report.SynchronousStandbyNames
	change(&f)
	return diagnosis.Of(f)
}

func unchanged(*survey.Survey) {}

var lossStyle = console.Style{Columns: console.LeastColumns}

func TestTheTableOfLosses(t *testing.T) {
	v, err := lossViewOf(withVotes(t, "healthy", unchanged), nil)
	require.NoError(t, err)
	operatortest.Golden(t, "explain-if-lost.txt", v.table(lossStyle))
	assert.Equal(t, cli.ExitWell, v.exitCode())
}

// The simulator checks the elections. These are the cases that its models lack.
func TestTheLossOfNamedNodes(t *testing.T) {
	property := func(name, value string) func(*survey.Survey) {
		return func(f *survey.Survey) { f.CIB.Properties[name] = value }
	}
	votes := func(q crm.Quorum) func(*survey.Survey) {
		return func(f *survey.Survey) { f.Corosync = probe.Answered(q) }
	}
	for name, c := range map[string]struct {
		change  func(*survey.Survey)
		lost    []string
		outcome forecast.Outcome
		code    cli.ExitCode
		says    string
	}{
		"the primary": {unchanged, []string{"n1", "n1"}, forecast.Failover, cli.ExitWell,
			"If n1 were lost now, n2 would be promoted, or n3 if it has more WAL by then"},
		"two nodes": {unchanged, []string{"n2", "n1"}, forecast.NoQuorum, cli.ExitWrong, "only on the lost nodes"},
		"all nodes": {unchanged, []string{"n1", "n2", "n3"}, forecast.NoQuorum, cli.ExitWrong, "no node remains"},
		"a second node": {func(f *survey.Survey) {
			votes(crm.Quorum{Expected: 3, Total: 2, Needed: 2})(f)
			f.State.Nodes[2].Online = false
		}, []string{"n2"}, forecast.NoQuorum, cli.ExitWrong, "n3 is offline already"},
		"two nodes, without regard to the quorum": {property(crm.NoQuorumProperty, "ignore"), []string{"n1", "n2"},
			forecast.ElectionWaits, cli.ExitWrong, "would wait for n1 or n2"},
		"fencing is off": {property("stonith-enabled", "false"), []string{"n1"}, forecast.Failover, cli.ExitWrong,
			"two primaries"},
		"no device for the node": {func(f *survey.Survey) {
			f.CIB.FenceDevices = []crm.FenceDevice{{Params: map[string]string{"pcmk_host_list": "n2 n3"}}}
		}, []string{"n1"}, forecast.NoFailover, cli.ExitWrong, "nothing can fence n1"},
		"a BMC": {func(f *survey.Survey) {
			f.CIB.FenceDevices = []crm.FenceDevice{{Name: "bmc", Agent: "fence_ipmilan"}}
		}, []string{"n1"}, forecast.Failover, cli.ExitWell, "loses its power too"},
		"maintenance mode": {property("maintenance-mode", "true"), []string{"n1"}, forecast.NoFailover, cli.ExitWrong,
			"maintenance mode is on"},
		"a banned standby": {func(f *survey.Survey) { operatortest.BanRole(f, "n2") }, []string{"n1"},
			forecast.Failover, cli.ExitWell, "n3 would be promoted\n"},
		"a tie breaker": {votes(crm.Quorum{Flags: []string{crm.FlagTieBreaker}, Expected: 4, Total: 3, Needed: 3}),
			[]string{"n3"}, forecast.NoQuorum, cli.ExitUnknown, "auto_tie_breaker"},
		"two_node with a watchdog": {func(f *survey.Survey) {
			votes(crm.Quorum{Flags: []string{crm.FlagTwoNode}, Expected: 2, Total: 2, Needed: 1})(f)
			f.CIB.Properties["have-watchdog"] = "true"
		}, []string{"n1"}, forecast.NoQuorum, cli.ExitWrong, "sbd resets the last of two nodes"},
		"synchronous_commit is local": {func(f *survey.Survey) {
			f.Configurations = map[string]probe.Result[settings.Snapshot]{"n1": probe.Answered(settings.Snapshot{
				Settings: map[string]settings.Setting{"synchronous_commit": {Value: "local"}},
			})}
		}, []string{"n1"}, forecast.Failover, cli.ExitWrong, "synchronous_commit"},
		"the settings are not read": {func(f *survey.Survey) {
			f.Configurations = map[string]probe.Result[settings.Snapshot]{
				"n1": probe.Failed[settings.Snapshot](operatortest.ErrSlow),
			}
		}, []string{"n1"}, forecast.Failover, cli.ExitUnknown, "is taken to be on"},
		"a node with two votes": {votes(crm.Quorum{Expected: 4, Total: 4, Needed: 3}), []string{"n1"},
			forecast.Failover, cli.ExitUnknown, "more votes than there are nodes"},
		"Corosync does not answer": {func(f *survey.Survey) { f.Corosync = probe.Failed[crm.Quorum](operatortest.ErrSlow) },
			[]string{"n1"}, forecast.Failover, cli.ExitUnknown, "Corosync has not told"},
		"attrd does not answer": {func(f *survey.Survey) {
			stored, _ := f.Stored.Get()
			f.Stored = probe.Of(stored, error(operatortest.ErrSlow))
		}, []string{"n1"}, forecast.Failover, cli.ExitUnknown, "taken to know"},
	} {
		t.Run(name, func(t *testing.T) {
			v, err := lossViewOf(withVotes(t, "healthy", c.change), c.lost)
			require.NoError(t, err)
			assert.Equal(t, c.outcome, v.Forecasts[0].Outcome)
			assert.Equal(t, c.code, v.exitCode())
			assert.Contains(t, v.text(console.Style{Columns: 500}), c.says)
		})
	}
}

func TestThereIsNoForecast(t *testing.T) {
	_, err := lossViewOf(withVotes(t, "healthy", unchanged), []string{"n4"})
	assert.True(t, cli.IsUsage(err), err)
	_, err = lossViewOf(withVotes(t, "primary-down", unchanged), nil)
	assert.ErrorContains(t, err, "needs a primary")
	_, err = lossViewOf(withVotes(t, "no-pacemaker", unchanged), nil)
	assert.ErrorContains(t, err, "without Pacemaker")
}

func TestLostNodesMayBeSeparatedByCommas(t *testing.T) {
	var lost ifLostFlag
	for _, text := range []string{withoutNodes, "n1,n2", "n3, n4,"} {
		require.NoError(t, lost.Set(text))
	}
	assert.Equal(t, []string{"n1", "n2", "n3", "n4"}, lost.nodes)
	assert.Error(t, lost.Set(""), "an unset variable")
}
