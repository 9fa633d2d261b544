//go:build realpg

package adopt

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/pgtest"
	"pgsqlms/internal/pg/query"
)

var here pgtest.Machine

func TestMain(m *testing.M) { os.Exit(here.Run(m)) }

// instance is a node with an instance that is fresh from initdb.
type instance struct {
	setup.Planner
	setuptest.Server
	t *testing.T
}

func newInstance(t *testing.T) *instance {
	i := &instance{t: t}
	i.Server = setuptest.NewServer(t, &here, &i.Builder)
	i.DB = pg.New(i.Layout.Config)
	return i
}

// withTable returns the stopped instance of node a, with user data.
func withTable(t *testing.T) *instance {
	i := newInstance(t)
	i.CreateTable("t")
	cib, err := crm.ParseCIB("<cib/>")
	require.NoError(t, err)
	i.Node, i.CIB = "a", cib
	return i
}

// adoption returns the plan for a disabled resource, with c offline.
func (i *instance) adoption(change func(*planner)) plan.Plan {
	p := &planner{Planner: i.Planner, o: Options{DiscardData: true}}
	p.Cluster = crm.New(i.t.TempDir(), nil) // without tools, so no other node has published anything
	p.Primitive = crm.Resource{Name: "pgsqld", Clone: "db", Params: map[string]string{"repair": "rewind"},
		Meta: map[string]string{targetRole: "Stopped"}}
	p.CIB.NodeNames, p.CIB.Resources = []string{"a", "b", "c"}, []crm.Resource{p.Primitive}
	p.State = crm.State{Nodes: []crm.Node{{Name: "a", Online: true}, {Name: "b", Online: true}, {Name: "c"}}}
	if change != nil {
		change(p)
	}
	made, err := p.Result(p.chooseWay(i.t.Context()))
	require.NoError(i.t, err)
	return made
}

func TestRealAdoptRefuses(t *testing.T) {
	i := withTable(t)
	for found, change := range map[string]func(*planner){
		"is enabled": func(p *planner) { clear(p.Primitive.Meta) },
		"has not stopped": func(p *planner) {
			p.State.Instances = []crm.Instance{{Resource: "pgsqld", Node: "b", Role: crm.RolePromoted}}
		},
		"may run on c":     func(p *planner) { p.State.Nodes[2].Unclean = true },
		`--keep names "a"`: func(p *planner) { p.o.Keep = []string{"a"} },
		"bans a":           func(p *planner) { p.CIB.Locations = []crm.Location{setuptest.BanOf("rejoin", "a")} },
		"by-rule bans a": func(p *planner) {
			p.State.Bans = []crm.Ban{{ID: "by-rule", Resource: "db", Node: "a", Score: -crm.Infinity}}
		},
		"apply_delay":       func(p *planner) { p.Layout.StartOpts = "-c recovery_min_apply_delay=1h" },
		"has no PG_VERSION": func(p *planner) { p.o.DataDir = p.Root },
		"has port":          func(p *planner) { p.Layout.Port++ },
		"without user data": func(p *planner) { p.Layout = newInstance(t).Layout },
	} {
		assert.Contains(t, setuptest.RefusalsIn(i.adoption(change)), found)
	}
	require.NoError(t, os.Remove(i.DB.Path("global/pg_control"))) // as after pg_upgrade --link
	assert.Contains(t, setuptest.RefusalsIn(i.adoption(nil)), "no usable data")
}

func TestRealAdoptBansOldDataBeforeItResetsTheRecord(t *testing.T) {
	i := withTable(t)
	assert.Regexp(t,
		`(?s)admin_epoch\+\+.*rebuild-db-on-b.*rebuild-db-on-c.*--name `+
			`pgsqlms-pgsqld.*admin_epoch\+\+.*--refresh.*target-role.*--refresh -r pgsqld -N b`,
		setuptest.CommandsIn(i.adoption(nil)))
	assert.Regexp(t, `(?s)kept-db-on-b.*rebuild-db-on-c`,
		setuptest.CommandsIn(i.adoption(func(p *planner) { p.o.Keep = []string{"b"} })))
	assert.NotContains(t, setuptest.CommandsIn(i.adoption(func(p *planner) { p.Primitive.Params["repair"] = "off" })),
		"rebuild-db")
	assert.NotContains(t, setuptest.CommandsIn(i.adoption(func(p *planner) { p.o.DiscardData = false })),
		"rebuild-db", "without a record, too, a node whose WAL is not known keeps its data")
	assert.NotContains(t,
		setuptest.CommandsIn(i.adoption(func(p *planner) {
			p.CIB.Locations = []crm.Location{setuptest.BanOf("kept", "b")}
		})), "db-on-b", "it stays kept")
}

func TestRealAdoptOfAnotherSystemKeepsTheOldData(t *testing.T) {
	made := withTable(t).adoption(func(p *planner) {
		p.o.DiscardData, p.oldDataDir = false, p.Layout.DataDir
		p.CIB.Properties = map[string]string{crm.PropertyName("pgsqld"): "serial=1 timeline=1 node=b system=7"}
	})
	assert.Regexp(t, `(?s)kept-db-on-b.*kept-db-on-c`, setuptest.CommandsIn(made))
}

func TestRealAdoptContinues(t *testing.T) {
	i := withTable(t)
	enabled := func(role crm.Role, bans ...crm.Location) string {
		made := i.adoption(func(p *planner) {
			clear(p.Primitive.Meta)
			p.CIB.Locations, p.State.Instances = bans, []crm.Instance{{Resource: "pgsqld", Node: "a", Role: role}}
		})
		require.Empty(t, setuptest.RefusalsIn(made))
		assert.NotContains(t, setuptest.CommandsIn(made), "--delete")
		return setuptest.CommandsIn(made)
	}
	assert.Contains(t, enabled(crm.RoleUnpromoted, setuptest.BanOf("rebuild", "b"), setuptest.BanOf("kept", "c")),
		"attrd_updater")
	assert.Contains(t, enabled(crm.RolePromoted, setuptest.BanOf("rebuild", "b")), "--refresh")
	assert.Empty(t, enabled(crm.RolePromoted, setuptest.BanOf("kept", "b")))

	i.CIB = adopting(t, crm.Join("db", "a").XML).CIB
	assert.NotNil(t, i.adoption(func(p *planner) { clear(p.Primitive.Meta) }).Remember, "the copy of the blocks")
}

func TestRealAdoptUpdatesTheFunctionBeforeTheRebuilds(t *testing.T) {
	i, p := newInstance(t), adopting(t, crm.Join("db", "a").XML)
	p.DB, p.Primitive.Params = i.DB, map[string]string{"repair": "rewind"}
	p.CIB.NodeNames, p.State.Nodes = []string{"a", "b"},
		[]crm.Node{{Name: "a", Online: true}, {Name: "b", Online: true}}
	p.CIB.Locations = append(p.CIB.Locations, adopting(t, crm.Join("db", "b").XML).CIB.Locations...)
	require.NoError(t, p.handOver(t.Context()))
	steps := p.Steps
	index := func(text string) int {
		return slices.IndexFunc(steps, func(s plan.Step) bool { return strings.HasPrefix(s.Text, text) })
	}
	require.Positive(t, index("update the function"))
	require.Less(t, index("update the function"), index("have b replace"))
	updated := func() (role query.RoleState) {
		require.NoError(t, steps[index("update the function")].Do(t.Context(), nil))
		require.NoError(t, i.WithConn(t.Context(), func(conn *query.Conn) (err error) {
			role, err = conn.ReplicationRoleState(t.Context(), "")
			return err
		}))
		return role
	}
	i.Ctl("start")
	assert.Zero(t, updated(), "data from before init")
	i.CreateRole()
	i.SQL("postgres", strings.Replace(query.FilesFunctionSQL, "AS $$", "AS $$ /* outdated */", 1))
	assert.Equal(t, query.RoleState{Exists: true, HasFunction: true, MayRewind: true}, updated())
}

func TestRealAdoptRefusesAnUnfinishedRecovery(t *testing.T) {
	i := withTable(t)
	require.NoError(t,
		here.Configure(i.DB.Path(setup.AutoConfigName), "recovery_target_name = 'later'", "restore_command = 'false'"))
	assert.Contains(t, setuptest.CommandsIn(i.adoption(nil)), "recovery_target_name or restore_command",
		"the recovery has ended")
	require.NoError(t, i.DB.SetStandby(t.Context()))
	assert.Contains(t, setuptest.RefusalsIn(i.adoption(nil)), "is not finished")
	i.Ctl("start")
	assert.Contains(t, setuptest.RefusalsIn(i.adoption(nil)), "is not finished")
}

func TestRealAdoptRemovesTheSlotNameOfAnotherNode(t *testing.T) {
	i := withTable(t)
	for slot, removed := range map[string]bool{"pgsqlms_c": true, "pgsqlms_a": false, "by_hand": false} {
		require.NoError(t,
			os.WriteFile(i.DB.Path(setup.AutoConfigName), []byte("primary_slot_name = '"+slot+"'\n"), 0o600))
		assert.Equal(t, removed, strings.Contains(setuptest.CommandsIn(i.adoption(nil)), "sets primary_slot_name"),
			slot)
	}
}

// keptAfterRestore returns an instance with a row that the cluster has given up: its timeline 3 forks before that.
func keptAfterRestore(t *testing.T) (i *instance, fork string) {
	i = withTable(t)
	require.NoError(t, i.LookAtData(t.Context()))
	fork = i.Data.Control.Checkpoint.String()
	i.CreateTable("later")
	i.CIB.Properties = map[string]string{"pgsqlms-pgsqld": "serial=1 timeline=3 from=1@" + fork + " node=b"}
	return i, fork
}

func TestRealAdoptLeavesTheTimelinesOfARestore(t *testing.T) {
	for want, archived := range map[int][]int{4: nil, 5: {2, 3, 4}} {
		i, fork := keptAfterRestore(t)
		for _, timeline := range archived {
			require.NoError(t,
				os.WriteFile(fmt.Sprintf("%s/%08X.history", i.Root, timeline), []byte("1\t"+fork+"\trestore\n"), 0o644))
		}
		require.NoError(t, here.Configure(i.Layout.ConfigFile, "restore_command = 'cp "+i.Root+"/%f %p'"))
		require.NoError(t, i.DB.SetStandby(t.Context()))
		if archived != nil {
			require.Error(t, here.Tool("pg_ctl", "start", "-D", i.Layout.DataDir, "-l", i.Root+"/log"),
				"it cannot follow the archive")
		}
		made := i.adoption(nil)
		assert.Contains(t, fmt.Sprint(made.Checks),
			"at "+fork+" on timeline 1; all later timelines, up to 3, are given up")
		n := slices.IndexFunc(made.Steps,
			func(s plan.Step) bool { return strings.HasPrefix(s.Text, "begin a timeline after 3") })
		require.Positive(t, n)
		for range 2 { // the second run changes nothing
			require.NoError(t, made.Steps[n].Do(t.Context(), nil))
			require.NoError(t, i.LookAtData(t.Context()))
			assert.EqualValues(t, want, i.Data.Control.Timeline)
		}
		require.NoError(t, i.DB.SetStandby(t.Context()))
		i.Ctl("start")
		i.SQL("postgres", "table later")
		i.Ctl("stop")
	}
}

// The recovery has replayed a promotion, but has written no page since, so pg_control still has the backup's timeline.
func TestRealAdoptKnowsTheTimelineOfAPausedRecovery(t *testing.T) {
	from, i := withTable(t), newInstance(t)
	require.NoError(t, from.DB.SetStandby(t.Context()))
	require.NoError(t, os.RemoveAll(i.Layout.DataDir))
	require.NoError(t, exec.Command("cp", "-a", from.Layout.DataDir, i.Layout.DataDir).Run())
	from.Ctl("start")
	from.Ctl("promote")
	from.SQL("postgres", "select pg_create_restore_point('target')")
	from.Ctl("stop")
	require.NoError(t,
		here.Configure(i.Layout.ConfigFile, "unix_socket_directories = '"+i.Root+"'", "recovery_target_name = 'target'",
			"restore_command = 'cp "+from.DB.Path("pg_wal")+"/%f %p'"))
	i.Ctl("start")
	i.SQL("postgres",
		"set statement_timeout = '1min'; do $$begin while not pg_is_wal_replay_paused() loop perform pg_sleep(0.1); "+
			"end loop; end$$")
	control, err := i.DB.Control(t.Context())
	require.NoError(t, err)
	_, end, err := i.Lineage(t.Context(), control)
	require.NoError(t, err)
	assert.EqualValues(t, 2, end.Timeline)
}

// The restored files lack the archive's commands, which only `pgsqlms config` has.
func TestRealAdoptUsesTheArchiveOfTheClustersSettings(t *testing.T) {
	i, fork := keptAfterRestore(t)
	require.NoError(t, os.WriteFile(i.Root+"/00000004.history", []byte("1\t"+fork+"\trestore\n"), 0o644))
	require.NoError(t, here.Configure(i.DB.Path(setup.AutoConfigName), "archive_mode = on", "archive_command = false"))
	assert.Contains(t, fmt.Sprint(i.adoption(nil).Checks), "as Barman leaves it")
	made := i.adoption(func(p *planner) {
		p.Primitive.Params["settings"] = "archive_command=true 'restore_command=cp " + i.Root + "/%f %p'"
	})
	assert.NotContains(t, fmt.Sprint(made.Checks), "as Barman leaves it")
	n := slices.IndexFunc(made.Steps,
		func(s plan.Step) bool { return strings.HasPrefix(s.Text, "begin a timeline after 3") })
	require.Positive(t, n)
	require.NoError(t, made.Steps[n].Do(t.Context(), nil))
	require.NoError(t, i.LookAtData(t.Context()))
	assert.EqualValues(t, 5, i.Data.Control.Timeline)
}

// Another node's adopt has deleted the record. The subtransactions keep this standby from accepting connections.
func TestRealAdoptLeavesTheTimelineOfAnUnfinishedRestore(t *testing.T) {
	i, fork := keptAfterRestore(t)
	clear(i.CIB.Properties)
	i.CIB.Locations = []crm.Location{setuptest.BanOf("kept", "a")}
	require.NoError(t, os.WriteFile(i.Root+"/00000002.history", []byte("1\t"+fork+"\trestore\n"), 0o644))
	require.NoError(t,
		here.Configure(i.Layout.ConfigFile, "max_prepared_transactions = 1\nrestore_command = 'cp "+i.Root+"/%f %p'"))
	i.Ctl("start")
	i.SQL("postgres", "create unlogged table cache as select 1")
	i.SQL("postgres", `begin; do $$begin for n in 1..100 loop begin insert into t default values; exception when others then null; end; end loop; end$$;
		prepare transaction 'job'`)
	i.SQL("postgres", "checkpoint")
	i.Ctl("stop", "-m", "immediate")
	require.NoError(t, i.DB.SetStandby(t.Context()))

	made := i.adoption(nil)
	assert.Contains(t, made.Loss, "unlogged tables")
	n := slices.IndexFunc(made.Steps,
		func(s plan.Step) bool { return strings.HasPrefix(s.Text, "begin a timeline after 1") })
	require.Positive(t, n, setuptest.RefusalsIn(made))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, made.Steps[n].Do(ctx, nil))
	require.NoError(t, i.LookAtData(t.Context()))
	assert.EqualValues(t, 3, i.Data.Control.Timeline)
}

// This follows "Restore without an archive" in docs/restore.md, with an idle source.
func TestRealAdoptTakesABaseBackup(t *testing.T) {
	for _, ofStandby := range []bool{false, true} {
		from, i := withTable(t), newInstance(t)
		from.Ctl("start")
		from.SQL("postgres", "create unlogged table cache as select 1")
		from.Ctl("stop")
		if ofStandby {
			require.NoError(t, from.DB.SetStandby(t.Context()))
		}
		from.Ctl("start")
		require.NoError(t, os.RemoveAll(i.Layout.DataDir))
		require.NoError(t,
			here.Tool("pg_basebackup", "-h", from.Root, "-D", i.Layout.DataDir, "-c", "fast", "--no-sync"))
		if here.Major >= 13 {
			require.NoError(t, here.Tool("pg_verifybackup", i.Layout.DataDir))
		}
		require.NoError(t, here.Configure(i.Layout.ConfigFile, "unix_socket_directories = '"+i.Root+"'"))
		require.NoError(t, i.DB.SetStandby(t.Context()))
		i.Node, i.CIB = from.Node, from.CIB
		i.CIB.Properties = map[string]string{"pgsqlms-pgsqld": "serial=1 timeline=3 from=1@1/0 node=b"}
		assert.NotEmpty(t, setuptest.RefusalsIn(i.adoption(nil)), "it is not consistent yet")
		i.Ctl("start")
		made := i.adoption(nil)
		require.Empty(t, setuptest.RefusalsIn(made))
		assert.Empty(t, made.Loss, "a backup has no rows of unlogged tables")
		p := &planner{Planner: i.Planner}
		p.keepUnloggedRows(t.Context(), "b")
		assert.Equal(t, []string{"b"}, p.lastCopies, "but the last primary may have some")
		i.Ctl("stop")
		n := slices.IndexFunc(made.Steps,
			func(s plan.Step) bool { return strings.HasPrefix(s.Text, "begin a timeline after 3") })
		require.Positive(t, n)
		require.NoError(t, made.Steps[n].Do(t.Context(), nil))
		i.Ctl("start")
		i.SQL("postgres", "insert into t default values")
	}
}

// restoredBefore returns an instance whose WAL has max_connections raised to 150 before the restore point "target".
func restoredBefore(t *testing.T) *instance {
	i := withTable(t)
	backup := i.Layout.DataDir + ".backup"
	require.NoError(t, exec.Command("cp", "-a", i.Layout.DataDir, backup).Run())
	require.NoError(t, here.Configure(i.DB.Path(setup.AutoConfigName), "max_connections = 150", "wal_level = replica"))
	i.Ctl("start")
	i.SQL("postgres", "select pg_create_restore_point('target')")
	i.SQL("postgres", "insert into t default values") // its commit flushes the restore point
	require.NoError(t, i.DB.Shutdown(t.Context(), pg.Immediate))
	script := `cp -a "$1"/pg_wal/0* "$2"/pg_wal/ && rm -r "$1" && mv "$2" "$1" && touch "$1"/recovery.signal`
	require.NoError(t, exec.Command("sh", "-c", script, "sh", i.Layout.DataDir, backup).Run())
	require.NoError(t,
		here.Configure(i.DB.Path(setup.AutoConfigName), "recovery_target_name = 'target'", "restore_command = 'false'"))
	return i
}

func TestRealAdoptTellsARaisedLimitFromTheTarget(t *testing.T) {
	i := restoredBefore(t)
	if here.Major < query.SizesMajor {
		t.Skip("this version exits instead of pausing")
	}
	pauses := func() {
		i.Ctl("start")
		require.Eventually(t,
			func() bool { report, err := i.DB.Report(t.Context()); return err == nil && report.ReplayPaused },
			time.Minute, 10*time.Millisecond)
	}
	pauses()
	assert.Contains(t, setuptest.RefusalsIn(i.adoption(nil)), "max_connections=150")
	p := &planner{Planner: i.Planner}
	_, fatal := p.resumeRecovery(t.Context())
	require.ErrorContains(t, fatal, "max_connections=150")
	i.Ctl("stop")
	_, fatal = p.resumeRecovery(t.Context())
	require.ErrorContains(t, fatal, "has exited")

	require.NoError(t, here.Configure(i.DB.Path(setup.AutoConfigName), "max_connections = 150"))
	pauses()
	require.Empty(t, setuptest.RefusalsIn(i.adoption(nil)))
	require.Eventually(t, func() bool { missing, _ := p.resumeRecovery(t.Context()); return missing == nil },
		time.Minute, 10*time.Millisecond)
}

func TestRealAdoptNamesTheLogicalSlotsThatAnUpgradeLoses(t *testing.T) {
	old := newInstance(t)
	require.NoError(t, here.Configure(old.DB.Path(setup.AutoConfigName), "wal_level = logical"))
	old.Ctl("start")
	old.SQL("postgres",
		"select pg_create_logical_replication_slot('feed', 'pgoutput'), pg_create_physical_replication_slot('standby')")
	old.Ctl("stop")
	p := &planner{Planner: newInstance(t).Planner, oldDataDir: old.Layout.DataDir}
	require.NoError(t, p.warnOfLostSlots(t.Context()))
	require.Len(t, p.Checks, 1)
	assert.Contains(t, p.Checks[0].Found, `are lost: ["feed"]`)
}

// The promotion's checkpoint pauses after each dirty page, so it has not ended at the crash.
func TestRealAdoptTakesANewPrimaryThatHasCrashed(t *testing.T) {
	i := withTable(t)
	require.NoError(t, here.Configure(i.Layout.ConfigFile,
		"full_page_writes = off", "shared_buffers = 64MB", "checkpoint_timeout = 1d"))
	i.Ctl("start")
	i.SQL("postgres", "create table dropped as select 1; checkpoint")
	i.SQL("postgres", "delete from dropped; create table kept as select generate_series(1, 300000)")
	i.Ctl("stop", "-m", "immediate")
	require.NoError(t, i.DB.SetStandby(t.Context()))
	i.Ctl("start")
	i.Ctl("promote")
	i.SQL("postgres", "drop table dropped")
	i.Ctl("stop", "-m", "immediate")
	require.NoError(t, i.LookAtData(t.Context()))
	require.NotZero(t, i.Data.Control.MinRecovery)

	i.CIB.Properties = map[string]string{"pgsqlms-pgsqld": "serial=1 timeline=3 from=1@0/1000000 node=b"}
	steps := i.adoption(nil).Steps
	n := slices.IndexFunc(steps, func(s plan.Step) bool { return strings.HasPrefix(s.Text, "begin a timeline") })
	require.Positive(t, n)
	require.NoError(t, steps[n].Do(t.Context(), nil))
	i.Ctl("start")
	i.SQL("postgres", "table kept")
	i.Ctl("stop")
}
