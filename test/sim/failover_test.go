package sim

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
)

// waiting is a cluster made by init whose election waits for old.
type waiting struct {
	*cluster
	t                  *testing.T
	old, target, third *node
}

func playWaiting(t *testing.T, name string, play func(*waiting)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := startByInit(3)
			defer c.world.Close()
			others := c.others(c.primary())
			play(&waiting{c, t, c.primary(), others[0], others[1]})
			assert.Nil(t, c.result.Violation)
		})
	})
}

func (w *waiting) lose(nodes ...*node) {
	for _, n := range nodes {
		n.lose()
	}
}

func (w *waiting) bringBack(n *node) {
	n.heldOff--
	n.boot()
}

// loseAlone lets the primary commit without its standbys, and then takes its node away.
func (w *waiting) loseAlone(primary *node) {
	standbys := w.others(primary)
	setStandby := func(on bool) {
		for _, n := range standbys {
			w.pacemaker.SetStandby(w.third.Node, n.Node, on)
		}
	}
	setStandby(true)
	w.world.Run(40 * time.Second)
	require.True(w.t, w.commitsOn(primary, 5*time.Second), w.describe())
	w.lose(primary)
	w.world.Run(20 * time.Second)
	setStandby(false)
	w.expectWait()
}

func (w *waiting) expectWait() {
	w.t.Helper()
	require.False(w.t, w.world.RunUntil(time.Minute, w.anyWritable), w.describe())
}

func (w *waiting) awaitCall(process, name string) {
	hit := false
	w.world.OnCall = func(call machine.Call) time.Duration {
		hit = hit || call.Process.Name == process && call.Name == name
		return 0
	}
	require.True(w.t, w.world.RunUntil(10*time.Second, func() bool { return hit }))
}

func (w *waiting) commitsOn(n *node, within time.Duration) bool {
	now := w.world.Elapsed()
	return w.world.RunUntil(within, func() bool { return w.ledger.last.node == n && w.ledger.last.begun > now })
}

// permit returns what pgsqlms failover would give the target.
func (w *waiting) permit() election.Permit {
	r, err := w.recordOn(w.target.Node)
	require.NoError(w.t, err)
	p := election.Permit{
		Serial: r.Serial, LSN: w.postgres.End(w.target.Node).LSN, Until: w.target.Now().Add(time.Hour).Unix(),
	}
	for _, n := range w.nodes {
		if n.heldOff == 0 {
			p.Members = append(p.Members, n.Name)
		}
	}
	return p
}

// give publishes a permit and never removes it, like a command that is killed.
func (w *waiting) give(p election.Permit) {
	w.pacemaker.SetPrivate(w.target.Node, w.target.Node, crm.PermitAttribute(w.resource), p.String())
}

// force also gives up the commits so far.
func (w *waiting) force() {
	w.ledger.guaranteed, w.ledger.verified = nil, 0
	w.give(w.permit())
}

func (w *waiting) expectUnrepaired(n *node) {
	n.attended = true // the manual leaves the repair to a person after a forced promotion
	w.bringBack(n)
	w.world.Run(7 * time.Minute) // longer than a repair waits for other nodes
	assert.True(w.t, w.postgres.Diverged(n.Node, w.target.Node), w.describe())
	assert.True(w.t, w.commitsOn(w.target, 5*time.Second), w.describe())
}

func TestAForcedFailover(t *testing.T) {
	t.Parallel()
	playWaiting(t, "serves one election", func(w *waiting) {
		w.loseAlone(w.old)
		used := w.permit()
		w.force()
		require.True(w.t, w.commitsOn(w.target, 10*time.Second), w.describe())
		r, _ := w.recordOn(w.target.Node)
		assert.True(w.t, r.Past[0].Forced)
		w.expectUnrepaired(w.old)

		w.pacemaker.SetStandby(w.third.Node, w.target.Node, true)
		require.True(w.t, w.commitsOn(w.third, time.Minute), w.describe())
		w.lose(w.third)
		w.world.Run(20 * time.Second)
		w.pacemaker.SetStandby(w.target.Node, w.target.Node, false)
		w.expectWait()
		used.LSN = w.permit().LSN
		w.give(used)
		w.expectWait()
	})
	playWaiting(t, "needs a permit that holds", func(w *waiting) {
		w.loseAlone(w.old)
		expired, moved := w.permit(), w.permit()
		expired.Until, moved.LSN = w.target.Now().Unix(), moved.LSN-8
		for _, p := range []election.Permit{expired, moved} {
			w.give(p)
			w.expectWait()
		}
	})
	playWaiting(t, "can be taken back after the nomination", func(w *waiting) {
		w.loseAlone(w.old)
		w.give(w.permit())
		w.awaitCall(metadata.Monitor, "SetScore")
		w.give(election.Permit{})
		w.expectWait()
	})
	playWaiting(t, "lets the last node commit, once it has a quorum", func(w *waiting) {
		mend := w.cut(&split{side: []*node{w.target}, other: w.others(w.target), data: true})
		w.world.Run(time.Second)
		w.lose(w.nodes...)
		mend()
		w.bringBack(w.target)
		w.expectWait()
		w.force()
		w.expectWait()
		w.pacemaker.ExpectOneVote(w.target.Node)
		require.True(w.t, w.commitsOn(w.target, time.Minute), w.describe())
		w.expectUnrepaired(w.old)
	})
	playWaiting(t, "lets the last primary commit alone, also after its next reboot", func(w *waiting) {
		w.lose(w.target, w.third)
		w.target = w.old
		reboot := func() {
			w.world.Run(10 * time.Second)
			w.lose(w.target)
			w.bringBack(w.target)
			w.expectWait()
			w.pacemaker.ExpectOneVote(w.target.Node)
		}
		reboot()
		w.expectWait()
		w.give(w.permit())
		require.True(w.t, w.commitsOn(w.target, 10*time.Second), w.describe())
		reboot()
		require.True(w.t, w.commitsOn(w.target, time.Minute), w.describe())
	})
}

func TestAPermitEndsWhenANodeJoins(t *testing.T) {
	t.Parallel()
	playWaiting(t, "that cannot vote yet", func(w *waiting) {
		w.loseAlone(w.old)
		p := w.permit()
		w.pacemaker.SetStandby(w.third.Node, w.old.Node, true)
		w.bringBack(w.old)
		w.expectWait()
		w.give(p)
		w.expectWait()
		w.pacemaker.SetStandby(w.third.Node, w.old.Node, false)
		require.True(w.t, w.commitsOn(w.old, time.Minute), w.describe())
	})
}

func TestAWaitEndsWithoutAPermit(t *testing.T) {
	t.Parallel()
	playWaiting(t, "for a survivor that was alone already", func(w *waiting) {
		for _, n := range w.others(w.old) {
			w.pacemaker.SetStandby(w.old.Node, n.Node, true)
		}
		w.world.Run(40 * time.Second)
		require.True(w.t, w.commitsOn(w.old, 5*time.Second), w.describe())
		w.lose(w.nodes...)
		w.bringBack(w.old)
		w.expectWait()
		w.pacemaker.ExpectOneVote(w.old.Node)
		require.True(w.t, w.commitsOn(w.old, time.Minute), w.describe())
	})
	playWaiting(t, "when the ban of an unfinished removal is deleted", func(w *waiting) {
		mend := w.cut(&split{side: []*node{w.target}, other: w.others(w.target), data: true})
		w.world.Run(time.Second)
		w.commands++ // the removal, which has not ended
		ban := crm.JoinBanID(w.resource+"-clone", w.third.Name)
		require.True(w.t, w.pacemaker.Ban(w.old.Node, ban, w.third.Node, time.Time{}))
		w.world.Run(3 * time.Second)
		w.lose(w.old)
		mend()
		w.expectWait()
		require.True(w.t, w.pacemaker.Unban(w.target.Node, ban))
		require.True(w.t, w.commitsOn(w.third, time.Minute), w.describe())
	})
}

// Whatever interrupts the promotion, a second run ends the wait, and no commit after it is lost.
func TestFaultsDuringAForcedFailover(t *testing.T) {
	t.Parallel()
	reboot := func(w *waiting, n *node) {
		n.PowerOff()
		w.world.After(20*time.Second, n.boot)
	}
	for name, fault := range map[string]func(*waiting){
		"the target reboots":      func(w *waiting) { reboot(w, w.target) },
		"the third node reboots":  func(w *waiting) { reboot(w, w.third) },
		"the old primary returns": func(w *waiting) { w.bringBack(w.old) },
	} {
		for _, step := range []string{"Private", "SetProperty", "Promote", "exit"} {
			playWaiting(t, fmt.Sprintf("%s at %s", name, step), func(w *waiting) {
				w.loseAlone(w.old)
				w.force()
				w.awaitCall(metadata.Promote, step)
				fault(w)
				if w.world.Run(90 * time.Second); w.primary() == nil {
					w.give(w.permit())
					w.world.Run(10 * time.Second)
				}
				assert.True(w.t, w.commitsOn(w.primary(), 30*time.Second), w.describe())
			})
		}
	}
}
