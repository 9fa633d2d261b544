package agent

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/query"
)

// recallConstraints finds this node's own bans in the CIB, in the first start after a boot. The files that recorded
// them are gone then, and the bans would be left in place.
func (a *agent) recallConstraints(ctx context.Context) {
	if !a.State.IsNew() || a.Req.Node() == "" {
		return
	}
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	cib, err := a.CRM.CIB(ctx)
	if err != nil {
		return // removeStaleBans finds it later
	}
	a.Delay.Note(cib)
	resource, _ := cib.Resource(a.Req.Instance)
	for _, l := range cib.Locations {
		switch l.ID {
		case crm.PromotionBanID(resource.Clone, a.Req.Node()):
			a.Ballots.NoteBan(resource.Clone)
		case crm.CrashedID(resource.Clone, a.Req.Node()):
			a.Crashes.RecallKeptDown(resource.Clone)
		}
	}
}

// startOrRepair is the action start. If it fails, Pacemaker bans the node, so only a process that is left now can try
// again.
//
// With the parameter repair, that process clears the failures when a start may succeed. The stop of a banned node
// leaves it, too, if no primary is left, because a start may have been killed.
func (a *agent) startOrRepair(ctx context.Context) (ocf.ExitCode, error) {
	code, err := a.start(ctx)
	if !a.Storage.HasHung() {
		a.Archive.MakeRoom(ctx)
	}
	if code != ocf.Success {
		a.Divergence.AfterFailedStart(ctx)
		a.SelfTest.AfterFailure(ctx, err)
	}
	return code, err
}

// takeUpLeftovers looks after what commands and repairs on other nodes have left behind.
func (a *agent) takeUpLeftovers(ctx context.Context, status query.Status) {
	switch scores := a.Scores.Last(); {
	case status.InRecovery:
		a.Leftovers.MonitorStandby(ctx, status.Streams())
	case a.Req.RolePromoted() && !system.Within(a.Host, a.Server.PromotedAt(), leftoversAfter):
		a.Leftovers.MonitorPrimary(ctx, len(scores.Ready) >= len(scores.Nodes)-1)
	}
}

// leftoversAfter is how long a new primary leaves them alone, while the clients return.
const leftoversAfter = 2 * time.Second

// staleBanAge is how long the CIB must have been unchanged before removeStaleBans reads it. A crashed primary's ban is
// meant to have expired by then, and a failover is over.
const staleBanAge = 30 * time.Second

// removeStaleBans removes bans that the agent which made them will not remove. A deleted one can come back with the CIB
// of another partition. And a node runs no action while it is banned, so after a reboot its ban lasts until it expires
// by the DC's clock, which may be far behind.
//
// It costs one query after each change of the configuration, and none otherwise.
func (a *agent) removeStaleBans(ctx context.Context) {
	err := a.Records.OncePerCIB(staleBanAge, func() error {
		ctx, cancel := context.WithTimeout(ctx, min(timing.MonitorQueryTimeout, time.Until(a.Req.Deadline)/2))
		defer cancel()
		cib, err := a.CRM.CIB(ctx)
		if err != nil || !cib.MayConfigure() {
			return err
		}
		a.Delay.Note(cib)
		resource, _ := cib.Resource(a.Req.Instance)
		for _, l := range cib.Locations {
			switch l.ID {
			case crm.PromotionBanID(resource.Clone, a.Req.Node()):
				a.Ballots.NoteBan(resource.Clone) // the next monitor removes it if attrd answers
			case crm.CrashedID(resource.Clone, l.Node):
				err = errors.Join(err, a.Crashes.RemoveLeftoverConstraint(ctx, cib, resource.Clone, l.Node))
			}
		}
		return err
	})
	if err != nil {
		a.Log.Infof("the next monitor checks for leftover constraints again: %v", err)
	}
}
