package host

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/sys/systemd"
)

const nameWithLines = "/srv/t\n[Service]\nExecStartPre=-/srv/m"

// newEditor returns the editor of a machine that is an empty directory.
func newEditor(t *testing.T) Editor {
	return Editor{
		Builder: &plan.Builder{Resource: "pgsqld", Root: t.TempDir()},
	}
}

func TestADirectorysNameAddsNoLineToAUnit(t *testing.T) {
	p := newEditor(t)
	require.NoError(t, p.Apply(p.mountsEdit([]string{"/data", nameWithLines, "/a b"})))
	assert.Equal(t, "[Unit]\nRequiresMountsFor=/data\nRequiresMountsFor=/srv\nRequiresMountsFor=\"/a b\"\n",
		setuptest.ContentOf(t, p.dropIn(systemd.Pacemaker)))
	assert.Equal(t, 1, p.Checks.Count(diagnosis.LevelWarning))
	assert.False(t, p.AddEdit(p.mountsEdit([]string{"/data"})), "a later run knows fewer directories")
}

func TestTheLinesThatAnEarlierReleaseLetInAreRemoved(t *testing.T) {
	p := newEditor(t)
	path := p.dropIn(systemd.Pacemaker)
	setuptest.Write(t, p.Root+"/run/systemd/system/any", "")
	setuptest.Write(t, string(p.Systemctl()), "#!/bin/sh\necho Id=pacemaker.service; echo; echo Id=corosync.service\n")
	require.NoError(t, os.Chmod(string(p.Systemctl()), 0o700))
	require.NoError(t, p.MendUnits(t.Context()))
	require.Empty(t, p.Steps, "a node without the file gets none")

	setuptest.Write(t, path,
		"[Unit]\nRequiresMountsFor="+nameWithLines+"\nRequiresMountsFor=/a\r[Service]\nRequiresMountsFor=\"/b c\"\n")
	require.NoError(t, p.MendUnits(t.Context()))
	require.Len(t, p.Steps, 2)
	require.NoError(t, p.Steps[0].Do(t.Context(), nil))
	assert.Equal(t, "[Unit]\nRequiresMountsFor=/srv/t\nRequiresMountsFor=\"/b c\"\n", setuptest.ContentOf(t, path))
	assert.Contains(t, p.Steps[1].ByHand, "daemon-reload")
	assert.Contains(t, p.Checks[0].Found, "ExecStartPre=-/srv/m")
}

func TestAnInstancesNameAddsNoCommandToAUnit(t *testing.T) {
	p := newEditor(t)
	p.Layout.ConfigFile = p.Root + systemd.DebianConfigs + "/15/a ; b/" + local.ConfigName
	assert.False(t, p.AddEdit(p.reloadEdit()))
	assert.True(t, p.Refused())
}
