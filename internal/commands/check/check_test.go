package check

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/readiness"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// goodSettings returns the settings of a node that follows the manual setup.
func goodSettings() map[string]string {
	return map[string]string{
		"wal_level": "replica", "hot_standby": "on", "fsync": "on", "full_page_writes": "on", "max_wal_senders": "10",
		"wal_log_hints": "on", "wal_keep_size": "1024", "max_slot_wal_keep_size": "-1", "restore_command": "",
		"recovery_target": "", "recovery_target_timeline": "latest", "recovery_target_action": "pause",
		"recovery_target_inclusive": "on", "synchronous_standby_names": "ANY 1 (n1, n2, n3)",
	}
}

// wellSetUp returns the facts of a check on n2 of a healthy cluster.
func wellSetUp(t *testing.T) Facts {
	f := Facts{
		Detection: maybe.Answered(crm.Detection{Token: time.Second, Consensus: 1200 * time.Millisecond}),
		Survey:    commandtest.Situation(t, "healthy"), Version: "v1", AppName: "n2",
		Checkups: map[string]survey.Checkup{}, Replication: map[string]survey.ReplicationTest{},
		Fencers: map[string]maybe.Result[[]string]{
			"n1": maybe.Answered([]string{"fencing"}), "n3": maybe.Answered([]string{"fencing"}),
		},
		Versions: maybe.Answered(map[string]string{"n1": "v1", "n3": "v1"}), Hosts: "10.77.0.100", SelfTried: true,
		SelfErr: &pgconn.PgError{Code: "28000"}, Filter: maybe.Answered(false),
		Remembered: maybe.Answered([]string{}),
		Space:      []datadir.Space{{Path: "/data", Free: 60 << 30, Total: 100 << 30}},
		Units: maybe.Answered(map[string]string{
			"postgresql.service": "disabled", "postgresql@15-main.service": "enabled-runtime",
		}),
	}
	f.Resource.Meta["resource-stickiness"] = "2000"
	f.Others = maps.Clone(f.Others)
	f.Local.Report.Version = "15.6 (Debian)"
	for node, other := range f.Others {
		other.Report.Version = "15.6 (Debian)"
		f.Others[node] = other
		f.Replication[node] = survey.ReplicationTest{System: "7001"}
	}
	for _, node := range []string{"n1", "n2", "n3"} {
		f.Checkups[node] = survey.Checkup{Settings: goodSettings(), Doubt: time.Millisecond}
		commandtest.ChangeReport(&f.Survey, node, func(r *query.Report) {
			r.SynchronousStandbyNames = goodSettings()["synchronous_standby_names"]
		})
	}
	return f
}

// badlySetUp returns facts with many faults, for the golden file; TestCheckFindsEach has them one by one.
func badlySetUp(t *testing.T) Facts {
	f := wellSetUp(t)
	f.CIB = commandtest.Captured(t, "ban", "n2").CIB
	f.CIB.Properties["stonith-enabled"] = "false"
	f.Resource.Meta = map[string]string{"promotable": "true", "promoted-max": "2", "clone-node-max": "3"}
	f.Resource.Ops = []crm.Op{
		{Name: "start", Timeout: "20s"}, {Name: "promote", Timeout: "30s"}, {Name: "demote", Timeout: "2min"},
		{Name: "notify", Timeout: "60"}, {Name: "monitor", Interval: "60s", Timeout: "10s", Role: crm.RolePromoted},
		{Name: "monitor", Interval: "60s", Timeout: "5s", Role: crm.RoleUnpromoted},
	}
	for n, o := range f.Resource.Ops {
		f.Resource.Ops[n].Own = map[string]string{"interval": o.Interval, "timeout": o.Timeout, "role": string(o.Role)}
	}
	f.CIB.Orders = []crm.Order{{ID: "o", First: "pgsqld-clone", FirstAction: "promote", Then: "pgsql-vip",
		ThenAction: "start", Symmetrical: true, Mandatory: true}}
	f.AppName = "standby"
	f.Replication["n1"] = survey.ReplicationTest{Err: commandtest.ErrPgHba}
	f.Replication["n3"] = survey.ReplicationTest{System: "8"}
	s := goodSettings()
	maps.Copy(s, map[string]string{
		"recovery_target_timeline": "current", "recovery_target_time": "2026-01-01", "fsync": "off",
		"wal_log_hints": "off", "max_wal_senders": "2", "wal_keep_size": "0", "synchronous_standby_names": "*",
	})
	f.Checkups["n1"] = survey.Checkup{
		Settings: s, Ahead: 5 * time.Second, Slots: []query.Slot{{Name: "old", Retained: 9 << 30}},
	}
	f.Checkups["n3"] = survey.Checkup{Err: commandtest.ErrPgHba}
	f.Space = []datadir.Space{
		{Path: "/data", Free: 1 << 30, Total: 100 << 30}, {Path: "/data/pg_wal", Free: 10 << 30, Total: 100 << 30},
	}
	f.Units = maybe.Answered(map[string]string{
		"postgresql.service": "enabled", "postgresql@15-main.service": "enabled-runtime",
	})
	return f
}

// barelyKnown returns the facts of a node without Pacemaker, PostgreSQL and systemd.
func barelyKnown(t *testing.T) Facts {
	return Facts{
		Survey: commandtest.Situation(t, "nothing"), Version: "v1", ConninfoErr: commandtest.ErrConnRefused,
		SpaceErr: errors.New("/data: permission denied"), Units: maybe.Failed[map[string]string](ErrNoSystemd),
	}
}

func TestCheckOfEachSituation(t *testing.T) {
	for name, f := range map[string]Facts{"well": wellSetUp(t), "badly": badlySetUp(t), "nothing": barelyKnown(t)} {
		v := ViewOf(f)
		v.verbose = true
		text := v.text(console.Style{Columns: console.LeastColumns})
		commandtest.Golden(t, "check/"+name+".txt", text)
		require.Equal(t, name == "well", v.Errors == 0, name)
		for line := range strings.Lines(text) {
			if !strings.Contains(line, "to do: ") { // which is never broken, to be copied
				require.LessOrEqual(t, utf8.RuneCountInString(line), console.LeastColumns+1, line)
			}
		}
		for _, one := range v.Findings {
			require.NotContains(t, one.ToDo, "...", "%v", one)
			require.True(t, one.Level != diagnosis.LevelError || one.ToDo != "", "%v says what to do", one)
			require.True(t, one.Level == diagnosis.LevelOK || one.Level == diagnosis.LevelUnknown || one.Expected != "",
				"%v says what was expected", one)
		}
	}
	require.Zero(t, ViewOf(wellSetUp(t)).Warnings)
	var out bytes.Buffer
	require.NoError(t, cli.WriteJSON(&cli.Call{Stdout: &out}, ViewOf(wellSetUp(t))))
	var back View
	require.NoError(t, json.Unmarshal(out.Bytes(), &back))
	require.Equal(t, ViewOf(wellSetUp(t)).Findings, back.Findings)
}

func TestCheckWarnsOfAPostgreSQLThatIsTooNew(t *testing.T) {
	for major, warnings := range map[int]int{datadir.NewestMajor: 0, datadir.NewestMajor + 1: 3} {
		f := wellSetUp(t)
		f.Local.Report.Version = fmt.Sprintf("%dbeta1 (Debian)", major)
		for node, other := range f.Others {
			other.Report.Version = f.Local.Report.Version
			f.Others[node] = other
		}
		found := slices.DeleteFunc(ViewOf(f).Findings, func(one diagnosis.Finding) bool {
			return one.Check != "versions" || one.Level != diagnosis.LevelWarning
		})
		require.Len(t, found, warnings)
	}
}

// Each wrong value alone is found, and nothing else.
func TestCheckFindsEach(t *testing.T) {
	for name, c := range map[string]struct {
		check  string
		level  diagnosis.Level
		breaks func(*Facts)
	}{
		"filter": {"restore_command", diagnosis.LevelError, func(f *Facts) {
			f.Filter = maybe.Of(true, restored.ErrFilterFails)
		}},
		"slow DNS": {"name service", diagnosis.LevelWarning, func(f *Facts) {
			f.Remembered = maybe.Answered([]string{"n1"})
		}},
		"wrong address": {"name service", diagnosis.LevelWarning, func(f *Facts) { f.Misnamed = []string{"n1"} }},
		"sync wildcard": {"synchronous", diagnosis.LevelWarning, everywhere("synchronous_standby_names", "ANY 1 (*)")},
		"sync stranger": {"synchronous", diagnosis.LevelWarning,
			everywhere("synchronous_standby_names", "ANY 1 (n1, n2, n3, backup)")},
		"sync all": {"synchronous", diagnosis.LevelWarning,
			everywhere("synchronous_standby_names", "ANY 2 (n1, n2, n3)")},
		"sync more": {"synchronous", diagnosis.LevelError,
			everywhere("synchronous_standby_names", "ANY 3 (n1, n2, n3)")},
		"wal_level": {"settings", diagnosis.LevelError, func(f *Facts) {
			f.Checkups["n3"].Settings["wal_level"] = "minimal"
		}},
		"clock": {"clock", diagnosis.LevelError, func(f *Facts) {
			f.Checkups["n3"] = survey.Checkup{Settings: goodSettings(), Ahead: -2 * time.Minute}
		}},
		"minor": {"versions", diagnosis.LevelWarning, version("15.7")},
		"major": {"versions", diagnosis.LevelError, version("16.1")},
		"lag": {"kept WAL", diagnosis.LevelError, func(f *Facts) {
			f.Checkups["n1"].Settings["wal_keep_size"] = "16"
			f.Others["n1"].Report.Standbys[1].Flush = new(wal.LSN(0x100000))
			f.Others["n1"].Report.Standbys[1].Replay = new(wal.LSN(0x100000))
		}},
		"slot that is nowhere": {"kept WAL", diagnosis.LevelError, func(f *Facts) {
			f.Checkups["n2"].Settings["primary_slot_name"] = "n2"
			withSlot(f, "n1", query.Slot{Name: "n2", Active: true, Status: "reserved"})
		}},
		"slot that is lost": {"kept WAL", diagnosis.LevelError, func(f *Facts) {
			withSlot(f, "n1", query.Slot{Name: "n2", Status: "lost"})
		}},
		"slot far behind": {"kept WAL", diagnosis.LevelWarning, func(f *Facts) {
			withSlot(f, "n1", query.Slot{Name: "n2", Active: true, Status: "extended", Retained: 600 << 20})
		}},
		"slot beyond what is kept": {"kept WAL", diagnosis.LevelError, func(f *Facts) {
			withSlot(f, "n1", query.Slot{Name: "n2", Active: true, Status: "unreserved", Retained: 1100 << 20})
		}},
		"lag beside another's slot": {"kept WAL", diagnosis.LevelError, func(f *Facts) {
			everywhere("wal_keep_size", "16")(f)
			f.Others["n1"].Report.Standbys[1].Flush = new(wal.LSN(0x100000))
			f.Others["n1"].Report.Standbys[1].Replay = new(wal.LSN(0x100000))
			f.Checkups["n2"].Settings["primary_slot_name"] = "n2"
			withSlot(f, "n1", query.Slot{Name: "n2", Active: true})
			withSlot(f, "n3", query.Slot{Name: "n2"})
		}},
		"monitor disabled": {"operations", diagnosis.LevelError, op(2, func(o *crm.Op) { o.Enabled = "false" })},
		"monitor ignored":  {"operations", diagnosis.LevelError, op(2, func(o *crm.Op) { o.OnFail = "ignore" })},
		"stop blocks":      {"operations", diagnosis.LevelError, op(1, func(o *crm.Op) { o.OnFail = "block" })},
		"no quorum": {"quorum", diagnosis.LevelWarning, func(f *Facts) {
			f.CIB.Properties["no-quorum-policy"] = "ignore"
		}},
		"fewer connections": {"settings", diagnosis.LevelError, func(f *Facts) {
			everywhere("max_connections", "200")(f)
			f.Checkups["n3"].Settings["max_connections"] = "100"
		}},
		"fewer connections on the primary": {"nodes", diagnosis.LevelError, func(f *Facts) {
			everywhere("max_connections", "200")(f)
			f.Checkups["n1"].Settings["max_connections"] = "100"
		}},
		"one slot for two": {"nodes", diagnosis.LevelError, func(f *Facts) {
			for _, node := range []string{"n1", "n2", "n3"} {
				withSlot(f, node, query.Slot{Name: "n1", Active: true})
			}
			f.Checkups["n1"].Settings["primary_slot_name"], f.Checkups["n3"].Settings["primary_slot_name"] = "n1", "n1"
		}},
		"a stranger beside a standby": {"nodes", diagnosis.LevelError, func(f *Facts) {
			f.Others["n1"].Report.Standbys[0].Address, f.Others["n1"].Report.Standbys[1].Address = "10.77.0.12",
				"10.77.0.13"
			other := f.Others["n1"]
			stranger := other.Report.Standbys[1]
			stranger.Address = "10.77.0.200"
			other.Report.Standbys = append(slices.Clone(other.Report.Standbys), stranger)
			f.Others["n1"] = other
		}},
		"archives on some": {"nodes", diagnosis.LevelWarning, func(f *Facts) {
			everywhere("archive_mode", "off")(f)
			f.Checkups["n1"].Settings["archive_mode"], f.Checkups["n1"].Settings["archive_command"] = "on",
				"cp %p /archive/%f"
		}},
		"another port": {"nodes", diagnosis.LevelError, func(f *Facts) {
			everywhere("port", "5432")(f)
			f.Checkups["n3"].Settings["port"] = "5433"
		}},
		"another library": {"nodes", diagnosis.LevelWarning, func(f *Facts) {
			everywhere("shared_preload_libraries", "pg_stat_statements, auto_explain")(f)
			f.Checkups["n2"].Settings["shared_preload_libraries"] = "auto_explain,pg_stat_statements"
			f.Checkups["n3"].Settings["shared_preload_libraries"] = "auto_explain"
		}},
		"another order": {"nodes", diagnosis.LevelError, func(f *Facts) {
			f.Readiness.Locales = map[string]maybe.Result[readiness.Locales]{}
			for node, version := range map[string]string{"n1": "2.36", "n3": "2.28"} {
				f.Readiness.Locales[node] = maybe.Answered(readiness.Locales{
					Versions: map[readiness.Provider]string{readiness.Libc: version},
				})
			}
		}},
		"address without a role": {"constraints", diagnosis.LevelWarning, func(f *Facts) {
			f.CIB.Colocations = append(f.CIB.Colocations, crm.Colocation{
				ID: "ro", Resource: "ro-ip", With: "pgsqld-clone", Score: crm.Infinity,
			})
		}},
		"sync of one node": {"synchronous", diagnosis.LevelError, everywhere("synchronous_standby_names", "n2")},
		"sync of two nodes": {"synchronous", diagnosis.LevelError,
			everywhere("synchronous_standby_names", "FIRST 2 (n2, n3)")},
		"sync of two, one": {"synchronous", diagnosis.LevelWarning,
			everywhere("synchronous_standby_names", "FIRST 1 (n2, n3)")},
		"sync and no commit": {"settings", diagnosis.LevelWarning, func(f *Facts) {
			f.Checkups["n3"].Settings["synchronous_commit"] = "local"
		}},
		"no guard": {"synchronous", diagnosis.LevelError, param("sync_guard", "no")},
		"no guard, no sync": {"synchronous", diagnosis.LevelWarning, func(f *Facts) {
			everywhere("synchronous_standby_names", "")(f)
			param("sync_guard", "false")(f)
		}},
		"archive": {"settings", diagnosis.LevelWarning, func(f *Facts) {
			c := f.Checkups["n1"]
			c.Archiving = "000000020000000000000017"
			f.Checkups["n1"] = c
		}},
		"archive with a gap": {"archiving", diagnosis.LevelWarning, func(f *Facts) {
			f.CIB.Properties["pgsqlms.archive-gap-2-pgsqld"] = "000000010000000000000017 00000002000000000000001A"
		}},
		"blind": {"settings", diagnosis.LevelWarning, func(f *Facts) {
			other := f.Others["n3"]
			other.Report.UnprivilegedRole, other.Report.Receiver = "replicator", nil
			f.Others["n3"] = other
		}},
		"nobody fences one": {"fence devices", diagnosis.LevelError, func(f *Facts) {
			f.Fencers["n3"] = maybe.Answered([]string{})
		}},
		"not from here": {"fence devices", diagnosis.LevelWarning, func(f *Facts) {
			f.Fencers["n3"] = maybe.Answered([]string{})
			f.CIB.FenceDevices = []crm.FenceDevice{{Name: "fence-n3", Params: map[string]string{
				"pcmk_host_list": "n3",
			}}}
		}},
		"any address": {"primary_conninfo", diagnosis.LevelWarning, func(f *Facts) {
			f.Hosts = "10.77.0.100,10.78.0.100"
		}},
		"any host": {"primary_conninfo", diagnosis.LevelError, func(f *Facts) {
			f.Hosts, f.Sessions = "n1,n3", "any"
		}},
		"move of what follows": {"constraints", diagnosis.LevelWarning, func(f *Facts) {
			f.CIB.Locations = []crm.Location{{ID: "cli-prefer-pgsql-vip", Resource: "pgsql-vip", Node: "n1",
				Score: crm.Infinity}}
		}},
		"one host, by its address": {"primary_conninfo", diagnosis.LevelError, func(f *Facts) {
			f.Hosts, f.Resolved = "192.0.2.1", survey.Resolved{"n1": commandtest.ResolvesTo("192.0.2.1")}
		}},
		"one host": {"primary_conninfo", diagnosis.LevelError, func(f *Facts) { f.Hosts = "n1" }},
		"leads here": {"primary_conninfo", diagnosis.LevelError, func(f *Facts) {
			f.ByAddress = commandtest.NoAnswer(fmt.Errorf("%w: the name leads to this node itself",
				survey.ErrOtherCluster))
		}},
		"no stickiness": {"stickiness", diagnosis.LevelWarning, func(f *Facts) {
			delete(f.Resource.Meta, "resource-stickiness")
		}},
		"little stickiness": {"stickiness", diagnosis.LevelWarning, func(f *Facts) {
			f.Resource.Meta["resource-stickiness"] = "1000"
		}},
		"lets itself in": {"replication", diagnosis.LevelWarning, func(f *Facts) { f.SelfErr = nil }},
		"does not listen": {"replication", diagnosis.LevelError, func(f *Facts) {
			f.Replication["n3"] = survey.ReplicationTest{Err: commandtest.ErrConnRefused}
		}},
		"older program": {"versions", diagnosis.LevelWarning, func(f *Facts) {
			commandtest.AnswerOf(t, f.Versions)["n3"] = "v0"
		}},
		"unused slot": {"kept WAL", diagnosis.LevelWarning, func(f *Facts) {
			withSlot(f, "n1", query.Slot{Name: "old", Retained: 1 << 20})
		}},
		"inodes": {"free space", diagnosis.LevelError, func(f *Facts) {
			f.Space[0].Files, f.Space[0].FreeFiles = 1000000, 12
		}},
		"old data": {"free space", diagnosis.LevelWarning, func(f *Facts) {
			f.OldData = maybe.Answered([]newdata.Kept{{Path: "/data.before-rejoin-20261121T175230Z"}})
		}},
		"a repair beside a mount point": {"repair", diagnosis.LevelWarning,
			repairOf(false, newdata.Layout{DataDir: "/data", Writable: true, Mounted: []string{"/data"}})},
		"a repair with a linked pg_wal": {"repair", diagnosis.LevelWarning,
			repairOf(false, newdata.Layout{Writable: true, WALLink: "/wal"})},
		"a repair in place, with logs on a volume": {"repair", diagnosis.LevelWarning,
			repairOf(true, newdata.Layout{DataDir: "/data", Mounted: []string{"/data/log"}})},
		"a repair with root's lost+found": {"repair", diagnosis.LevelWarning,
			repairOf(true, newdata.Layout{Unreadable: "/wal/lost+found"})},
		"no room to repair in place": {"repair", diagnosis.LevelWarning,
			repairOf(true, newdata.Layout{DataDir: "/data/main", Free: 16 << 20})},
		"no right to repair": {"repair", diagnosis.LevelWarning, func(f *Facts) {
			f.Repair = RepairNeeds{Allowed: metadata.RepairRewind}
		}},
		"no room to repair": {"repair", diagnosis.LevelWarning, func(f *Facts) {
			f.Repair = RepairNeeds{
				Allowed: metadata.RepairCopy, Source: remote.RewindSource{Allowed: true},
				Size: maybe.Answered[uint64](1 << 50),
			}
		}},
		"monitor not enabled": {"operations", diagnosis.LevelError, op(2, func(o *crm.Op) { o.Enabled = "off" })},
		"unique":              {"globally-unique", diagnosis.LevelError, meta("globally-unique", "yes")},
		"few clones":          {"clone-max", diagnosis.LevelWarning, meta("clone-max", "2")},
		"no threshold":        {"migration-threshold", diagnosis.LevelWarning, meta("migration-threshold", "0")},
		"address that may stay": {"constraints", diagnosis.LevelWarning, func(f *Facts) {
			f.CIB.Colocations = append(f.CIB.Colocations, crm.Colocation{
				ID: "ro", Resource: "pgsql-vip", With: "pgsqld-clone", WithRole: crm.RolePromoted, Score: 100,
			})
		}},
		"no SQL": {"settings", diagnosis.LevelWarning, func(f *Facts) {
			f.Checkups["n3"] = survey.Checkup{Err: commandtest.ErrPgHba}
		}},
		"service": {"service", diagnosis.LevelError, func(f *Facts) {
			commandtest.AnswerOf(t, f.Units)["postgresql@15-main.service"] = "enabled"
		}},
		"all instances": {"service", diagnosis.LevelError, func(f *Facts) {
			commandtest.AnswerOf(t, f.Units)["postgresql.service"] = "enabled"
		}},
		"notify": {"notify", diagnosis.LevelError, func(f *Facts) { delete(f.Resource.Meta, "notify") }},
		"move": {"constraints", diagnosis.LevelWarning, func(f *Facts) {
			f.CIB.Locations = []crm.Location{{ID: "cli-prefer-pgsqld-clone", Resource: "pgsqld-clone", Node: "n1",
				Score: crm.Infinity}}
		}},
	} {
		f := wellSetUp(t)
		c.breaks(&f)
		var bad diagnosis.Findings
		for _, one := range ViewOf(f).Findings {
			if one.Level == diagnosis.LevelError || one.Level == diagnosis.LevelWarning {
				bad = append(bad, one)
			}
		}
		if name == "notify" || name == "unique" {
			// the next start would stop all instances, so status has a problem, too
			require.Equal(t, "status", bad[0].Check, name)
			bad = bad[1:]
		}
		require.Len(t, bad, 1, "%s: %v", name, bad)
		require.Equal(t, c.check, bad[0].Check, name)
		require.Equal(t, c.level, bad[0].Level, name)
	}
}

// A manual setup may stream through its address, and has no init to run; see wellSetUp.
func TestAClusterOfInitIsToldToStreamByName(t *testing.T) {
	var joined string
	for _, node := range []string{"n1", "n2", "n3"} {
		joined += crm.Join("pgsqld-clone", node).XML
	}
	f := wellSetUp(t)
	f.CIB = commandtest.CIBWith(t, "healthy", "<constraints>", "<constraints>"+joined)
	advice := func() (all string) {
		for _, one := range ViewOf(f).Findings {
			if one.Check == "primary_conninfo" {
				all += one.ToDo
			}
		}
		return all
	}
	require.Contains(t, advice(), "#a-list-of-hosts")
	f.Hosts, f.Sessions = "n3,n1", "read-write"
	require.Empty(t, advice())
}

func TestThePrimarysNodeAsksItselfWhatARepairNeeds(t *testing.T) {
	s := commandtest.HealthyCluster(t)
	asks := func(hosts string) string { return toPrimary(&s, conninfo.New(libpq.Values{"host": hosts})).Host() }
	require.Equal(t, "n1,n3", asks("n1,n3"))
	s.Local = s.Others["n1"]
	require.Equal(t, []string{"n2", "n2", "10.77.0.100"}, []string{asks("n1,n3"), asks("n1"), asks("10.77.0.100")})
}

// Checks that apply to two nodes, and not to three.
func TestCheckOfTwoNodes(t *testing.T) {
	flags := func(all ...string) Facts {
		return Facts{Quorum: maybe.Answered(crm.Quorum{Flags: all, Expected: 2})}
	}
	delayed, idle, unasked := flags("2Node", "Quorate", "WaitForAll"), flags("2Node", "Quorate", "WaitForAll"), Facts{
		Quorum: maybe.Failed[crm.Quorum](commandtest.ErrSlow),
	}
	delayed.CIB.FenceDevices = []crm.FenceDevice{{Name: "fence-n1", Params: map[string]string{"delay": "10s"}}}
	idle.CIB.Properties = map[string]string{"priority-fencing-delay": "15s"}
	many := delayed
	many.Quorum = maybe.Answered(crm.Quorum{Flags: commandtest.AnswerOf(t, delayed.Quorum).Flags, Expected: 3})
	many.CIB.Properties = map[string]string{"stonith-enabled": "false"}
	for name, c := range map[string]struct {
		facts Facts
		check string
		level diagnosis.Level
		found string
	}{
		"alone":      {flags("Quorate"), "quorum", diagnosis.LevelWarning, "two nodes, and flags Quorate"},
		"both shoot": {flags("2Node", "Quorate", "WaitForAll"), "fencing delay", diagnosis.LevelWarning, "none"},
		"no effect": {idle, "fencing delay", diagnosis.LevelWarning,
			"priority-fencing-delay=15s, and no resource has a priority"},
		"delayed": {delayed, "fencing delay", diagnosis.LevelOK, "delay=10s of fence-n1"},
		"votes":   {many, "quorum", diagnosis.LevelError, "two_node, and 3 expected votes"},
		"unknown": {unasked, "quorum", diagnosis.LevelUnknown, "go on without the other"},
		"qdevice": {facts: flags("Quorate", "Qdevice")},
		"tie":     {facts: flags("Quorate", "AutoTieBreaker")},
	} {
		c.facts.Resource = crm.Resource{Name: "pgsqld", Clone: "pgsqld-clone"}
		c.facts.State.Nodes = []crm.Node{{Name: "n1"}, {Name: "n2"}, {Name: "far", Remote: true}}
		all := twoNodeFindings(c.facts)
		if c.check == "" {
			require.Empty(t, all, name)
			continue
		}
		require.Len(t, all, 1, name)
		require.Equal(t, c.check, all[0].Check, name)
		require.Equal(t, c.level, all[0].Level, name)
		require.Contains(t, all[0].Found, c.found, name)
	}
	ignored := flags("Quorate")
	ignored.CIB.Properties = map[string]string{"no-quorum-policy": "ignore", "stonith-enabled": "false"}
	ignored.State.Nodes = []crm.Node{{Name: "n1"}, {Name: "n2"}}
	all := twoNodeFindings(ignored)
	require.Len(t, all, 1, "it is said once")
	require.Equal(t, "two_node: 1: docs/two-nodes.md; then pcs property set no-quorum-policy=stop",
		all[0].ToDo, "the other way round both would stop")
	three := flags("Quorate")
	three.State.Nodes = []crm.Node{{Name: "n1"}, {Name: "n2"}, {Name: "n3"}}
	require.Empty(t, twoNodeFindings(three))
}

// twoNodeFindings returns the findings on the fencing delay, and those on the quorum that are not OK.
func twoNodeFindings(f Facts) diagnosis.Findings {
	f.State.Quorum, f.State.DC = true, "n1"
	return slices.DeleteFunc(ViewOf(f).Findings, func(one diagnosis.Finding) bool {
		return one.Check != "fencing delay" && (one.Check != "quorum" || one.Level == diagnosis.LevelOK)
	})
}

func everywhere(name, value string) func(*Facts) {
	return func(f *Facts) {
		for _, c := range f.Checkups {
			c.Settings[name] = value
		}
	}
}

// op changes the first operation of a kind: 0 for start, 1 for stop, 2 for monitor.
func op(kind int, change func(*crm.Op)) func(*Facts) {
	return func(f *Facts) {
		f.Resource.Ops = slices.Clone(f.Resource.Ops)
		name := []string{"start", "stop", "monitor"}[kind]
		change(&f.Resource.Ops[slices.IndexFunc(f.Resource.Ops, func(o crm.Op) bool { return o.Name == name })])
	}
}

func meta(name, value string) func(*Facts) {
	return func(f *Facts) {
		f.Resource.Meta = maps.Clone(f.Resource.Meta)
		f.Resource.Meta[name] = value
	}
}

func param(name, value string) func(*Facts) {
	return func(f *Facts) {
		f.Resource.Params = maps.Clone(f.Resource.Params)
		f.Resource.Params[name] = value
	}
}

// What is unknown is not an error, nor is a node that is not meant to run.
func TestCheckKnowsWhatItCannotKnow(t *testing.T) {
	for name, breaks := range map[string]func(*Facts){
		"primary_conninfo": func(f *Facts) { f.ConninfoErr, f.AppName = commandtest.ErrSlow, "" },
		"in standby mode": func(f *Facts) {
			f.State.Instances = slices.DeleteFunc(slices.Clone(f.State.Instances), func(i crm.Instance) bool {
				return i.Node == "n3" && i.Resource == "pgsqld"
			})
			f.Replication["n3"] = survey.ReplicationTest{Err: commandtest.ErrConnRefused}
			f.State.Nodes = slices.Clone(f.State.Nodes)
			f.State.Nodes[slices.IndexFunc(f.State.Nodes,
				func(n crm.Node) bool { return n.Name == "n3" })].Standby = true
			f.Others["n3"], f.Checkups["n3"] = commandtest.NoAnswer(commandtest.ErrConnRefused), survey.Checkup{
				Err: commandtest.ErrConnRefused,
			}
			f.Others["n1"].Report.Standbys[1].ApplicationName = "n3"
		},
		"no version": func(f *Facts) { delete(commandtest.AnswerOf(t, f.Versions), "n3") },
		"no fencer":  func(f *Facts) { f.Fencers["n3"] = maybe.Failed[[]string](commandtest.ErrSlow) },
	} {
		f := wellSetUp(t)
		breaks(&f)
		v := ViewOf(f)
		require.Zero(t, v.Errors+v.Warnings, "%s: %v", name, v.Findings)
		require.Greater(t, v.Unknown, ViewOf(wellSetUp(t)).Unknown, name)
	}
}

// A quorum-only node is neither reported as missing nor proposed as a synchronous standby.
func TestCheckLeavesOutWhoRunsNothing(t *testing.T) {
	f := wellSetUp(t)
	f.CIB.NodeNames = append(slices.Clone(f.CIB.NodeNames), "n4")
	f.State.Nodes = append(slices.Clone(f.State.Nodes), crm.Node{Name: "n4", Online: true})
	f.Fencers["n4"] = maybe.Answered([]string{"fencing"})
	require.NotZero(t, ViewOf(f).Errors, "n4 is missed")
	f.CIB.Locations = []crm.Location{{ID: "no-pgsql", Resource: "pgsqld-clone", Node: "n4", Score: -crm.Infinity}}
	everywhere("synchronous_standby_names", "*")(&f)
	v := ViewOf(f)
	require.Zero(t, v.Errors, "%v", v.Findings)
	for _, one := range v.Findings {
		require.NotContains(t, one.ToDo, "n4", "%v", one)
		require.True(t, one.Node != "n4" ||
			slices.Contains([]string{"nodes", "fence devices", "constraints"}, one.Check), "%v", one)
	}
	f.CIB.Locations, f.CIB.Properties["symmetric-cluster"] = []crm.Location{}, "false"
	for _, node := range []string{"n1", "n2", "n3"} {
		f.CIB.Locations = append(f.CIB.Locations, crm.Location{
			ID: "on-" + node, Resource: "pgsqld", Node: node, Score: 10,
		})
	}
	require.Zero(t, ViewOf(f).Errors, "%v", ViewOf(f).Findings)
}

// check does not advise dropping the slot of an absent standby.
func TestCheckKeepsSlotsThatAreWanted(t *testing.T) {
	todo := func(change func(*Facts)) string {
		f := wellSetUp(t)
		change(&f)
		n := slices.IndexFunc(ViewOf(f).Findings, func(one diagnosis.Finding) bool {
			return one.Level == diagnosis.LevelWarning && strings.Contains(one.Found, "is unused")
		})
		return ViewOf(f).Findings[n].ToDo
	}
	slot := query.Slot{Name: "n3", Retained: 1 << 20}
	of := func(f *Facts) {
		f.Checkups["n3"].Settings["primary_slot_name"] = "n3"
		withSlot(f, "n2", query.Slot{Name: "n3"})
	}
	require.Contains(t, todo(func(f *Facts) { of(f); withSlot(f, "n1", slot) }), "find out why n3 does not")
	require.Contains(t, todo(func(f *Facts) {
		f.Checkups["n3"] = survey.Checkup{Err: commandtest.ErrSlow}
		withSlot(f, "n1", slot)
	}), "bring these back; only if the slot is not needed")
	require.NotContains(t, todo(func(f *Facts) { withSlot(f, "n1", slot) }), "bring these back")
	require.NotContains(t, todo(func(f *Facts) {
		f.Resource.Params["permanent_slots"] = "n3"
		withSlot(f, "n1", slot)
	}), "drop")
	there := todo(func(f *Facts) {
		f.Checkups["n3"].Settings["primary_slot_name"] = "n3"
		withSlot(f, "n1", query.Slot{Name: "n3", Active: true})
		withSlot(f, "n2", slot)
	})
	require.Contains(t, there, "pg_drop_replication_slot('n3'); select pg_create_physical_replication_slot('n3')")
	require.Contains(t, there, "on n2")
}

// A logical slot belongs to its consumer, and is not replaced by a physical one. One that PostgreSQL synchronizes to a
// standby is left alone there.
func TestCheckOfLogicalSlots(t *testing.T) {
	said := func(node string, slot query.Slot) (all []string) {
		f := wellSetUp(t)
		f.Checkups["n3"].Settings["primary_slot_name"] = "n3"
		for _, other := range []string{"n1", "n2"} {
			if other != node {
				withSlot(&f, other, query.Slot{Name: "n3", Active: true})
			}
		}
		if slot.Name != "n3" {
			withSlot(&f, node, query.Slot{Name: "n3", Active: true})
		}
		withSlot(&f, node, slot)
		for _, one := range ViewOf(f).Findings {
			if one.Check == "kept WAL" && one.Level != diagnosis.LevelOK {
				require.NotContains(t, one.ToDo, "pg_create_physical_replication_slot", one)
				all = append(all, one.Found+" / "+one.ToDo)
			}
		}
		return all
	}
	for _, node := range []string{"n1", "n2"} {
		lost := said(node, query.Slot{Name: "cdc", Logical: true, Status: query.SlotLost})
		require.Len(t, lost, 1)
		require.Contains(t, lost[0], "logical slot cdc is lost: its consumer has to start over / psql")
		require.Contains(t, lost[0], "pg_drop_replication_slot('cdc')\"")

		unused := said(node, query.Slot{Name: "cdc", Logical: true, Retained: 1 << 20})
		require.Len(t, unused, 1)
		require.Contains(t, unused[0], "only if the slot is not needed any more")

		same := said(node, query.Slot{Name: "n3", Logical: true, Retained: 1 << 20})
		require.Len(t, same, 2, same)
		require.Contains(t, same[0], "only if the slot is not needed any more")
		require.Equal(t, "a logical slot n3, by which n3 would stream from here / another primary_slot_name in "+
			"postgresql.conf on n3", same[1])
	}
	for _, synced := range []query.Slot{
		{Name: "cdc", Logical: true, Synced: true, Retained: 1 << 20},
		{Name: "cdc", Logical: true, Synced: true, Status: query.SlotLost},
	} {
		require.Empty(t, said("n2", synced))
		require.Len(t, said("n1", synced), 1, "it means nothing on a primary")
	}
}

// A ban that a rule imposes is reported, with the advice to check the rule's condition rather than to remove it.
func TestCheckRemovesNoRule(t *testing.T) {
	f := wellSetUp(t)
	f.CIB.Locations = append(f.CIB.Locations, crm.Location{
		ID: "on-the-net", Resource: "pgsqld-clone", Score: -crm.Infinity, Rule: true,
	})
	require.Zero(t, ViewOf(f).Warnings, "it holds nowhere")
	f.State.Bans = []crm.Ban{{ID: "on-the-net", Resource: "pgsqld-clone", Node: "n3", Score: -crm.Infinity}}
	all := ViewOf(f).Findings
	n := slices.IndexFunc(all, func(one diagnosis.Finding) bool {
		return one.Check == "constraints" && one.Level == diagnosis.LevelWarning
	})
	require.Contains(t, all[n].Found, "on-the-net keeps it from n3")
	require.Contains(t, all[n].ToDo, "it expires")
	require.NotContains(t, all[n].ToDo, "delete")
}

// pcs replaces an operation with what it is given, so the advice must repeat all other options.
func TestMendedOperationsKeepTheirOptions(t *testing.T) {
	f := wellSetUp(t)
	own := map[string]string{
		"interval": "1s", "timeout": "2s", "role": "Master", "OCF_CHECK_LEVEL": "10", "on-fail": "block",
	}
	op(2, func(o *crm.Op) { o.Timeout, o.OnFail, o.Own = "2s", "block", own })(&f)
	var todo []string
	for _, one := range ViewOf(f).Findings {
		if one.Check == "operations" {
			todo = append(todo, strings.TrimSuffix(one.ToDo, ", or crm configure edit pgsqld"))
		}
	}
	require.Equal(t, []string{
		"pcs resource update pgsqld op monitor interval=1s timeout=10s role=Master OCF_CHECK_LEVEL=10 on-fail=block",
		"pcs resource update pgsqld op monitor interval=1s timeout=2s role=Master OCF_CHECK_LEVEL=10",
	}, todo)
}

// An address may run with any instance only if it prefers a standby of this resource.
func TestCheckAcceptsAReadOnlyAddress(t *testing.T) {
	for second, warns := range map[crm.Colocation]bool{
		{Resource: "ro", With: "pgsqld-clone", Score: 100}:    false,
		{Resource: "ro", With: "pgsqld-clone", Score: -100}:   true,
		{Resource: "ro", With: "other-clone", Score: 100}:     true,
		{Resource: "other", With: "pgsqld-clone", Score: 100}: true,
	} {
		f := wellSetUp(t)
		second.WithRole = crm.RoleUnpromoted
		f.CIB.Colocations = append(f.CIB.Colocations,
			crm.Colocation{Resource: "ro", With: "pgsqld-clone", Score: crm.Infinity}, second)
		require.Equal(t, warns, slices.ContainsFunc(ViewOf(f).Findings, func(one diagnosis.Finding) bool {
			return one.Check == "constraints" && one.Level == diagnosis.LevelWarning
		}), second)
	}
}

// The usual remedy would delete the colocations of the set's other members.
func TestCheckKeepsAColocationSet(t *testing.T) {
	f := wellSetUp(t)
	f.CIB.Colocations = append(f.CIB.Colocations,
		crm.Colocation{ID: "together", Resource: "app", With: f.Resource.Clone, Score: crm.Infinity, OfSeveral: true})
	n := slices.IndexFunc(ViewOf(f).Findings, func(one diagnosis.Finding) bool {
		return strings.HasPrefix(one.Found, "together: app runs with any")
	})
	require.Contains(t, ViewOf(f).Findings[n].ToDo, "give the constraint together")
}

// A slot that was idle for too long has not lost a standby's WAL: no rejoin is needed.
func TestCheckOfAnIdleSlot(t *testing.T) {
	for reason, rejoins := range map[string]bool{"": true, "wal_removed": true, "idle_timeout": false} {
		f := wellSetUp(t)
		withSlot(&f, "n1", query.Slot{Name: "n2", Status: query.SlotLost, Reason: reason})
		all := ViewOf(f).Findings
		n := slices.IndexFunc(all, func(one diagnosis.Finding) bool {
			return one.Check == "kept WAL" && one.Level == diagnosis.LevelError
		})
		require.GreaterOrEqual(t, n, 0)
		require.Equal(t, rejoins, strings.Contains(all[n].ToDo, "rejoin"), all[n].ToDo)
	}
}

// The advice names the file in which the wrong setting stands.
func TestCheckNamesTheFile(t *testing.T) {
	for place, want := range map[string]string{
		"": "in postgresql.conf, on n3", "/etc/postgresql/15/main/postgresql.conf": "in postgresql.conf, on n3",
		"/etc/postgresql/15/main/conf.d/ha.conf": "in /etc/postgresql/15/main/conf.d/ha.conf, on n3",
		"/var/lib/pgsql/data/postgresql.auto.conf": "in /var/lib/pgsql/data/postgresql.auto.conf (alter system), " +
			"which overrides postgresql.conf, on n3",
		"start_opts": "in start_opts of pgsqld, on n3",
	} {
		f := wellSetUp(t)
		f.Checkups["n3"].Settings["fsync"] = "off"
		c := f.Checkups["n3"]
		c.Places = map[string]string{"fsync": place}
		f.Checkups["n3"] = c
		all := ViewOf(f).Findings
		n := slices.IndexFunc(all, func(one diagnosis.Finding) bool { return one.Level == diagnosis.LevelError })
		require.Contains(t, all[n].ToDo, "fsync "+want)
	}
}

// withSlot adds a slot to a node, and sets its max_slot_wal_keep_size to 1 GB.
func withSlot(f *Facts, node string, slot query.Slot) {
	c := f.Checkups[node]
	c.Slots = append(c.Slots, slot)
	c.Settings["max_slot_wal_keep_size"] = "1024"
	f.Checkups[node] = c
}

// wal_keep_size has another name before PostgreSQL 13. The advice never puts it into a file that a clone would copy.
func TestCheckNamesWhatIsKept(t *testing.T) {
	for name, want := range map[string]string{
		"wal_keep_size": "wal_keep_size in", "wal_keep_segments": "wal_keep_segments in",
	} {
		f := wellSetUp(t)
		for _, c := range f.Checkups {
			delete(c.Settings, "wal_keep_size")
			c.Settings[name], c.Settings["wal_segment_size"] = "0", "16777216"
		}
		n := slices.IndexFunc(ViewOf(f).Findings, func(one diagnosis.Finding) bool { return one.Check == "kept WAL" })
		require.Contains(t, ViewOf(f).Findings[n].ToDo, want+" postgresql.conf on every node, then reload")
	}
}

func version(text string) func(*Facts) {
	return func(f *Facts) {
		other := f.Others["n3"]
		other.Report.Version = text
		f.Others["n3"] = other
	}
}

// repairOf sets the facts of a node on which only the layout could keep a repair from working.
func repairOf(inPlace bool, layout newdata.Layout) func(*Facts) {
	layout.Free = cmp.Or(layout.Free, commandtest.Gigabyte)
	return func(f *Facts) {
		f.Repair = RepairNeeds{
			Allowed: metadata.RepairCopy, InPlace: inPlace, Layout: maybe.Answered(layout),
			Source: remote.RewindSource{Allowed: true}, Size: maybe.Answered[uint64](1),
		}
	}
}

func TestCheckNamesFilesThatStopARepair(t *testing.T) {
	f := wellSetUp(t)
	f.Files = maybe.Answered(newdata.Files{
		Complete: true, Obstacles: []newdata.Obstacle{{Path: "a.bak"}, {Path: "fifo", Kind: newdata.Special}},
	})
	said := fmt.Sprint(commandtest.NotOK(ViewOf(f).Findings))
	require.Contains(t, said, "a.bak cannot be read")
	require.Contains(t, said, "fifo is a socket, a FIFO")

	f.Files = maybe.Answered(newdata.Files{})
	require.Contains(t, fmt.Sprint(commandtest.NotOK(ViewOf(f).Findings)), "too many files")

	f.Files = maybe.Answered(newdata.Files{Complete: true, Bytes: 2 * commandtest.Gigabyte})
	repairOf(true, newdata.Layout{DataDir: "/data/main"})(&f)
	require.NotContains(t, fmt.Sprint(commandtest.NotOK(ViewOf(f).Findings)), "keep a copy")
	f.CIB.NodeNames, f.State.Nodes = f.CIB.NodeNames[:2], f.State.Nodes[:2]
	require.Contains(t, fmt.Sprint(commandtest.NotOK(ViewOf(f).Findings)), "keep a copy")
}

// A setting that the query lacks reads as one that this version of PostgreSQL does not have, and is never reported.
func TestEachCheckedSettingIsQueried(t *testing.T) {
	queried, err := os.ReadFile("../../pg/query/checkup.go")
	require.NoError(t, err)
	checked, err := os.ReadFile("postgres.go")
	require.NoError(t, err)
	names := regexp.MustCompile(`(?:must\(|\bs\[|\.Settings\[)"(\w+)"`).FindAllStringSubmatch(string(checked), -1)
	require.NotEmpty(t, names)
	for _, name := range names {
		require.True(t, strings.Contains(string(queried), `"`+name[1]+`"`), "add %s to checkedSettings", name[1])
	}
}
