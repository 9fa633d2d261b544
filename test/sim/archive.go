package sim

import (
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/test/sim/machine"
)

// This file checks that a restore without options finds the latest timeline, and all its WAL. PostgreSQL asks the
// archive for one history file after the other, and takes the last one before a gap.

// ArchiveAway has archive_command fail, while the primary writes more than wal_keep_size and all nodes make
// checkpoints.
const ArchiveAway Kind = "archive away"

const (
	archiveAwayWAL         = 1<<30 + 100<<20
	archiveAwayCheckpoints = 15 * time.Second // the time between them
)

// archiveWait bounds the wait for the archive, once all nodes stream. A monitor looks at the archive once a minute, and
// an archive that refuses a file takes some seconds for that.
const archiveWait = 5 * time.Minute

// withArchive gives most setups an archive, as most production clusters have one.
func (s Setup) withArchive(r *machine.Rand) Setup {
	s.Archive = r.Chance(0.7)
	s.ArchiveRefuses = s.Archive && r.Chance(0.5)
	s.ArchiveRestores = s.Archive && r.Chance(0.7)
	return s
}

// withArchiveAway takes the archive away before an episode, in half of the plans that have one. The episode begins when
// the standbys would have removed WAL.
func (p Plan) withArchiveAway(r *machine.Rand) Plan {
	at := r.IntN(len(p.Faults))
	for at > 0 && !p.Faults[at].When.Calm {
		at--
	}
	if !p.Setup.Archive || !p.Faults[at].When.Calm || r.Chance(0.5) {
		return p
	}
	p.Faults[at].When.Delay += 3 * archiveAwayCheckpoints
	p.Faults = slices.Insert(p.Faults, at, Fault{
		When: Trigger{Calm: true}, Kind: ArchiveAway, Target: Primary, For: r.Between(time.Minute, 10*time.Minute),
	})
	return p
}

func takeArchiveAway(i *injection) func() {
	i.postgres.SetArchiveDown(true)
	if primary := i.primary(); primary != nil {
		i.postgres.Load(primary.Node, archiveAwayWAL)
	}
	away := true
	var checkpoints func()
	checkpoints = func() {
		for _, n := range i.nodes {
			i.postgres.Checkpoint(n.Node)
		}
		if away {
			i.world.After(archiveAwayCheckpoints, checkpoints)
		}
	}
	i.world.After(archiveAwayCheckpoints, checkpoints)
	return func() {
		away = false
		i.postgres.SetArchiveDown(false)
	}
}

// expectArchive checks that the archive's history files lead from the first timeline to the primary's, and that it gets
// every segment that is complete by now. Then nothing may stay behind.
func (c *cluster) expectArchive() {
	if !c.plan.Setup.Archive || c.primary() == nil {
		return
	}
	owed := c.postgres.Unarchived(c.primary().Node)
	c.postgres.Load(c.primary().Node, 20<<20) // segments stay kept until one of this timeline is archived
	for _, expected := range []struct {
		check Check
		fault func() string
	}{
		{ArchiveGap, c.archiveGap},
		{ArchiveLacks, func() string { return c.lacksSegments(owed) }},
		{ArchiveBurden, c.archiveBurden},
	} {
		if expected.check == ArchiveBurden { // a closed standby cannot be asked, and keeps its segments until it opens
			c.pollUntil(longestBatchJob+time.Minute, func() bool {
				return !slices.ContainsFunc(c.nodes, func(n *node) bool { return c.postgres.IsClosed(n.Node) })
			})
		}
		if !c.pollUntil(archiveWait, func() bool { return expected.fault() == "" }) {
			c.violate(expected.check, "%s after the recovery: %s", archiveWait, expected.fault())
			return
		}
	}
}

// lacksSegments says which of these segments the archive lacks; empty if there is none. A noted gap excuses them once
// a disk is lost, or if the agent cannot tell a file that the archive refuses from one that it has.
func (c *cluster) lacksSegments(owed []string) string {
	primary := c.primary()
	if primary == nil {
		return "there is no primary"
	}
	gaps := c.pacemaker.ArchiveGaps(primary.Node)
	mayStay := c.plan.Setup.ArchiveRefuses && !c.plan.Setup.ArchiveRestores ||
		slices.ContainsFunc(c.plan.Faults, func(f Fault) bool { return slices.Contains(diskKinds, f.Kind) })
	lacks := slices.DeleteFunc(c.postgres.Unarchived(primary.Node), func(name string) bool {
		return !slices.Contains(owed, name) || mayStay && slices.ContainsFunc(gaps, func(g crm.ArchiveGap) bool {
			return g.From[8:] <= name[8:] && name[8:] < g.To[8:]
		})
	})
	if len(lacks) == 0 {
		return ""
	}
	return fmt.Sprintf("it lacks %d segments from %s to %s; the noted gaps are %v", len(lacks), lacks[0],
		lacks[len(lacks)-1], gaps)
}

// archiveBurden says what is left of an outage although the archive is complete; empty if there is nothing.
func (c *cluster) archiveBurden() string {
	primary := c.primary()
	if primary == nil || len(c.postgres.Unarchived(primary.Node)) > 0 {
		return ""
	}
	if gaps := c.pacemaker.ArchiveGaps(primary.Node); len(gaps) > 0 {
		if !c.plan.Setup.ArchiveRestores { // it cannot be known
			return ""
		}
		return fmt.Sprintf("the noted gaps are %v", gaps)
	}
	for _, n := range c.nodes {
		if kept := c.postgres.KeptSegments(n.Node); kept > 0 {
			return fmt.Sprintf("%s keeps %d segments", n.Name, kept)
		}
	}
	return ""
}

// archiveGap says why the search for the latest timeline does not end at the primary's; empty if it does.
func (c *cluster) archiveGap() string {
	primary := c.primary()
	if primary == nil {
		return "there is no primary"
	}
	want, latest := c.postgres.History(primary.Node), wal.History{Timeline: 1}
	for {
		next, found := c.postgres.ArchivedHistory(latest.Timeline + 1)
		if !found {
			break
		}
		latest = next
	}
	if latest.Same(want) {
		return ""
	}
	return fmt.Sprintf("it ends at timeline %d with the ancestors %v, expected %d with %v", latest.Timeline,
		latest.Ancestors, want.Timeline, want.Ancestors)
}

// checkPlaceholders checks that no such search ends at a placeholder, with which a standby does not start.
func (c *cluster) checkPlaceholders() {
	for _, t := range c.postgres.ArchivedTimelines() {
		h, _ := c.postgres.ArchivedHistory(t)
		if _, next := c.postgres.ArchivedHistory(t + 1); h.IsPlaceholder() && !next {
			c.violate(ArchiveGap, "the archive has the placeholder of timeline %d, and no file for the next one", t)
		}
	}
}
