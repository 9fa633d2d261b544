package sim

import (
	"slices"
	"time"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/test/sim/machine"
)

// The changes of sites, with another site that never answers. No fault begins during one, but earlier ones may go on.
const (
	SiteFollow  Kind = "pgsqlms site follow"
	SitePromote Kind = "pgsqlms site promote"
)

var siteCommands = map[Kind]func(*cluster){SiteFollow: (*cluster).followSite, SitePromote: (*cluster).promoteSite}

const (
	otherSite = "far"

	// siteWait bounds each step of a change of sites, beside some monitors.
	siteWait = 3 * time.Minute
)

// siteRole is the cluster's role among the sites.
type siteRole int

const (
	activeSite   siteRole = iota
	changingSite          // a command has begun, or has failed
	standbySite
)

// addSiteEpisodes makes the cluster a standby site for some episodes.
func (g *generator) addSiteEpisodes() {
	g.next = Trigger{Calm: true}
	if g.Chance(0.5) { // a node misses the change, and perhaps the takeover
		f := g.add(machine.Pick(g.Rand, PowerLoss, StopNode, StandbyMode))
		f.Target, f.For = machine.Pick(g.Rand, Primary, Running),
			g.Between(0, machine.Pick(g.Rand, time.Minute, 10*time.Minute))
		g.next = Trigger{Calm: true, Delay: time.Second}
	}
	g.add(SiteFollow)
	for range 1 + g.IntN(2) {
		g.addEpisode()
	}
	g.next = Trigger{Calm: true}
	g.add(SitePromote)
}

// awaitSiteStep waits for the result of a step, with an administrator who repairs what is in the way.
func (c *cluster) awaitSiteStep(done func() bool) bool {
	return c.attendUntil(c.atLeastMonitors(siteWait, 6), done)
}

// mayChangeSite reports whether the commands would go ahead. The administrator also waits until each fenced node has
// lost its power, and for a majority: otherwise the nodes that miss the change could have a quorum.
func (c *cluster) mayChangeSite() bool {
	return c.pacemaker.Idle() && !c.inMaintenance() && c.commands == 0 && c.pendingFences == 0 &&
		c.world.Elapsed() > c.lastFault+noticedWithin && 2*len(c.members()) > len(c.nodes) &&
		!slices.ContainsFunc(c.pacemaker.State(c.console()).Nodes, func(n crm.Node) bool { return n.Unclean })
}

// followSite is the command for a cluster with a primary. It does nothing if it would be refused.
func (c *cluster) followSite() {
	if c.site == activeSite && c.attendUntil(calmWait, func() bool { return c.mayChangeSite() && c.primary() != nil }) {
		c.primary().askedToHandOver = true
		c.leadToSite()
	}
}

// leadToSite takes the steps of site follow, and reports whether they have succeeded. It then waits until the CIB is
// saved, since Pacemaker may otherwise lose the whole change.
func (c *cluster) leadToSite() bool {
	c.site = changingSite
	c.pacemaker.RaiseAdminEpoch(c.console())
	c.pacemaker.BanSite(c.console(), true)
	if !c.awaitSiteStep(func() bool {
		return !c.anyWritable() && len(c.pacemaker.Promoted()) == 0 && c.pacemaker.Idle()
	}) {
		return false
	}
	c.forgetRecord()
	c.pacemaker.SetRemotePrimary(c.console(), otherSite)
	if !c.awaitSiteStep(func() bool { return c.allLedTo(otherSite) }) {
		return false
	}
	c.site = standbySite
	c.world.Notef("the cluster is a standby site")
	return true
}

// forgetRecord deletes the record. A primary may then go on alone without telling a node, until that node is informed
// again.
func (c *cluster) forgetRecord() {
	c.pacemaker.SetRecord(c.console(), "")
	for _, n := range c.nodes {
		n.setAside = true
	}
	for _, n := range c.members() {
		c.pacemaker.SetScore(c.console(), n.Node, 0)
	}
}

// members returns the nodes that the console shows as online.
func (c *cluster) members() []*node {
	state := c.pacemaker.State(c.console())
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool {
		shown, _ := state.Node(n.Name)
		return !shown.Online
	})
}

// allLedTo reports whether each member has saved that value of remote_primary, and each server that answers goes by it.
func (c *cluster) allLedTo(site string) bool {
	return c.pacemaker.Idle() && !slices.ContainsFunc(c.members(), func(n *node) bool {
		return c.pacemaker.SavedRemotePrimary(n.Node) != site ||
			n.server.answers() && conninfo.RouteOf(c.postgres.Setting(n.Node, "primary_conninfo")).Primary != site
	})
}

// promoteSite makes a standby site the active one. The faults end first, but for nodes that stay away and for the
// cluster's properties. If the command fails or is refused, all of them end, and it has to succeed after another site
// follow.
func (c *cluster) promoteSite() {
	if c.site == activeSite {
		return
	}
	c.reach(NextFault)
	c.endFaults(func(f Fault) bool {
		return !describe(f.Kind).takesNodeAway && (f.For != Forever || !describe(f.Kind).standing)
	})
	c.lastFault = c.world.Elapsed()
	if c.site == standbySite && c.takeOver() {
		return
	}
	c.endFaults(func(Fault) bool { return true })
	c.lastFault = c.world.Elapsed()
	if !c.awaitSiteStep(c.mayChangeSite) || !c.leadToSite() || !c.takeOver() {
		c.violate(NoTakeover, "%s", c.describe())
	}
}

// takeOver takes the steps of site promote, and reports whether they have succeeded.
func (c *cluster) takeOver() bool {
	if !c.awaitSiteStep(func() bool { return c.mayChangeSite() && c.siteTarget() != nil }) {
		return false
	}
	target := c.siteTarget()
	c.giveUpAbsentWAL()
	c.site = changingSite
	c.pacemaker.RaiseAdminEpoch(c.console())
	c.pacemaker.SetRemotePrimary(c.console(), "")
	if !c.awaitSiteStep(func() bool { return c.allLedTo("") }) {
		return false
	}
	c.forgetRecord()
	announced := c.members()
	c.announceTakeover("yes")
	if !c.awaitSiteStep(func() bool { return c.isTakeoverAnnounced(announced) }) {
		return false
	}
	c.pacemaker.SetScore(c.console(), target.Node, election.ScoreFirstStart)
	c.pacemaker.RaiseAdminEpoch(c.console())
	c.pacemaker.BanSite(c.console(), false)
	if !c.awaitSiteStep(c.hasFirstRecord) {
		return false
	}
	c.announceTakeover("")
	c.site = activeSite
	c.result.Takeovers++
	return true
}

// hasFirstRecord reports whether there is a primary, and all members have saved a record. A first one that is lost
// counts as deleted.
func (c *cluster) hasFirstRecord() bool {
	return c.primary() != nil && c.pacemaker.Record(c.console()) != "" &&
		!slices.ContainsFunc(c.members(), func(n *node) bool { return !c.pacemaker.HasSavedRecord(n.Node) })
}

func (c *cluster) announceTakeover(value string) {
	for _, n := range c.members() {
		c.pacemaker.SetPrivate(c.console(), n.Node, crm.TakeoverAttribute(c.resource), value)
	}
}

func (c *cluster) isTakeoverAnnounced(nodes []*node) bool {
	return !slices.ContainsFunc(nodes, func(n *node) bool {
		return c.pacemaker.Private(c.console(), n.Node, crm.TakeoverAttribute(c.resource)) == ""
	})
}

// siteHolders returns the nodes whose WAL the command takes into account.
func (c *cluster) siteHolders() []*node {
	return slices.DeleteFunc(c.members(), func(n *node) bool { return !n.server.answers() || c.showsDivergence(n) })
}

// siteTarget returns the standby with the most WAL that may be the primary, or nil.
func (c *cluster) siteTarget() (best *node) {
	state := c.pacemaker.State(c.console())
	for _, n := range c.siteHolders() {
		shown, _ := state.Node(n.Name)
		if c.mayBePrimary(n) && survey.RunsResources(shown) &&
			(best == nil || c.postgres.End(n.Node).LSN > c.postgres.End(best.Node).LSN) {
			best = n
		}
	}
	return best
}

// checkStandbySite reports a node that takes writes at a standby site. The checks of progress are silent there.
func (c *cluster) checkStandbySite() {
	if c.site == activeSite {
		return
	}
	c.progress.lastSeen[SiteFollow] = c.world.Elapsed()
	if c.site == standbySite && c.anyWritable() {
		c.violate(SitePromoted, "%s", c.describe())
	}
}
