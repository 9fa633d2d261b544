package server_test

import (
	"io/fs"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/ocf"
)

func TestWhenAStartIsDeferred(t *testing.T) {
	refusal := &ocf.Error{Code: ocf.ErrGeneric, Text: "the data directory has another owner"}
	for name, c := range map[string]struct {
		refusal     *ocf.Error
		signalErr   error
		noStateFile bool
		want        error
	}{
		"as a rule":                     {},
		"it cannot be noted":            {noStateFile: true, want: agenttest.ErrNoLaunch},
		"a start would be refused":      {refusal: refusal, want: refusal},
		"standby.signal cannot be made": {signalErr: fs.ErrPermission, want: fs.ErrPermission},
	} {
		t.Run(name, func(t *testing.T) {
			a, _ := agenttest.WithoutServer(t)
			if c.noStateFile {
				a.UseRunDir(os.DevNull)
			}
			db := a.UseDownInstance()
			a.Conf.StartRefusal, db.SignalErr = c.refusal, c.signalErr
			require.ErrorIs(t, a.Demoted.DeferStart(t.Context(), server.UntilMonitor), c.want)
			assert.Equal(t, c.want == nil, a.Demoted.Deferral() == server.UntilMonitor)
			assert.Equal(t, c.refusal == nil && c.signalErr == nil, db.IsStandby)
		})
	}
}

func TestADeferredStartIsTriedOnce(t *testing.T) {
	for name, c := range map[string]struct {
		postmaster   int
		processesErr error
		launches     int
	}{
		"it is down":              {launches: 1},
		"somebody has started it": {postmaster: 4711},
		"that is not known":       {processesErr: fs.ErrPermission},
	} {
		t.Run(name, func(t *testing.T) {
			a, _ := agenttest.WithoutServer(t)
			db := a.UseDownInstance()
			a.Demoted.StartIfDeferred(t.Context())
			require.NoError(t, a.Demoted.DeferStart(t.Context(), server.UntilMonitor))
			require.Zero(t, db.Launches)
			db.Found.Postmaster, db.ProcessesErr = c.postmaster, c.processesErr
			for range 2 {
				a.Killed()
				a.Demoted.StartIfDeferred(t.Context())
				assert.Equal(t, c.launches, db.Launches)
			}
		})
	}
}
