package sim

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/metadata"
)

// playDefaults plays a cluster without parameters. third is its last node.
func playDefaults(t *testing.T, name string, nodes int, change func(*Setup), play func(*waiting)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := initSetup(nodes)
			s.Defaults, s.Sync, s.Repair = true, metadata.SyncAuto, metadata.RepairAuto
			if change != nil {
				change(&s)
			}
			c := newCluster(Plan{Seed: 1, Setup: s}, Brief)
			defer c.world.Close()
			c.start()
			c.world.Run(30 * time.Second)
			others := c.others(c.primary())
			play(&waiting{c, t, c.primary(), others[0], others[len(others)-1]})
			assert.Nil(t, c.result.Violation)
		})
	})
}

func (w *waiting) setStandbyMode(on bool, nodes ...*node) {
	for _, n := range nodes {
		if n.heldStandby = 0; on {
			n.heldStandby = 1
		}
		w.pacemaker.SetStandby(w.console(), n.Node, on)
	}
	w.world.Run(20 * time.Second)
}

func (w *waiting) expectCommitsToWait(primary *node) {
	w.t.Helper()
	require.True(w.t, w.world.RunUntil(time.Minute, primary.server.writable), w.describe())
	require.False(w.t, w.commitsOn(primary, time.Minute), w.describe())
}

func TestTheNumberOfNodesDecidesWhetherAPrimaryGoesOnAlone(t *testing.T) {
	t.Parallel()
	playDefaults(t, "two", 2, nil, func(w *waiting) {
		w.setStandbyMode(true, w.target)
		require.True(w.t, w.commitsOn(w.old, 10*time.Second), w.describe())
	})
	playDefaults(t, "three, of which one is removed and joins again", 3, nil, func(w *waiting) {
		w.setStandbyMode(true, w.target, w.third)
		w.expectCommitsToWait(w.old)
		w.third.wasRemoved, w.third.removals, w.oneDiskUntil = true, 1, Forever
		w.pacemaker.LeaveOut(w.old.Node, removedID(w.third), w.third.Node)
		require.True(w.t, w.commitsOn(w.old, time.Minute), w.describe())
		w.pacemaker.Unban(w.old.Node, removedID(w.third))
		w.world.Run(20 * time.Second)
		w.expectCommitsToWait(w.old)
		w.setStandbyMode(false, w.third)
		require.True(w.t, w.commitsOn(w.old, time.Minute), w.describe())
	})
}

func TestTheLastOfThreeNodesCanServe(t *testing.T) {
	t.Parallel()
	isLast := func(w *waiting, n *node) {
		w.oneDiskUntil = Forever
		w.lose(w.nodes...)
		w.bringBack(n)
		w.expectWait()
		w.pacemaker.ExpectOneVote(n.Node)
	}
	playDefaults(t, "by force, until a standby is back", 3, nil, func(w *waiting) {
		isLast(w, w.target)
		w.expectWait()
		w.force()
		require.True(w.t, w.commitsOn(w.target, 10*time.Second), w.describe())
		w.world.Run(time.Minute)
		require.True(w.t, w.commitsOn(w.target, 5*time.Second), w.describe())

		w.bringBack(w.third)
		w.world.Run(3 * time.Minute)
		require.True(w.t, w.streamsFrom(w.third, w.target), w.describe())
		w.setStandbyMode(true, w.third)
		w.expectCommitsToWait(w.target)
	})
	strict := func(s *Setup) { s.Sync = metadata.SyncStrict }
	playDefaults(t, "if sync=prefer is set after the promotion", 3, strict, func(w *waiting) {
		isLast(w, w.target)
		w.expectWait()
		w.force()
		w.expectCommitsToWait(w.target)
		w.plan.Setup.Sync = metadata.SyncPrefer
		w.pacemaker.SetParameter(w.target.Node, metadata.Sync, metadata.SyncPrefer)
		require.True(w.t, w.commitsOn(w.target, time.Minute), w.describe())
	})
}

func TestAsynchronousCommitsAreLeftToAPerson(t *testing.T) {
	t.Parallel()
	asynchronous := func(s *Setup) { s.Sync, s.Init = "", false }
	cutOff := func(w *waiting, lasts time.Duration) {
		mend := w.cut(&split{side: []*node{w.old}, other: w.others(w.old), data: true})
		w.world.Run(lasts)
		w.lose(w.old)
		mend()
	}
	playDefaults(t, "no standby has streamed", 3, asynchronous, func(w *waiting) {
		cutOff(w, 2*time.Minute)
		w.expectWait()
		w.expectWait()
		w.bringBack(w.old)
		require.True(w.t, w.commitsOn(w.old, 2*time.Minute), w.describe())
	})
	playDefaults(t, "the old primary has commits", 3, asynchronous, func(w *waiting) {
		cutOff(w, time.Second)
		require.True(w.t, w.world.RunUntil(time.Minute, func() bool { return w.primary() != nil }), w.describe())
		w.target = w.primary()
		w.expectUnrepaired(w.old)
	})
}

func TestTheOnlyDatabaseNodeDoesNotWaitForTheOther(t *testing.T) {
	t.Parallel()
	playDefaults(t, "after a reboot", 2, nil, func(w *waiting) {
		w.setStandbyMode(true, w.target)
		w.target.wasRemoved, w.target.removals = true, 1
		w.pacemaker.LeaveOut(w.old.Node, removedID(w.target), w.target.Node)
		w.setStandbyMode(false, w.target)
		w.lose(w.old)
		w.world.Run(30 * time.Second)
		w.bringBack(w.old)
		require.True(w.t, w.commitsOn(w.old, 2*time.Minute), w.describe())
	})
}

// Its list is empty, as after the clone of a primary that was alone.
func TestAClosedStandbyGetsItsListByDefault(t *testing.T) {
	t.Parallel()
	playDefaults(t, "and is promoted", 2, nil, func(w *waiting) {
		require.True(w.t, w.postgres.BeginLongTransaction(w.old.Node, time.Hour))
		for _, n := range []*node{w.old, w.target} {
			w.postgres.Checkpoint(n.Node)
			w.world.Run(2 * time.Second)
		}
		w.postgres.AlterSystem(w.target.Node, "synchronous_standby_names", "")
		w.postgres.KillPostmaster(w.target.Node, 0)
		w.world.Run(2 * time.Minute)
		require.True(w.t, w.postgres.IsClosed(w.target.Node), w.describe())
		w.lose(w.old)
		require.True(w.t, w.commitsOn(w.target, time.Minute), w.describe())
	})
}

// An older CIB has brought the constraint back, and the election may wait for that node.
func TestTheAdministratorRepeatsAJoinThatWasUndone(t *testing.T) {
	t.Parallel()
	for name, joined := range map[string]bool{"without a primary": true, "but a first join needs one": false} {
		playDefaults(t, name, 3, nil, func(w *waiting) {
			w.banPromotions()
			if w.third.wasRemoved = true; joined {
				w.third.joinedAt = w.world.Elapsed()
			}
			w.pacemaker.LeaveOut(w.old.Node, removedID(w.third), w.third.Node)
			w.world.Run(15 * time.Second)
			require.Nil(w.t, w.primary(), w.describe())
			assert.Equal(w.t, !joined, w.isAsConfigured())
			w.restoreSetup()
			w.world.Run(5 * time.Second)
			assert.Equal(w.t, !joined, w.isRemoved(w.third))
		})
	}
}

func TestAPrimaryMayRunAloneUntilAJoinIsSaved(t *testing.T) {
	t.Parallel()
	for name, late := range map[string]bool{"saved late": true, "saved at once": false} {
		playDefaults(t, name, 2, nil, func(w *waiting) {
			if late {
				w.inject(Fault{Kind: CIBSavedLate, For: Forever}, nil)
			}
			w.target.joinedAt = w.world.Elapsed()
			w.world.Run(latestCIBSave + 2*time.Second)
			assert.Equal(w.t, late, w.old.mayRunAlone)
			w.world.Run(latestCIBSave)
			assert.False(w.t, w.old.mayRunAlone)
		})
	}
}
