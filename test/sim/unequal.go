package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/election"
	"pgsqlms/internal/resource/topology"
	"pgsqlms/test/sim/machine"
)

// Unequal names the nodes that are delayed, nosync, or only vote. The first node is the first primary, and is at most
// nosync.
type Unequal struct {
	Delayed, NoSync, Voter string        `json:",omitempty"`
	Delay                  time.Duration `json:",omitempty"`
}

func (u Unequal) describe() (parts []string) {
	if u.Delayed != "" {
		parts = append(parts, fmt.Sprintf("%s is delayed by %s", u.Delayed, u.Delay))
	}
	if u.NoSync != "" {
		parts = append(parts, u.NoSync+" is nosync")
	}
	if u.Voter != "" {
		parts = append(parts, u.Voter+" only votes")
	}
	return parts
}

// drawUnequal gives some clusters such nodes. Two nodes are left that may be the primary, and a list asks for no more
// than they have.
func (s *Setup) drawUnequal(r *machine.Rand) {
	left, u := s.nodeNames(), &s.Unequal
	take := func(chance float64) (name string) {
		if len(left) > 2 && r.Chance(chance) {
			name, left = left[len(left)-1], left[:len(left)-1]
		}
		return name
	}
	u.Voter = take(0.15)
	if u.Delayed = take(0.2); u.Delayed != "" {
		u.Delay = machine.Pick(r, 2*time.Second, 20*time.Second, 100*time.Second)
	}
	if s.Sync != "" && r.Chance(0.15) {
		u.NoSync = machine.Pick(r, left...)
	}
	if u.Voter == "" && u.Delayed == "" {
		return
	}
	for _, list := range []*string{&s.List, &s.SyncStandbys} {
		if spec, _ := election.ParseSyncSpec(*list); spec.IsSet() {
			method, _, _ := strings.Cut(*list, " ")
			*list = fmt.Sprintf("%s %d (%s)", method, min(spec.Need, len(left)-1), strings.Join(left, ", "))
		}
	}
}

func (c *cluster) declareUnequal() {
	u := c.plan.Setup.Unequal
	if u.Delayed != "" {
		c.postgres.SetDelay(c.world.Node(u.Delayed), u.Delay)
	}
	if u.NoSync != "" {
		c.pacemaker.DeclareAttribute(u.NoSync, topology.NoSync.Of(c.resource), "true")
	}
	if u.Voter != "" {
		c.pacemaker.DeclareVoter(u.Voter)
	}
}

func (c *cluster) onlyVotes(n *node) bool {
	return n.Name == c.plan.Setup.Unequal.Voter || c.isRemoved(n)
}

func (c *cluster) isDelayed(n *node) bool { return n.Name == c.plan.Setup.Unequal.Delayed }

// mayBeSynchronous reports whether sync=prefer has commits wait for a node.
func (c *cluster) mayBeSynchronous(n *node) bool {
	return !c.onlyVotes(n) && !c.isDelayed(n) && n.Name != c.plan.Setup.Unequal.NoSync
}

// checkExcluded reports a managed list that still has a delayed, nosync or voting node in a cluster that has recovered,
// although the other nodes are enough.
func (c *cluster) checkExcluded() {
	s, primary := c.plan.Setup, c.primary()
	if s.Sync == "" || primary == nil || s.Unequal == (Unequal{}) {
		return
	}
	excluded := []string{s.Unequal.Delayed, s.Unequal.NoSync, s.Unequal.Voter}
	left := slices.DeleteFunc(c.others(primary), func(n *node) bool { return slices.Contains(excluded, n.Name) })
	if wanted, _ := election.ParseSyncSpec(s.SyncStandbys); len(left) < max(wanted.Need, 1) {
		return
	}
	setting := func() string { return c.postgres.Setting(primary.Node, "synchronous_standby_names") }
	if !c.pollUntil(c.atLeastMonitors(2*time.Minute, 6), func() bool {
		list, _ := election.ParseSyncSpec(setting())
		return !slices.ContainsFunc(excluded, list.HasName)
	}) {
		c.violate(NotLeftAlone, "the list of %s is %s", primary.Name, setting())
	}
}

// checkDelayedStatus reports a delayed standby that is shown as not streaming for no cause but its delay.
func (c *cluster) checkDelayedStatus() {
	dc, name := c.pacemaker.DC(), c.plan.Setup.Unequal.Delayed
	if dc == nil || name == "" {
		return
	}
	n := c.world.Node(name)
	if !c.postgres.AwaitsDelay(n) || c.postgres.SeemsToStream(n) {
		c.progress.lastUndelayed = c.world.Elapsed()
	}
	// an earlier status may have been right
	monitored := c.world.Elapsed()-c.progress.lastUndelayed > c.atLeastMonitors(20*time.Second, 3)
	status := c.pacemaker.Status(dc, n)
	blamed := strings.HasPrefix(status, "does not stream, though") || strings.HasPrefix(status, "does not stream yet")
	if blamed && monitored && c.onlyFaults(c.progress.lastWhole, Crash, PowerLoss, StandbyMode, Switchover, Restart) {
		c.violate(NotLeftAlone, "%s", c.describe())
	}
}
