package server_test

import (
	"context"
	"io/fs"
	"net/netip"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/sys/names"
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

// holder is a node that has the virtual IP.
type holder struct {
	system.Host
	own names.Networks
}

func (h *holder) Networks() (names.Networks, error) { return h.own, nil }

func TestTheOldPrimaryIsNoStandbyAtTheVirtualIP(t *testing.T) {
	for name, leaves := range map[string]bool{"it migrates": true, "it stays for good": false} {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			a, _ := agenttest.WithoutServer(t)
			db, address := a.UseDownInstance(), netip.MustParsePrefix("192.0.2.10/24")
			host := &holder{Host: a.Host, own: names.Networks{address}}
			a.Req.Request = agenttest.RecurringMonitor()
			a.Nodes.Host = host
			a.Remember(func(m *assembly.ActionState) { m.OwnAddresses = []crm.Address{{IP: address.Addr()}} })
			monitor := func() bool {
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				defer cancel()
				return a.Demoted.StartIfDeferred(ctx)
			}
			require.NoError(t, a.Demoted.DeferStart(t.Context(), server.UntilMigrated))
			require.True(t, monitor())
			require.Zero(t, db.Launches)
			monitors := timing.Hangs.Monitors
			if leaves {
				host.own, monitors = nil, 1
			}
			for range monitors {
				monitor()
			}
			assert.Equal(t, 1, db.Launches)
		}))
	}
}
