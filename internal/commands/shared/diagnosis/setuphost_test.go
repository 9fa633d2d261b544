package diagnosis_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/check"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/sys/systemd"
)

func (f *cluster) checked(code diagnosis.Code) []diagnosis.Case {
	return check.Diagnose(f.Facts).Select(func(one diagnosis.Case) bool { return one.Code == code })
}

func TestInstanceInAnotherUnit(t *testing.T) {
	for unit, want := range map[string]string{
		"": "", "pacemaker.service": "", "pacemaker_remote.service": "",
		"postgresql@15-main.service": "upgrade.*pcs node standby n2",
		"postgresql-15.service":      "upgrade.*pcs node standby n2",
		"session-4.scope":            "logout.*pgsqlms restart n2", "user@26.service": "logout.*pgsqlms restart n2",
	} {
		f := healthy(t)
		f.Host.Unit = maybe.Answered(unit)
		found := f.checked("runs-in-other-unit")
		if want == "" {
			assert.Empty(t, found, unit)
			continue
		}
		require.Len(t, found, 1, unit)
		assert.Regexp(t, unit+".*"+want, found[0].Found+found[0].ToDo)
	}
}

func TestMountThatPacemakerDoesNotWaitFor(t *testing.T) {
	f := healthy(t)
	f.Host.Mounts = maybe.Answered([]systemd.Mount{{Point: "/data", Awaited: true}, {Point: "/wal"}})
	found := f.checked("mount-not-awaited")
	require.Len(t, found, 1)
	assert.Contains(t, found[0].ToDo, "RequiresMountsFor=/wal ")
}

func TestNeedrestartWithoutThePackagesFile(t *testing.T) {
	f := healthy(t)
	assert.Empty(t, f.checked("needrestart"))
	f.Host.Restarted = maybe.Answered([]string{"corosync", "pacemaker"})
	found := f.checked("needrestart")
	require.Len(t, found, 1)
	assert.Equal(t,
		`echo '$nrconf{override_rc}{qr(^(corosync|pacemaker|sbd))} = 0;' >>/etc/needrestart/conf.d/10-pgsqlms.conf`,
		found[0].ToDo)
}
