package crm

import (
	"context"
	"strings"
	"time"
)

// CrashedID returns the id of the constraint that keeps a crashed primary down while a standby takes over.
func CrashedID(clone, node string) string { return crashedPrefix + clone + "-on-" + node }

const crashedPrefix = "pgsqlms-crashed-"

// IsCrashed reports whether id is a CrashedID, or the id of its rule, by which crm_mon names the ban.
func IsCrashed(id string) bool { return strings.HasPrefix(id, crashedPrefix) }

// KeepCrashedDown creates the constraint named by CrashedID, which expires at until. Pacemaker acts on it at once.
func (c *Cluster) KeepCrashedDown(ctx context.Context, clone, node string, until time.Time) error {
	return c.banUntil(ctx, CrashedID(clone, node), clone, node, "", until)
}

// LetCrashedStart removes the constraint of KeepCrashedDown. A missing one is not an error.
func (c *Cluster) LetCrashedStart(ctx context.Context, clone, node string) error {
	return c.unban(ctx, CrashedID(clone, node))
}
