package deadlines

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/test/sim/postgres"
)

func TestMonitor(t *testing.T) {
	for name, runFull := range map[string]bool{"the third miss fails": false, "also without a state file": true} {
		onPrimary(t, name, func(n *node) {
			n.host.RunFull = runFull
			n.exits(ocf.RunningPromoted, "monitor", recurring)
			n.servers.Deny(n.Node, postgres.NoAnswer)
			n.exits(ocf.RunningPromoted, "monitor", recurring)
			n.says("runs but did not answer the monitor")
			n.exits(ocf.RunningPromoted, "monitor", recurring)
			n.exits(ocf.ErrGeneric, "monitor", recurring)
			n.says("3 monitors in a row had no answer")
		})
	}
	onPrimary(t, "an answer resets the count", func(n *node) {
		miss := postgres.NoAnswer
		for _, denial := range []postgres.Denial{miss, miss, postgres.Allow, miss, miss} {
			n.servers.Deny(n.Node, denial)
			n.exits(ocf.RunningPromoted, "monitor", recurring)
		}
	})
	onPrimary(t, "misses that nobody can count fail nothing", func(n *node) {
		n.host.RunFull, n.delays["attrd_updater"] = true, forever
		n.servers.Deny(n.Node, postgres.NoAnswer)
		for range 4 {
			n.exits(ocf.RunningPromoted, "monitor", recurring)
		}
	})
	onPrimary(t, "a suspended postmaster fails at once", func(n *node) {
		n.servers.SuspendPostmaster(n.Node, true)
		n.exits(ocf.ErrGeneric, "monitor", recurring)
		n.says("it is stopped by a signal")
		n.stops()
	})
	onStandby(t, "a server that starts up keeps its role for two monitors", func(n *node) {
		n.faults.starting = true
		n.exits(ocf.Success, "monitor", recurring, "role=Unpromoted")
		n.says("refuses connections, 1 of 3 monitors in a row")
		n.exits(ocf.Success, "monitor", recurring, "role=Unpromoted")
		n.exits(ocf.ErrGeneric, "monitor", recurring, "role=Unpromoted")
		n.says("still refuses connections after 20s")
		n.exits(ocf.ErrGeneric, "monitor")
		n.stops()
	})
}

func TestStart(t *testing.T) {
	onStandby(t, "the server never comes up", func(n *node) {
		n.stops()
		n.faults.neverReady = true
		n.exits(ocf.ErrGeneric, "start")
		n.says("was still not ready after 20s")
		n.stops()
	})
	onStandby(t, "a pg_controldata that hangs bans no node", func(n *node) {
		n.stops()
		n.delays["Control"] = forever
		for _, action := range []string{"start", "validate-all"} {
			n.exits(ocf.ErrGeneric, action)
			n.says("the configuration could not be checked within 20s")
		}
		n.exits(ocf.ErrGeneric, "monitor", recurring)
		n.stops()
	})
	onStandby(t, "nor does a crm_node that hangs", func(n *node) {
		n.stops()
		n.delays["crm_node"] = forever
		n.exits(ocf.ErrGeneric, "validate-all", "on_node=")
		n.says("the configuration could not be checked within 20s")
	})
}

func TestStop(t *testing.T) {
	modes := []pg.ShutdownMode{pg.Fast, pg.Immediate}
	for i, mode := range modes {
		onStandby(t, "the server ignores the mode "+string(mode), func(n *node) {
			n.faults.ignored = modes[:i+1]
			n.stops()
			n.says("is not down after a shutdown of mode " + string(mode))
		})
	}
}

func TestPromote(t *testing.T) {
	onStandby(t, "nothing hangs", func(n *node) { n.exits(ocf.Success, "promote", alone) })
	const notYet, unknown = "was told to promote and does not accept writes yet", "cannot be asked for its state"
	for name, c := range map[string]struct {
		fault  func(*node)
		reason string
	}{
		"pg_ctl hangs":         {func(n *node) { n.delays["Promote"] = forever }, notYet},
		"the order is ignored": {func(n *node) { n.faults.neverPromotes = true }, notYet},
		"the server hangs":     {func(n *node) { n.servers.Deny(n.Node, postgres.NoAnswer) }, unknown},
		"the server starts up": {func(n *node) { n.faults.starting = true }, "the database system is starting up"},
		"the replay goes on": {func(n *node) { n.faults.replaying = true },
			"this node cannot tell how much WAL it holds"},
	} {
		onStandby(t, name, func(n *node) {
			c.fault(n)
			n.exits(ocf.ErrGeneric, "promote", alone)
			n.says(c.reason)
			require.False(n.t, n.servers.IsPrimary(n.Node))
		})
	}
	onStandby(t, "attrd hangs", func(n *node) {
		n.delays["attrd_updater"] = forever
		n.exits(ocf.ErrGeneric, "promote", election)
		n.says("the other nodes cannot be asked how much WAL they hold")
	})
}

func TestDemote(t *testing.T) {
	onPrimary(t, "a shutdown that does not end is left to stop", func(n *node) {
		n.faults.ignored = []pg.ShutdownMode{pg.Fast}
		n.exits(ocf.ErrGeneric, "demote", switchover)
		n.says("is not down: postmaster")
		require.True(n.t, n.runs())
		n.stops()
	})
	onPrimary(t, "attrd hangs", func(n *node) {
		n.delays["attrd_updater"] = forever
		n.exits(ocf.Success, "demote", switchover)
		require.Less(n.t, n.took, transitionWaits)
	})
}

// transitionWaits is how long an action may hold up the promotion of another node for something that hangs.
const transitionWaits = 8 * time.Second

func TestNotify(t *testing.T) {
	for name, c := range map[string]struct {
		fault   func(*node)
		warning string
	}{
		"attrd hangs":      {func(n *node) { n.delays["attrd_updater"] = forever }, "notification pre-promote: "},
		"the server hangs": {func(n *node) { n.servers.Deny(n.Node, postgres.NoAnswer) }, "so its files are read"},
	} {
		onStandby(t, name, func(n *node) {
			c.fault(n)
			n.exits(ocf.Success, "notify", prePromote, election, "notify_promote_uname=n1")
			n.says(c.warning)
			require.Less(n.t, n.took, transitionWaits)
			n.exits(ocf.Success, "notify", postPromote, election, "notify_promote_uname=n1")
		})
	}
}

// What clients have made dirty during a long checkpoint is not left to the shutdown.
func TestCheckpointsBeforeADemotion(t *testing.T) {
	for name, c := range map[string]struct {
		transition string
		takes      time.Duration
		want       int
	}{
		"a quick one is enough":     {switchover, 0, 1},
		"a slow one is repeated":    {switchover, 300 * time.Millisecond, 3},
		"nobody waits for the role": {demotion, 300 * time.Millisecond, 1},
		"no time is left":           {switchover, timeout * 5 / 12, 1},
	} {
		onPrimary(t, name, func(n *node) {
			n.delays["Checkpoint"] = c.takes
			n.exits(ocf.Success, "notify", preDemote, c.transition)
			require.Equal(n.t, c.want, n.calls["Checkpoint"])
		})
	}
}
