package parameters

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/metadata"
)

func TestWhatIsWrongIsTheDefault(t *testing.T) {
	given := map[string]string{
		"pgdata": "/data", "bindir": "bin", "pgport": "0", "maxlag": "1e3", "sync_guard": "perhaps",
		"after_crash": "wait", "sync": "stirct", "repair": "always", "slots": "all", "pghost": "",
		"repair_attempts": "0", "repair_keep": "-1",
	}
	assert.Equal(t, Parameters{
		SystemUser: "postgres", BinDir: "bin", PGData: "/data", DataDir: "/data", Host: "/tmp", Port: 5432,
		Template: "/data/recovery.conf.pcmk", SyncGuard: true, AfterCrash: metadata.AfterCrashAuto, Sync: metadata.SyncUnknown,
		Repair: metadata.RepairOff, RepairAttempts: 3, RepairKeep: 2,
		RepairInPlace: true, Slots: true, PauseRestoreCommand: true, LogicalFailover: true, FollowConfiguration: true,
		Wrong: []Wrong{
			{"bindir", "bin"}, {"pgport", "0"}, {"maxlag", "1e3"}, {"sync_guard", "perhaps"}, {"after_crash", "wait"},
			{"sync", "stirct"}, {"repair", "always"}, {"repair_attempts", "0"}, {"repair_keep", "-1"}, {"slots", "all"},
		},
	}, Read(func(name string) string { return given[name] }))
}

func TestEachRowIsComplete(t *testing.T) {
	assert.Empty(t, read("", "").Wrong, "the defaults")
	for _, row := range metadata.Parameters() {
		garbage, absolute := read(row.Name, "?"), read(row.Name, "/?")
		if row.IfWrong == nil {
			assert.Empty(t, absolute.Wrong, "%s is neither a text nor a path, so it needs IfWrong", row.Name)
			continue
		}
		assert.Equal(t, []Wrong{{row.Name, "?"}}, garbage.Wrong)
		assert.NotContains(t, []string{row.IfWrong.Expected, row.IfWrong.Meanwhile, row.IfWrong.Advice}, "", row.Name)
		if value, says := strings.CutPrefix(row.IfWrong.Meanwhile, "it counts as "); says {
			assert.Equal(t, read(row.Name, strings.TrimSuffix(value, "not set")).Values, garbage.Values, row.Name)
		}
	}
}

func read(name, value string) Parameters {
	return Read(func(asked string) string { return map[string]string{name: value}[asked] })
}

func TestValuesAsPeopleTypeThem(t *testing.T) {
	for name, spellings := range map[string]map[string][]string{
		"pgport": {"5433": {" 5433", "5433\n"}},
		"maxlag": {"16777216": {"16MB", "16 MB", "16mb", "16384kB", "16384KB", " 16777216 ", "16777216B"},
			"1610612736": {"1.5GB"}, "1099511627776": {"1TB"}, "1": {"0.1B"}, "0": {"0MB"}},
		"sync_guard": {"false": {"False", "OFF", "no", "n", "f", "0", " false"},
			"true": {"TRUE", "on", "Yes", "y", "t", "1"}},
		"slots":       {"false": {"FALSE", "of"}, "true": {"On", "tr"}},
		"after_crash": {"failover": {"Failover", "FAILOVER "}, "recover": {"Recover"}},
		"sync": {"strict": {"Strict", "STRICT", "on", "true"}, "prefer": {"Prefer"},
			"false": {"off", "False", "none", " "}, "": {"auto", "Auto"}},
		"repair": {"off": {"Off", "false", "no", "0", "none"}, "rewind": {"Rewind", "true", "yes"},
			"copy": {"COPY"}},
		"repair_keep": {"5": {" 5"}},
		"clone_max_rate": {"100MB": {"100M", "100 MB/s", "102400k", "100mb"}, "0": {"", "0MB"}, "32kB": {"32k"},
			"1GB": {"1024M", "1G"}},
	} {
		for plain, others := range spellings {
			want := read(name, plain)
			assert.Empty(t, want.Wrong, "%s=%s", name, plain)
			for _, other := range others {
				assert.Equal(t, want, read(name, other), "%s=%q", name, other)
			}
		}
	}
}

func TestValuesThatStayWrong(t *testing.T) {
	for name, values := range map[string][]string{
		"maxlag": {"nan", "inf", "-1", "-1MB", "1e3", "1.5", "16M", "MB", "1.2.3MB", "1,5GB", "16 MB 1", "9999999TB",
			"99999999999999999999", " "},
		"clone_max_rate": {"100", "102400", "31kB", "1025MB", "-1MB", "100Mbit", "MB", "/s", " "},
		"slots":          {"o", "2", "true!"},
		"sync":           {"unknown", "quorum"},
	} {
		for _, value := range values {
			p := read(name, value)
			assert.Equal(t, []Wrong{{name, value}}, p.Wrong)
			assert.NotEmpty(t, Wrong{name, value}.Meanwhile())
		}
	}
}
