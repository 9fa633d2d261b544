package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/test/sim/machine"
)

// siteChange does what pgsqlms site follow and site promote ask of Pacemaker, with another site that never answers.
type siteChange struct {
	*injection
	t *testing.T
}

const otherSite = "far"

func (s siteChange) follow() {
	s.primary().askedToHandOver = true
	s.pacemaker.BanSite(s.console(), true)
	s.await(func() bool { return s.primary() == nil && s.pacemaker.Idle() }, func() {
		s.pacemaker.DeleteRecord(s.console())
		for _, n := range s.nodes {
			s.pacemaker.SetScore(s.console(), n.Node, 0)
		}
		s.pacemaker.SetRemotePrimary(s.console(), otherSite)
	})
}

func (s siteChange) ledTo(n *node) string {
	return conninfo.RouteOf(s.postgres.Setting(n.Node, "primary_conninfo")).Primary
}

// promote nominates any node that runs: the election has to find the right one.
func (s siteChange) promote() {
	running := slices.DeleteFunc(slices.Clone(s.nodes), func(n *node) bool { return !n.server.answers() })
	for _, n := range running {
		assert.Equal(s.t, otherSite, s.ledTo(n), n.Name)
		assert.False(s.t, s.pacemaker.HasScore(s.console(), n.Node), n.Name)
		assert.NotContains(s.t, s.pacemaker.Status(s.console(), n.Node), "no node is promoted", "%s holds an election", n.Name)
	}
	assert.Nil(s.t, s.primary())
	before := s.postgres.End(running[0].Node).Timeline
	s.pacemaker.SetRemotePrimary(s.console(), "")
	s.await(func() bool { return !slices.ContainsFunc(running, func(n *node) bool { return s.ledTo(n) != "" }) }, func() {
		for _, n := range running {
			s.pacemaker.SetPrivate(s.console(), n.Node, crm.TakeoverAttribute(s.resource), "yes")
		}
		s.pacemaker.SetScore(s.console(), machine.Pick(s.random, running...).Node, election.ScoreFirstStart)
		s.pacemaker.BanSite(s.console(), false)
		s.await(func() bool { return s.primary() != nil }, func() {
			if assert.NotNil(s.t, s.primary()) {
				assert.Equal(s.t, before+11, s.postgres.End(s.primary().Node).Timeline)
			}
		})
	})
}

// A cluster becomes a standby site, and the active one again. It loses no commit, also if a node boots meanwhile, and a later
// failover works. A standby that is down during the takeover must not go on following the other site.
func TestAStandbySiteTakesOver(t *testing.T) {
	const standbySite Kind = "standby site"
	usual := kinds
	t.Cleanup(func() { kinds = usual })
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			kinds = append(slices.Clone(usual), kind{kind: standbySite, lasts: true, inject: func(i *injection) func() {
				s := siteChange{i, t}
				s.follow()
				return s.promote
			}})
			setup := DefaultSetup()
			setup.HostList = seed%2 == 0
			if seed%3 > 0 {
				setup.List, setup.Sync = "", []string{"strict", "prefer"}[seed%3-1]
			}
			away := []time.Duration{10 * time.Second, 2 * time.Minute}[seed/6]
			r := Play(t, Plan{Seed: seed, Setup: setup, Faults: []Fault{
				{When: Trigger{Calm: true}, Kind: standbySite, For: 2 * time.Minute},
				{When: Trigger{Delay: 30 * time.Second}, Kind: StopNode, Target: Standby, For: away, Choice: seed},
				{When: Trigger{Delay: 3 * time.Minute}, Kind: PowerLoss, Target: Primary, For: time.Minute},
			}}, Brief)
			require.Nil(t, r.Violation, r.Report(reportLines))
			assert.Equal(t, 3, r.Injected)
		})
	}
}
