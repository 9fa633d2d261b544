package host

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/crm"
)

func TestCorosyncWaitsAsLongAsSBDAndOnlyOnce(t *testing.T) {
	p := newEditor(t)
	usersFile, sbdFile := p.Root+"/delay.conf", p.Root+"/etc/default/sbd"
	setuptest.FakeTool(t, string(p.Systemctl()), "Id=corosync.service\nDropInPaths="+p.corosyncDropIn()+" "+usersFile)
	run := func(settings string) (steps int) {
		if settings != "" {
			setuptest.Write(t, sbdFile, settings)
		}
		sbd, err := crm.ReadSBD(p.Root)
		require.NoError(t, err)
		p.SBD, p.Steps = sbd, nil
		_, err = p.suitSBD(t.Context())
		require.NoError(t, err)
		for _, step := range p.Steps {
			require.NoError(t, step.Do(t.Context(), nil))
		}
		return len(p.Steps)
	}
	run("SBD_DELAY_START=30")
	assert.Equal(t, "SBD_DELAY_START=30\nSBD_SYNC_RESOURCE_STARTUP=yes\n", setuptest.ContentOf(t, sbdFile))
	assert.Contains(t, setuptest.ContentOf(t, p.corosyncDropIn()), "ExecStartPre=/bin/sleep 30\n")
	assert.Zero(t, run(""))

	assert.Equal(t, 1, run("SBD_DELAY_START=1\nSBD_PACEMAKER=no"), "sbd would not start with that line")
	assert.Equal(t, 10*time.Second, p.SBD.Delay)

	for _, enough := range []string{"/bin/sleep 20", "sleep 1m", "/bin/sh -c 'sleep 1'", "/bin/sleep $DELAY"} {
		setuptest.Write(t, usersFile, "[Service]\nExecStartPre=/bin/sleep 1\nExecStartPre=-sleep 2s\n")
		run("")
		assert.Contains(t, setuptest.ContentOf(t, p.corosyncDropIn()), "ExecStartPre=/bin/sleep 7\n")
		assert.Zero(t, run(""))

		setuptest.Write(t, usersFile, "[Service]\nExecStartPre="+enough+"\n")
		run("")
		assert.NoFileExists(t, p.corosyncDropIn(), enough)
	}
	require.NoError(t, os.Remove(usersFile))
	assert.Zero(t, run("SBD_DELAY_START=no\nSBD_SYNC_RESOURCE_STARTUP=no"))
}
