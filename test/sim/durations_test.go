package sim

import (
	"cmp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/election"
	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
)

// TestHowLongClientsCannotWrite holds the agent to the times of "If something fails" in docs/data-safety.md.
func TestHowLongClientsCannotWrite(t *testing.T) {
	t.Parallel()
	const (
		detection   = 4 * time.Second        // Corosync's token and consensus timeouts, with three nodes
		fencing     = 3 * time.Second        // at most, in the model
		promotion   = 3 * time.Second        // from Pacemaker's decision until a standby confirms commits
		clientPause = 110 * time.Millisecond // between two commits, at most
		hangs       = 30 * time.Second
		monitor     = 8200 * time.Millisecond // one that gets no answer, with its interval
	)
	for name, c := range map[string]struct {
		fault       Fault
		sync        string
		nodes       int
		later       time.Duration // than ten seconds after the cluster is calm
		least, most time.Duration
		moves       bool // another node becomes the primary
	}{
		"lost standby": {fault: Fault{Kind: PowerLoss, Target: Standby, For: time.Minute}, most: clientPause},
		"switchover":   {fault: Fault{Kind: Switchover}, most: promotion, moves: true},
		"standby mode": {fault: Fault{Kind: StandbyMode, For: time.Minute}, most: promotion, moves: true},
		"crash":        {fault: Fault{Kind: Crash}, least: clientPause, most: promotion},
		"restart":      {fault: Fault{Kind: Restart}, least: clientPause, most: promotion},
		"lost node": {fault: Fault{Kind: PowerLoss, For: time.Minute}, least: time.Second,
			most: detection + fencing + promotion, moves: true},
		"stopped postmaster, whose sessions go on": {fault: Fault{Kind: Hang, For: 2 * time.Minute}, least: clientPause,
			later: 20 * time.Second, most: promotion},
		// In a new cluster, the standbys connect once more to use their slots. Commits wait if they cannot.
		"stopped postmaster, before the standbys use their slots": {
			fault: Fault{Kind: Hang, For: 2 * time.Minute}, least: clientPause, most: hangs + monitor + promotion,
		},
		"hanging storage": {
			fault: Fault{Kind: DataDiskHang, For: 2 * time.Minute}, least: hangs - time.Second,
			most: hangs + monitor + promotion, moves: true,
		},
		"the only standby is stopped": {
			fault: Fault{Kind: StandbyMode, Target: Standby, For: time.Minute}, nodes: 2, sync: metadata.SyncPrefer,
			most: 2 * time.Second,
		},
	} {
		t.Run(name, func(t *testing.T) {
			manual, byInit := DefaultSetup(), initSetup(cmp.Or(c.nodes, 3))
			if c.sync != "" {
				manual.Nodes, manual.List, manual.Sync = c.nodes, "", c.sync
			}
			for run := range 2 * timings(5) {
				seed, setup := run/2, []Setup{manual, byInit}[run%2]
				c.fault.When, c.fault.Choice = Trigger{Calm: true, Delay: 10*time.Second + c.later}, seed
				// the run ends soon after its last fault
				pause := Fault{When: Trigger{Delay: 40 * time.Second}, Kind: Reconfigure}
				r := Play(t, Plan{Seed: seed, Setup: setup, Faults: []Fault{c.fault, pause}}, Brief)
				require.Nil(t, r.Violation, r.Report(reportLines))
				assert.True(t, c.least <= r.LongestGap && r.LongestGap <= c.most,
					"%s, expected %s to %s\n%s", r.LongestGap, c.least, c.most, r.Report(reportLines))
				assert.Equal(t, c.moves, r.Failovers+r.Switchovers > 0, r.Report(reportLines))
			}
		})
	}
}

// The virtual IP of a new primary is started beside its first monitor, which each program would delay. If another
// monitor follows soon, the first one only reads the record, because the CIB has changed.
func TestTheFirstMonitorOfANewPrimaryLeavesItsWorkToTheNext(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(Plan{Seed: 1, Setup: DefaultSetup()}, Brief)
		defer c.world.Close()
		var first *machine.Process
		var calls []string
		var score int
		c.world.OnCall = func(call machine.Call) time.Duration {
			if p := call.Process; first == nil && p.Name == metadata.Monitor && c.postgres.IsPrimary(p.Node) {
				first = p
			}
			if call.Process == first {
				calls, score = append(calls, call.Name), c.score(c.console(), c.of(first.Node))
			}
			return 0
		}
		c.start()
		require.Nil(t, c.result.Violation)
		assert.Equal(t, []string{"Connect", "Status", "Remove", "TryLock", "Property", "exit"}, calls)
		assert.Equal(t, election.ScorePrimary, score, "the promotion has set the score, so the monitor need not")
	})
}
