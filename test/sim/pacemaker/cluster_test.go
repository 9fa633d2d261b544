package pacemaker_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker"
	"pgsqlms/test/sim/pacemaker/scheduler"
	"pgsqlms/test/sim/pacemaker/scripted"
)

const resource = "pgsqld"

type fixture struct {
	*scripted.Cluster
	t          *testing.T
	n1, n2, n3 *machine.Node
}

// inCluster runs a test in a cluster that has promoted n1.
func inCluster(t *testing.T, nodes int, test func(f *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{Cluster: scripted.New(1, nodes, pacemaker.QuickStart()), t: t}
		defer f.close()
		f.n1, f.n2, f.n3 = f.World.Node("n1"), f.World.Node("n2"), f.World.Node("n3")
		f.World.Run(time.Minute)
		f.Move(f.n1, f.n1, 0)
		f.World.Run(5 * time.Second)
		f.ClearMove(f.n1)
		f.World.Run(5 * time.Second)
		f.awaitPrimary(f.n1)
		f.Log = nil
		test(f)
	})
}

func (f *fixture) close() {
	if f.t.Failed() {
		for _, e := range f.World.Entries {
			f.t.Log(e)
		}
	}
	f.World.Close()
}

func (f *fixture) await(what string, done func() bool) {
	f.t.Helper()
	require.True(f.t, f.World.RunUntil(3*time.Minute, done), what)
}

func (f *fixture) awaitPrimary(n *machine.Node) {
	f.t.Helper()
	f.await(n.Name+" is promoted", func() bool {
		return f.Idle() && f.HasAddress(n) && slices.Equal(f.Promoted(), []string{n.Name})
	})
}

// tool runs a function in a process, and waits for its end.
func (f *fixture) tool(n *machine.Node, run func(context.Context, system.Cluster)) {
	p := n.Start("tool", func(p *machine.Process) int {
		run(p.Context(), f.For(p))
		return 0
	})
	f.await("the tool ends", func() bool { return !p.Alive() })
}

// on returns the actions of one node.
func (f *fixture) on(n *machine.Node) (actions []string) {
	for _, line := range f.Log {
		if line[:2] == n.Name {
			actions = append(actions, line[3:])
		}
	}
	return actions
}

func (f *fixture) cutOff(n *machine.Node, cut bool) {
	f.World.Corosync.SetCut([]*machine.Node{n}, f.World.Nodes, cut)
}

func TestALostPrimaryIsFencedBeforeThePromotion(t *testing.T) {
	inCluster(t, 3, func(f *fixture) {
		var lists ocf.Notification
		f.Script = func(_ *machine.Process, r ocf.Request) (ocf.ExitCode, bool) {
			if r.Action == "promote" {
				lists = r.Notify
				assert.False(t, f.n1.On())
			}
			return 0, false
		}
		f.n1.Freeze()
		f.awaitPrimary(f.n2)
		assert.Equal(t, []string{"pre-demote", "post-demote", "pre-stop", "post-stop", "pre-promote", "promote",
			"post-promote"}, f.on(f.n2))
		assert.Equal(t, [][]string{{"n1"}, {"n1"}, {"n1"}, {"n2"}}, [][]string{
			lists.Promoted, lists.Demote, lists.Stop, lists.Promote,
		})
		f.await("n1 is back", func() bool { return f.Roles[0] == scheduler.Unpromoted })
	})
}

func TestNobodyIsPromotedWhileFencingFails(t *testing.T) {
	inCluster(t, 3, func(f *fixture) {
		f.SetFencing(pacemaker.Fencing{Fails: true})
		f.n1.PowerOff()
		f.World.Run(2 * time.Minute)
		assert.NotContains(t, f.Roles, scheduler.Promoted)
		assert.Len(t, f.State(f.n2).Fencings, 10)
		f.SetFencing(pacemaker.Fencing{})
		f.awaitPrimary(f.n2)
	})
}

func TestAFrozenNodeRejoinsPromotedIfFencingReportsSuccessEarly(t *testing.T) {
	inCluster(t, 3, func(f *fixture) {
		f.SetFencing(pacemaker.Fencing{Early: time.Minute})
		f.n1.Freeze()
		f.awaitPrimary(f.n2)
		f.n1.Thaw()
		f.await("two are promoted", func() bool { return len(f.Promoted()) == 2 })
		f.await("one is demoted", func() bool { return f.Idle() && len(f.Promoted()) == 1 })
		assert.Equal(t, 1, f.Lies())
	})
}

func TestAShortFreezeGoesUnnoticed(t *testing.T) {
	inCluster(t, 3, func(f *fixture) {
		f.n1.Freeze()
		f.World.After(time.Second, f.n1.Thaw)
		f.World.Run(time.Minute)
		assert.Empty(t, f.Log)
	})
}

func TestAMinorityStopsItsInstanceAndLosesItsWrite(t *testing.T) {
	inCluster(t, 3, func(f *fixture) {
		f.SetFencing(pacemaker.Fencing{Delay: 30 * time.Second})
		f.cutOff(f.n1, true)
		f.tool(f.n1, func(ctx context.Context, c system.Cluster) {
			assert.NoError(t, c.SetProperty(ctx, resource, "minority"))
		})
		assert.Equal(t, []string{"minority", ""}, []string{f.Record(f.n1), f.Record(f.n2)})
		f.await("n1 stops", func() bool { return f.Roles[0] == scheduler.Stopped })
		assert.True(t, f.n1.On())
		f.tool(f.n2, func(ctx context.Context, c system.Cluster) { assert.NoError(t, c.RaiseAdminEpoch(ctx)) })
		f.cutOff(f.n1, false)
		f.await("the higher version wins", func() bool { return f.IsUp(f.n1) && f.Record(f.n1) == "" })
	})
}

func TestWhatWasNotSavedIsLostWithThePower(t *testing.T) {
	inCluster(t, 2, func(f *fixture) {
		for _, n := range f.World.Nodes {
			f.DelayCIBSave(n, time.Second)
		}
		for _, value := range []string{"saved", "in memory"} {
			f.World.Run(2 * time.Second)
			f.tool(f.n1, func(ctx context.Context, c system.Cluster) {
				assert.NoError(t, c.SetProperty(ctx, resource, value))
			})
		}
		f.n1.PowerOff()
		f.n2.PowerOff()
		f.n1.Boot()
		f.World.Run(time.Minute)
		assert.Equal(t, "saved", f.Record(f.n1))
		assert.False(t, f.Quorate(f.n1), "two_node implies wait_for_all")
		f.n2.Boot()
		f.await("one is promoted", func() bool { return f.Idle() && len(f.Promoted()) == 1 })
	})
}

func TestAnAbortSkipsTheActionButNotTheNotificationAfterOne(t *testing.T) {
	inCluster(t, 2, func(f *fixture) {
		aborts := []string{"pre-demote", "demote"}
		f.Script = func(p *machine.Process, r ocf.Request) (ocf.ExitCode, bool) {
			if actions := f.on(f.n1); p.Node == f.n1 && r.Action != "monitor" && len(aborts) > 0 &&
				actions[len(actions)-1] == aborts[0] {
				aborts = aborts[1:]
				f.SetUnrelatedAttribute(f.n1)
				assert.NoError(t, p.Sleep(p.Context(), time.Second))
			}
			return 0, false
		}
		f.Move(f.n1, f.n2, time.Minute)
		f.awaitPrimary(f.n2)
		assert.Equal(t, []string{"pre-demote", "pre-demote", "demote", "post-demote", "pre-promote", "post-promote"},
			f.on(f.n1))
	})
}

func TestAMonitorThatHangsIsKilledAndCounted(t *testing.T) {
	inCluster(t, 3, func(f *fixture) {
		f.Script = func(p *machine.Process, r ocf.Request) (ocf.ExitCode, bool) {
			return 0, r.RolePromoted() && p.Sleep(p.Context(), time.Hour) != nil
		}
		f.await("the threshold is reached", func() bool { return f.FailCount(f.n2, f.n1) == 5 })
		f.Script = nil
		f.awaitPrimary(f.n2)
		assert.Equal(t, scheduler.Stopped, f.Roles[0])
		f.Cleanup(f.n2, f.n1)
		f.await("n1 starts", func() bool { return f.Roles[0] == scheduler.Unpromoted })
	})
}

func TestAReportedFailureIsCountedTwiceAndRecoveredInPlace(t *testing.T) {
	inCluster(t, 3, func(f *fixture) {
		f.tool(f.n2, func(ctx context.Context, c system.Cluster) {
			assert.NoError(t, c.ReportFailure(ctx, "n2", resource))
		})
		f.World.Run(10 * time.Second)
		assert.Equal(t, 3, f.State(f.n1).FailuresLeft(resource, "n2"))
		assert.Subset(t, f.on(f.n2), []string{"stop", "start"})
	})
}

func TestAFailedStopGetsTheNodeFenced(t *testing.T) {
	for i := range 3 { // one of them is the DC
		inCluster(t, 3, func(f *fixture) {
			f.Script = func(_ *machine.Process, r ocf.Request) (ocf.ExitCode, bool) {
				return ocf.ErrGeneric, r.Action == "stop"
			}
			f.SetStandby(f.n1, f.World.Nodes[i], true)
			f.await("the node is fenced", func() bool { return !f.World.Nodes[i].On() })
		})
	}
}

func TestABanEndsByItself(t *testing.T) {
	inCluster(t, 3, func(f *fixture) {
		f.tool(f.n3, func(ctx context.Context, c system.Cluster) {
			assert.NoError(t, c.KeepCrashedDown(ctx, "pgsqld-clone", "n3", f.n3.Now().Add(30*time.Second)))
		})
		f.World.Run(25 * time.Second)
		assert.Equal(t, scheduler.Stopped, f.Roles[2])
		assert.True(t, crm.IsCrashed(f.State(f.n1).Bans[0].ID))
		f.World.Run(10 * time.Second)
		assert.Equal(t, scheduler.Unpromoted, f.Roles[2])
		assert.Len(t, f.Constraints(f.n1), 1)
	})
}

func TestAttributesArriveLateAndAreLostWithAttrd(t *testing.T) {
	inCluster(t, 3, func(f *fixture) {
		f.DelayAttrd(f.n2, time.Second)
		f.SetPrivate(f.n3, f.n3, "vote", "of n3")
		f.tool(f.n2, func(ctx context.Context, c system.Cluster) {
			assert.NoError(t, c.SetPrivate(ctx, "n2", "vote", "of n2"))
		})
		assert.Empty(t, f.Private(f.n2, f.n2, "vote"))
		f.await("it arrives", func() bool { return f.Private(f.n1, f.n2, "vote") == "of n2" })
		f.KillAttrd(f.n2)
		f.World.Run(5 * time.Second)
		assert.Equal(t, []string{"", "of n3"}, []string{f.Private(f.n1, f.n2, "vote"), f.Private(f.n2, f.n3, "vote")})
		f.HangAttrd(f.n2, true)
		f.tool(f.n2, func(ctx context.Context, c system.Cluster) {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			_, err := c.PrivateOfAll(ctx, "vote")
			assert.ErrorIs(t, err, context.DeadlineExceeded)
		})
	})
}

// The writer deletes only what it knows, so it must learn of the fail count before it learns of the cleanup.
func TestACleanupBesideAHungAttrdReachesAWriterThatHasJoinedMeanwhile(t *testing.T) {
	inCluster(t, 3, func(f *fixture) {
		for range 10 { // each time another writer may be drawn
			f.KillAttrd(f.n2)
			f.World.Run(10 * time.Second)
			f.tool(f.n2, func(ctx context.Context, c system.Cluster) {
				assert.NoError(t, c.ReportFailure(ctx, "n2", resource))
			})
			f.await("the failure counts", func() bool { return f.Idle() && f.FailCount(f.n2, f.n2) > 0 })
			f.HangAttrd(f.n2, true)
			for _, other := range []*machine.Node{f.n1, f.n3} {
				f.KillAttrd(other)
				f.World.Run(5 * time.Second)
			}
			f.Cleanup(f.n2, f.n2)
			f.World.Run(time.Second)
			f.HangAttrd(f.n2, false)
			f.await("the fail count is deleted", func() bool { return f.FailCount(f.n2, f.n2) == 0 })
		}
	})
}

func TestAScoreThatIsLostInTheCIBIsWrittenOnRequest(t *testing.T) {
	inCluster(t, 3, func(f *fixture) {
		f.LoseWrittenAttributes(f.n3)
		for _, written := range []bool{false, true} {
			f.World.Run(10 * time.Second)
			f.tool(f.n1, func(ctx context.Context, c system.Cluster) {
				cib, err := c.CIB(ctx)
				_, found := cib.Score("n3", resource)
				assert.NoError(t, err)
				assert.Equal(t, written, found)
				assert.Equal(t, map[bool]string{true: "a < b & 'c'"}[written], cib.Status("n3", resource))
				assert.NoError(t, c.SetStatus(ctx, "n3", resource, "a < b & 'c'"))
				assert.NoError(t, c.RefreshAttributes(ctx))
			})
		}
	})
}

func TestRestartsInMaintenanceModeLeaveTheInstancesAlone(t *testing.T) {
	inCluster(t, 3, func(f *fixture) {
		f.SetMaintenance(f.n1, true)
		f.World.Run(5 * time.Second)
		for _, n := range f.World.Nodes {
			f.StopCluster(n)
		}
		f.await("all have ended", func() bool { return !slices.ContainsFunc(f.World.Nodes, f.IsUp) })
		for _, n := range f.World.Nodes {
			f.Start(n)
		}
		f.World.Run(time.Minute)
		f.SetMaintenance(f.n1, false)
		f.World.Run(time.Minute)
		f.awaitPrimary(f.n1)
		assert.Empty(t, f.Log)
	})
}

func TestPacemakerStopsAndStartsWithoutFencing(t *testing.T) {
	inCluster(t, 3, func(f *fixture) {
		for _, n := range f.World.Nodes {
			f.StopPacemaker(n)
			f.await("it ends", func() bool { return !f.IsUp(n) })
			assert.Equal(t, scheduler.Stopped, f.Roles[n.Index])
			f.World.Run(10 * time.Second)
			assert.Len(t, f.Promoted(), 1)
			f.Start(n)
			f.await("it runs", func() bool { return f.Idle() && f.Roles[n.Index] != scheduler.Stopped })
			assert.Equal(t, 1, n.Boots())
		}
	})
}

// repair undoes what faults leave behind.
func (f *fixture) repair() {
	for range 3 {
		for _, n := range f.World.Nodes {
			n.Boot()
			f.Start(n)
			f.SetMaintenance(n, false)
			f.SetStandby(n, n, false)
			f.ClearMove(n)
			f.Cleanup(n, n)
		}
		f.World.Run(45 * time.Second)
	}
}

func TestTheClusterRecoversFromRandomFaultsAndReplays(t *testing.T) {
	for seed := range uint64(seeds) {
		var digests [2]uint64
		for i := range digests {
			synctest.Test(t, func(t *testing.T) {
				f := &fixture{Cluster: scripted.NewRandom(seed), t: t}
				defer f.close()
				f.PlayFaults(15)
				f.repair()
				require.True(t, f.Idle(), "seed %d", seed)
				require.Len(t, f.Promoted(), 1, "seed %d", seed)
				want := slices.Repeat([]scheduler.Role{scheduler.Unpromoted}, len(f.Roles))
				want[f.World.Node(f.Promoted()[0]).Index] = scheduler.Promoted
				require.Equal(t, want, f.Roles, "seed %d", seed)
				digests[i] = f.World.Digest()
			})
		}
		require.Equal(t, digests[0], digests[1], fmt.Sprint("seed ", seed))
	}
}

const seeds = 25
