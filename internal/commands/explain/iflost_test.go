package explain

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/forecast"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/readiness"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

func withVotes(t *testing.T, situation string, change func(*survey.Survey)) *diagnosis.Diagnosis {
	f := commandtest.Situation(t, situation)
	f.Corosync = maybe.Answered(crm.Quorum{Expected: 3, Total: 3, Needed: 2})
	f.Local.Report.SynchronousStandbyNames = f.Others["n1"].Report.SynchronousStandbyNames
	change(&f)
	return diagnosis.Of(f)
}

func unchanged(*survey.Survey) {}

var lossStyle = console.Style{Columns: console.LeastColumns}

func TestTheTableOfLosses(t *testing.T) {
	v, err := lossViewOf(withVotes(t, "healthy", unchanged), nil)
	require.NoError(t, err)
	commandtest.Golden(t, "explain-if-lost.txt", v.table(lossStyle))
	assert.Equal(t, cli.ExitWell, v.exitCode())
}

// The simulator checks the elections. These are the cases that its models lack.
func TestTheLossOfNamedNodes(t *testing.T) {
	property := func(name, value string) func(*survey.Survey) {
		return func(f *survey.Survey) { f.CIB.Properties[name] = value }
	}
	votes := func(q crm.Quorum) func(*survey.Survey) {
		return func(f *survey.Survey) { f.Corosync = maybe.Answered(q) }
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
		"no notifications": {func(f *survey.Survey) { f.Resource.Meta["notify"] = "false" }, []string{"n1"},
			forecast.NoFailover, cli.ExitWrong, "notify=false"},
		"a banned standby": {func(f *survey.Survey) { commandtest.BanRole(f, "n2") }, []string{"n1"},
			forecast.Failover, cli.ExitWell, "n3 would be promoted\n"},
		"a tie breaker": {votes(crm.Quorum{Flags: []string{crm.FlagTieBreaker}, Expected: 4, Total: 3, Needed: 3}),
			[]string{"n3"}, forecast.NoQuorum, cli.ExitUnknown, "auto_tie_breaker"},
		"two_node with a watchdog": {func(f *survey.Survey) {
			votes(crm.Quorum{Flags: []string{crm.FlagTwoNode}, Expected: 2, Total: 2, Needed: 1})(f)
			f.CIB.Properties["have-watchdog"] = "true"
		}, []string{"n1"}, forecast.NoQuorum, cli.ExitWrong, "sbd resets the last of two nodes"},
		"sbd's file is not read": {func(f *survey.Survey) {
			f.CIB.Properties["have-watchdog"], f.SBD = "true", maybe.Failed[crm.SBD](commandtest.ErrSlow)
		}, []string{"n2", "n3"}, forecast.NoQuorum, cli.ExitUnknown, "sbd is taken to have no disk"},
		"synchronous_commit is local": {func(f *survey.Survey) {
			f.Configurations = map[string]maybe.Result[settings.Snapshot]{"n1": maybe.Answered(settings.Snapshot{
				Settings: map[string]settings.Setting{"synchronous_commit": {Value: "local"}},
			})}
		}, []string{"n1"}, forecast.Failover, cli.ExitWrong, "synchronous_commit"},
		"the settings are not read": {func(f *survey.Survey) {
			f.Configurations = map[string]maybe.Result[settings.Snapshot]{
				"n1": maybe.Failed[settings.Snapshot](commandtest.ErrSlow),
			}
		}, []string{"n1"}, forecast.Failover, cli.ExitUnknown, "is taken to be on"},
		"a node with two votes": {votes(crm.Quorum{Expected: 4, Total: 4, Needed: 3}), []string{"n1"},
			forecast.Failover, cli.ExitUnknown, "more votes than there are nodes"},
		"Corosync does not answer": {func(f *survey.Survey) { f.Corosync = maybe.Failed[crm.Quorum](commandtest.ErrSlow) },
			[]string{"n1"}, forecast.Failover, cli.ExitUnknown, "Corosync has not told"},
		"attrd does not answer": {func(f *survey.Survey) {
			stored, _ := f.Stored.Get()
			f.Stored = maybe.Of(stored, error(commandtest.ErrSlow))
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

// selfTested changes what a node's agent has found out about it.
func selfTested(node string, test readiness.SelfTest) func(*survey.Survey) {
	return func(f *survey.Survey) {
		all := map[string]nodereport.SelfTest{}
		for _, name := range f.NodeNames() {
			one := readiness.SelfTest{}
			if name == node {
				one = test
			}
			one.Libraries = []string{"plpgsql"}
			all[name] = nodereport.SelfTest{SelfTest: one}
		}
		f.Local.Report.Started = f.Taken.Add(-time.Hour)
		f.Readiness.Published = maybe.Answered(all)
	}
}

func TestWhatStatusKnowsGoesIntoTheVerdict(t *testing.T) {
	refused := func(from, at string, cause remote.LoginCause) func(*survey.Survey) {
		refusal := remote.LoginRefusal{Cause: cause, Message: "refused"}
		return selfTested(from, readiness.SelfTest{Refusals: map[string]remote.LoginRefusal{at: refusal}})
	}
	hasFree := func(node string, free uint64) func(*survey.Survey) {
		volume := datadir.Space{Path: "/srv", Free: free, Total: 100 << 30}
		return selfTested(node, readiness.SelfTest{LowSpace: []datadir.Space{volume}})
	}
	password := refused("n3", "n1", remote.LoginPassword)
	locale := selfTested("n3",
		readiness.SelfTest{Locales: readiness.Locales{Missing: map[string][]string{"de_DE": {"shop"}}}})
	paused := func(f *survey.Survey) {
		commandtest.ChangeReport(f, "n3", func(r *query.Report) { r.ReplayPaused = true })
	}
	virtualIP := func(change func(*crm.Instance)) func(*survey.Survey) {
		return func(f *survey.Survey) { commandtest.EachInstance(f, f.CIB.MandatoryFollowers(f.Resource)[0], change) }
	}
	failedIP := virtualIP(func(i *crm.Instance) { i.Failed = true })
	stoppedIP := virtualIP(func(i *crm.Instance) { i.Role, i.Node = crm.RoleStopped, "" })
	disabledIP := virtualIP(func(i *crm.Instance) { i.Role, i.Node, i.Disabled = crm.RoleStopped, "", true })
	unmanagedIP := virtualIP(func(i *crm.Instance) { i.Managed = false })
	untested := func(f *survey.Survey) { f.Readiness.Published = maybe.Answered(map[string]nodereport.SelfTest{}) }
	preferring := func(change func(*survey.Survey)) func(*survey.Survey) {
		return func(f *survey.Survey) {
			change(f)
			f.Resource.Params[metadata.Sync] = metadata.SyncPrefer
			for _, node := range f.NodeNames() { // no list is the user's own
				commandtest.ChangeReport(f, node, func(r *query.Report) { r.SynchronousStandbyNames = "" })
			}
		}
	}
	for name, c := range map[string]struct {
		change  func(*survey.Survey)
		lost    string
		commits forecast.Commits
		code    cli.ExitCode
		says    string
	}{
		"a new password":                  {password, "n1", forecast.CommitsWait, cli.ExitWrong, "commits could hang"},
		"a new password, and no failover": {password, "n2", forecast.Synchronous, cli.ExitWell, "stay the primary\n"},
		"a new password, asynchronously": {func(f *survey.Survey) {
			password(f)
			f.Local.Report.SynchronousStandbyNames = ""
			f.Others["n3"] = f.Local
		}, "n1", forecast.Asynchronous, cli.ExitWrong, "a standby could be unable to follow"},
		"a new password, and Corosync does not answer": {func(f *survey.Survey) {
			password(f)
			f.Corosync = maybe.Failed[crm.Quorum](commandtest.ErrSlow)
		}, "n1", forecast.CommitsWait, cli.ExitWrong, "to do: store the role's password"},
		"the second candidate's pg_hba.conf": {refused("n2", "n3", remote.LoginRule), "n1", forecast.CommitsWait,
			cli.ExitWrong, "correct pg_hba.conf on n3"},
		"a rule against the lost node": {refused("n1", "n2", remote.LoginRule), "n1", forecast.Synchronous,
			cli.ExitWell, "Notes\n  n2: n1 would be unable"},
		"a blocked port": {refused("n3", "n2", remote.LoginUnanswered), "n1", forecast.CommitsWait, cli.ExitWrong,
			"has not answered the last login of n3"},
		"a paused replay":              {paused, "n1", forecast.CommitsWait, cli.ExitWrong, "replay is paused"},
		"a paused replay, with prefer": {preferring(paused), "n1", forecast.OneCopy, cli.ExitWrong, "unable to follow"},
		"a new password, with prefer":  {preferring(password), "n1", forecast.CommitsWait, cli.ExitWrong, "could hang"},
		"a delayed standby": {func(f *survey.Survey) {
			commandtest.ChangeReport(f, "n3", func(r *query.Report) { r.ApplyDelay = time.Hour })
		}, "n1", forecast.CommitsWait, cli.ExitWrong, "n2 would be promoted\n"},
		"a locale": {locale, "n1", forecast.Hindered, cli.ExitWrong, "clients could fail"},
		"a locale on a node that is never promoted": {func(f *survey.Survey) {
			locale(f)
			commandtest.BanRole(f, "n3")
		}, "n1", forecast.Synchronous, cli.ExitWell, "n2 would be promoted\n"},
		"the primary's full volume": {hasFree("n1", 0), "n2", forecast.Hindered, cli.ExitWrong, "a volume is full"},
		"a nearly full volume": {hasFree("n2", 1<<30), "n1", forecast.Synchronous, cli.ExitWell,
			"Notes\n  n2: a volume is nearly full"},
		"a ban of the virtual IP": {func(f *survey.Survey) {
			f.CIB.Locations = append(f.CIB.Locations, crm.Location{
				ID: "ban", Resource: f.CIB.MandatoryFollowers(f.Resource)[0], Node: "n3", Score: -crm.Infinity,
			})
		}, "n1", forecast.Hindered, cli.ExitWrong, "n3: constraint ban"},
		"rules that a candidate has refused": {func(f *survey.Survey) {
			const rule = "host shop shop all md5"
			f.Resource.Params[metadata.Settings] = settings.List{settings.Access: rule}.String()
			commandtest.ChangeReport(f, "n3", func(r *query.Report) {
				r.SettingsRefused = settings.List{settings.Access: "'" + rule + "': read-only"}.String()
			})
		}, "n1", forecast.Hindered, cli.ExitWrong, "pg_hba.conf are not applied"},
		"a disabled IP":                {disabledIP, "n1", forecast.Hindered, cli.ExitWrong, "-d target-role"},
		"a disabled IP, no failover":   {disabledIP, "n2", forecast.Hindered, cli.ExitWrong, "-d target-role"},
		"a failed IP":                  {failedIP, "n1", forecast.Hindered, cli.ExitWrong, "has failed"},
		"a failed IP, no failover":     {failedIP, "n2", forecast.Hindered, cli.ExitWrong, "has failed"},
		"a stopped IP":                 {stoppedIP, "n1", forecast.Hindered, cli.ExitWrong, "runs nowhere"},
		"a stopped IP, no failover":    {stoppedIP, "n2", forecast.Hindered, cli.ExitWrong, "runs nowhere"},
		"an unmanaged IP":              {unmanagedIP, "n1", forecast.Hindered, cli.ExitWrong, "-d is-managed"},
		"an unmanaged IP, no failover": {unmanagedIP, "n2", forecast.Synchronous, cli.ExitWell, "stay the primary\n"},
		"no self-test":                 {untested, "n1", forecast.Synchronous, cli.ExitUnknown, "n3: its agent"},
		"no self-test, no failover":    {untested, "n2", forecast.Synchronous, cli.ExitWell, "stay the primary\n"},
		"no self-test of a candidate's standby": {func(f *survey.Survey) {
			untested(f)
			commandtest.BanRole(f, "n3")
		}, "n1", forecast.Synchronous, cli.ExitUnknown, "n3: its agent has not"},
		"the agents' reports are not read": {func(f *survey.Survey) {
			f.Readiness.Published = maybe.Failed[map[string]nodereport.SelfTest](commandtest.ErrSlow)
		}, "n1", forecast.Synchronous, cli.ExitUnknown, "libraries and logins of the other nodes"},
	} {
		t.Run(name, func(t *testing.T) {
			d := withVotes(t, "healthy", func(f *survey.Survey) {
				f.Others["n3"] = f.Local // with its list of standbys
				c.change(f)
			})
			v, err := lossViewOf(d, []string{c.lost})
			require.NoError(t, err)
			assert.Equal(t, c.commits, v.Forecasts[0].Commits)
			assert.Equal(t, c.code, v.exitCode())
			assert.Contains(t, v.text(console.Style{Columns: 500}), c.says)
			v, err = lossViewOf(d, nil)
			require.NoError(t, err)
			for _, one := range forecast.IfLost(d, c.lost).Obstacles {
				assert.Contains(t, v.table(console.Style{Columns: 500}), one.Found)
			}
		})
	}
}

// The rules are those of compute_status in sbd-pacemaker.c, and of inquisitor_child in sbd-inquisitor.c.
func TestOnlySBDWithoutADiskResetsANodeWithoutQuorum(t *testing.T) {
	const reset, stays = "their watchdogs reset them", "n1 would stay the primary"
	for _, c := range []struct{ disk, policy, says string }{
		{"", "stop", reset}, {"", "freeze", reset}, {"", "ignore", reset},
		{"device", "stop", "lose the quorum (no-quorum-policy=stop)"}, {"device", "freeze", stays},
		{"device", "ignore", stays}, {"file", "freeze", stays},
	} {
		d := withVotes(t, "healthy", func(f *survey.Survey) {
			f.CIB.Properties["have-watchdog"], f.CIB.Properties[crm.NoQuorumProperty] = "true", c.policy
			switch c.disk {
			case "file":
				f.SBD = maybe.Answered(crm.SBD{Devices: []string{"/dev/sdb"}})
			case "device":
				f.CIB.FenceDevices = []crm.FenceDevice{{Name: "sbd", Agent: "fence_sbd"}}
			}
		})
		assert.Contains(t, forecast.IfLost(d, "n2", "n3").Headline(), c.says, c)
	}
}

// The rules are those of are_we_quorate in Corosync's votequorum.c.
func TestTheTieBreakerDecidesBetweenHalves(t *testing.T) {
	for name, c := range map[string]struct {
		expected, total int
		lost            []string
		quorum          bool
	}{
		"the other half":            {4, 4, []string{"n2", "n3"}, true},
		"its own half":              {4, 4, []string{"n1", "n3"}, false},
		"less than half":            {4, 3, []string{"n2", "n3"}, false},
		"two of five, from four":    {5, 4, []string{"n2", "n3"}, true},
		"the lost have a majority":  {3, 3, []string{"n2", "n3"}, false},
		"a majority remains anyway": {4, 4, []string{"n1"}, true},
	} {
		f := forecast.IfLost(withVotes(t, "healthy", func(f *survey.Survey) {
			f.Corosync = maybe.Answered(crm.Quorum{
				Flags: []string{crm.FlagTieBreaker}, TieBreaker: "n1",
				Expected: c.expected, Total: c.total, Needed: c.expected/2 + 1,
			})
		}), c.lost...)
		assert.Equal(t, c.quorum, f.Quorum, name)
		assert.Equal(t, c.quorum, f.Primary != "", name)
	}
}

func TestTheForecastNamesLostSlots(t *testing.T) {
	d := withVotes(t, "healthy", func(f *survey.Survey) {
		primary := f.Others["n1"]
		primary.Report.Slots = []query.Slot{{Name: "cdc", Logical: true}}
		f.Others["n1"] = primary
	})
	notes := forecast.IfLost(d, "n1").Notes
	require.Len(t, notes, 1)
	assert.Contains(t, notes[0], "a failover loses logical slot cdc")
	assert.Contains(t, notes[0], diagnosis.UpgradeForSlots)
	assert.Empty(t, forecast.IfLost(d, "n2").Notes)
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
