package diagnosis_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/check"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/sys/systemd"
)

func TestWatchdogTimeouts(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		sbd         crm.SBD
		token, sync time.Duration
		wait        string
		want        diagnosis.Code
	}{
		"the quick start":        {crm.SBD{Timeout: 5 * s}, 3 * s, 0, "10", ""},
		"a short wait":           {crm.SBD{Timeout: 5 * s}, 3 * s, 0, "9s", "watchdog-wait-short"},
		"Pacemaker's wait":       {crm.SBD{Timeout: 5 * s}, 3 * s, 0, "-1", ""},
		"Pacemaker's short wait": {crm.SBD{Timeout: 4 * s}, 3 * s, 0, "-20", "watchdog-wait-short"},
		"a long token":           {crm.SBD{Timeout: 5 * s}, 5 * s, 0, "10", "token-outlasts-watchdog"},
		"a default qdevice":      {crm.SBD{Timeout: 5 * s}, 3 * s, 30 * s, "0", "qdevice-outlasts-watchdog"},
		"the manual's qdevice":   {crm.SBD{Timeout: 15 * s}, 3 * s, 10 * s, "30", ""},
		"no wait for a qdevice":  {crm.SBD{Timeout: 10 * s}, 3 * s, 10 * s, "20", "watchdog-wait-short"},
		"a disk":                 {crm.SBD{Devices: []string{"/dev/a"}}, 3 * s, 30 * s, "10", "watchdog-on-disk"},
		"as pcs writes it":       {crm.SBD{Timeout: 5 * s, SyncUnset: true}, 3 * s, 0, "10", "sbd-sync-unset"},
		"not restarted":          {crm.SBD{Timeout: 5 * s, Changed: true}, 3 * s, 0, "10", "sbd-changed"},
	} {
		f := healthy(t)
		f.CIB.Properties["have-watchdog"], f.CIB.Properties["stonith-watchdog-timeout"] = "true", c.wait
		f.Detection = maybe.Answered(crm.Detection{Token: c.token})
		f.Watchdog = check.Watchdog{SBD: maybe.Answered(c.sbd), QdeviceSync: maybe.Answered(c.sync)}
		var found diagnosis.Code
		for _, one := range check.Diagnose(f.Facts).Select(func(one diagnosis.Case) bool {
			return one.Check == check.WatchdogCheck
		}) {
			found += one.Code
		}
		assert.Equal(t, c.want, found, name)
	}
}

func TestCorosyncStartsAsLateAsSBD(t *testing.T) {
	for _, c := range []struct {
		sleeps systemd.Sleeps
		warns  bool
	}{
		{systemd.Sleeps{}, true},
		{systemd.Sleeps{Own: 30 * time.Second}, true},
		{systemd.Sleeps{Own: 45 * time.Second}, false},
		{systemd.Sleeps{Own: time.Minute}, true},
		{systemd.Sleeps{Others: time.Second}, true},
		{systemd.Sleeps{Others: time.Second, Own: 44 * time.Second}, false},
		{systemd.Sleeps{Others: time.Minute}, false},
		{systemd.Sleeps{Unreadable: true}, false},
	} {
		f := healthy(t)
		f.Watchdog = check.Watchdog{
			SBD: maybe.Answered(crm.SBD{Delay: 45 * time.Second}), Sleeps: maybe.Answered(c.sleeps),
		}
		assert.Equal(t, c.warns, check.Diagnose(f.Facts).Has("corosync-not-delayed"), c.sleeps)
	}
}
