package parameters

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/metadata"
)

func TestWhatIsWrongIsTheDefault(t *testing.T) {
	given := map[string]string{
		"pgdata": "/data", "bindir": "bin", "pgport": "0", "maxlag": "1e3", "sync_guard": "perhaps", "after_crash": "wait", "sync": "on", "repair": "yes", "slots": "all", "pghost": "",
		"repair_attempts": "0", "repair_keep": "-1",
	}
	assert.Equal(t, Parameters{
		SystemUser: "postgres", BinDir: "bin", PGData: "/data", DataDir: "/data", Host: "/tmp", Port: 5432,
		Template: "/data/recovery.conf.pcmk", SyncGuard: true, AfterCrash: metadata.AfterCrashAuto, Repair: metadata.RepairOff, RepairAttempts: 3, RepairKeep: 2,
		Wrong: []Wrong{
			{"bindir", "bin"}, {"pgport", "0"}, {"maxlag", "1e3"}, {"sync_guard", "perhaps"}, {"after_crash", "wait"}, {"sync", "on"}, {"repair", "yes"},
			{"repair_attempts", "0"}, {"repair_keep", "-1"}, {"slots", "all"},
		},
	}, Read(func(name string) string { return given[name] }))
}
