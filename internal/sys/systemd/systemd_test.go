package systemd

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// answering returns a systemctl whose show prints the given properties of each unit that it is asked for.
func answering(t *testing.T, units map[string]string) Systemctl {
	dir := t.TempDir()
	for name, properties := range units {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(properties+"\n"), 0o600))
	}
	script := "#!/bin/sh\nshift 3\nfor unit; do printf 'Id=%s\\n' \"$unit\"; cat \"" + dir +
		"/$unit\" 2>/dev/null; echo; done\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, "systemctl"), []byte(script), 0o700))
	return Systemctl(filepath.Join(dir, "systemctl"))
}

func TestMountsThatPacemakerWaitsFor(t *testing.T) {
	const unit = `"srv-pg\\x2ddata.mount"`
	for name, c := range map[string]struct {
		unit, properties string
		awaited          bool
	}{
		"nofail":            {Pacemaker, "After=corosync.service\nRequires=corosync.service", false},
		"RequiresMountsFor": {Pacemaker, "After=a.target " + unit + " b.target\nRequires=" + unit, true},
		"only ordered":      {Pacemaker, "After=" + unit, false},
		"only wanted":       {"local-fs.target", "Wants=" + unit, false},
		"plain fstab":       {"local-fs.target", "After=" + unit + "\nRequires=" + unit, true},
		"automount": {"local-fs.target",
			`After="srv-pg\\x2ddata.automount"` + "\n" + `Requires="srv-pg\\x2ddata.automount"`, true},
	} {
		found, err := answering(t, map[string]string{
			c.unit: c.properties, `srv-pg\x2ddata.mount`: "FragmentPath=/run/systemd/generator/x\nActiveState=active",
			"srv.mount": "FragmentPath=\nActiveState=active", // mounted by hand
		}).MountsOf(t.Context(), []string{"/srv/pg-data/15/main", "/srv/pg-data/wal"})
		require.NoError(t, err, name)
		assert.Equal(t, []Mount{{Point: "/srv/pg-data", Mounted: true, Awaited: c.awaited}}, found, name)
	}
}

func TestShowWithoutAnAnswer(t *testing.T) {
	for _, program := range []Systemctl{"/bin/true", "/bin/false", "/nonexistent"} {
		_, err := program.Show(t.Context(), []string{Pacemaker}, "After")
		assert.Error(t, err, program)
	}
}

func TestEscapePath(t *testing.T) {
	assert.Equal(t, `\x2ea-b.c\x20d\x2d_\xc3\xa4`, escapePath("/.a/b.c d-_ä"))
}

func TestUnitInCgroups(t *testing.T) {
	for text, want := range map[string]string{
		"0::/system.slice/pacemaker.service\n":                                    Pacemaker,
		"0::/system.slice/system-postgresql.slice/postgresql@15-main.service\n":   "postgresql@15-main.service",
		"0::/user.slice/user-0.slice/session-4.scope\n":                           "session-4.scope",
		"0::/user.slice/user-26.slice/user@26.service/app.slice/tmux.scope\n":     "user@26.service",
		"4:memory:/other.scope\n1:name=systemd:/system.slice/pacemaker.service\n": Pacemaker,
		"0::/\n": "",
	} {
		unit, err := unitInCgroups(text)
		assert.Equal(t, want, unit, text)
		assert.Equal(t, want == "", err != nil, text)
	}
}
