package crm

import (
	"context"
	"strings"
	"time"
)

// CrashedID is the id of the constraint that keeps a crashed primary down while a standby takes over.
func CrashedID(clone, node string) string { return crashedPrefix + clone + "-on-" + node }

const crashedPrefix = "pgsqlms-crashed-"

// IsCrashed says whether an id is CrashedID's, or that of its rule, by which crm_mon names the ban.
func IsCrashed(id string) bool { return strings.HasPrefix(id, crashedPrefix) }

// KeepCrashedDown makes that constraint, which ends by itself at a time. Pacemaker begins to act on it at once.
func (c *Cluster) KeepCrashedDown(ctx context.Context, clone, node string, until time.Time) error {
	return c.banUntil(ctx, CrashedID(clone, node), clone, node, "", until)
}

// LetCrashedStart takes the constraint of KeepCrashedDown away. One that is not there is fine.
func (c *Cluster) LetCrashedStart(ctx context.Context, clone, node string) error {
	return c.unban(ctx, CrashedID(clone, node))
}
