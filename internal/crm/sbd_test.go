package crm

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestReadSBD(t *testing.T) {
	root := t.TempDir()
	write := func(path, text string, written int64) {
		require.NoError(t, os.MkdirAll(filepath.Dir(root+path), 0o700))
		require.NoError(t, os.WriteFile(root+path, []byte(text), 0o600))
		require.NoError(t, os.Chtimes(root+path, time.Time{}, time.Unix(written, 0)))
	}
	_, err := ReadSBD(root)
	require.Error(t, err)
	write("/run/sbd.pid", "1", 2)
	for text, want := range map[string]SBD{
		"#SBD_WATCHDOG_TIMEOUT=9\n#SBD_DEVICE=/a\nSBD_DEVICE=\"\"": {Timeout: 5 * time.Second},
		"SBD_WATCHDOG_TIMEOUT=9\nSBD_WATCHDOG_TIMEOUT=\"15s\"\n":   {Timeout: 15 * time.Second},
		"SBD_WATCHDOG_TIMEOUT=9\nSBD_OPTS=\"-n db-1 -1 20\"":       {Timeout: 20 * time.Second},
		"SBD_DEVICE=/a;/b":        {Timeout: 5 * time.Second, Devices: []string{"/a", "/b"}},
		"SBD_OPTS=\"-d /a -d/b\"": {Timeout: 5 * time.Second, Devices: []string{"/a", "/b"}},
	} {
		write("/etc/sysconfig/sbd", text+"\nSBD_SYNC_RESOURCE_STARTUP=yes", 1)
		found, err := ReadSBD(root)
		require.NoError(t, err)
		want.File = root + "/etc/sysconfig/sbd"
		assert.Equal(t, want, found, text)
	}
	write("/etc/default/sbd", "", 3)
	found, err := ReadSBD(root)
	require.NoError(t, err)
	assert.True(t, found.Changed)
	assert.True(t, found.SyncUnset)
}

func TestQdeviceSync(t *testing.T) {
	const model = "quorum.device.model (str) = net\n"
	for text, want := range map[string]time.Duration{
		"": 0, model: 30 * time.Second, model + "quorum.device.sync_timeout (u32) = 9000\n": 9 * time.Second,
	} {
		found, err := parseQdeviceSync(text)
		require.NoError(t, err)
		assert.Equal(t, want, found, text)
	}
}

func TestAWatchdogWaitIsAdvisedOnlyIfTheFilesTell(t *testing.T) {
	for _, c := range []struct {
		sbd, corosync string
		want          time.Duration
	}{
		{"", "", 10 * time.Second}, {"SBD_WATCHDOG_TIMEOUT=3", "", 8 * time.Second},
		{"SBD_WATCHDOG_TIMEOUT=30", "", time.Minute}, {"SBD_DEVICE=/dev/a", "", 0}, {"", "device {", 0},
	} {
		root := t.TempDir()
		for path, text := range map[string]string{"/etc/default/sbd": c.sbd, CorosyncFile: c.corosync} {
			require.NoError(t, os.MkdirAll(filepath.Dir(root+path), 0o700))
			require.NoError(t, os.WriteFile(root+path, []byte(text), 0o600))
		}
		assert.Equal(t, c.want, AdvisedWatchdogWait(root), "%+v", c)
	}
}
