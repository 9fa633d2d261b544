package sim

import (
	"fmt"
	"time"

	"pgsqlms/internal/wal"
	"pgsqlms/test/sim/machine"
)

// This file checks that a restore without options finds the latest timeline. PostgreSQL asks the archive for one
// history file after the other, and takes the last one before a gap.

// archiveWait bounds the wait for the history files, once all nodes stream. A monitor looks at the archive once a
// minute, and an archive that refuses a file takes some seconds for that.
const archiveWait = 5 * time.Minute

// withArchive gives most setups an archive, as most production clusters have one.
func (s Setup) withArchive(r *machine.Rand) Setup {
	s.Archive = r.Chance(0.7)
	s.ArchiveRefuses = s.Archive && r.Chance(0.5)
	return s
}

// expectArchive checks that the archive's history files lead from the first timeline to the primary's.
func (c *cluster) expectArchive() {
	if !c.plan.Setup.Archive || c.primary() == nil {
		return
	}
	if !c.pollUntil(archiveWait, func() bool { return c.archiveGap() == "" }) {
		c.violate(ArchiveGap, "%s after the recovery: %s", archiveWait, c.archiveGap())
	}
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
