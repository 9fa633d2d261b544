package syncrep

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
)

// cannotStream is the value of attribute.KeepsList on a standby that reaches the primary, and is too far behind to
// stream.
const cannotStream = "lost-wal"

// NoteCannotStream tells the primary that commits need not wait for this standby: it needs a re-clone, or has WAL to
// replay first. PrepareStandby takes that back.
//
// Example: n1 needs 1 of n2, and has removed the WAL that n2 needs next. Pacemaker shows n2 as running, so it would not
// count as away, and commits would wait even with sync=prefer. A standby that cannot reach the primary says nothing:
// that may be the primary's fault, and a failover must then stay possible.
func (c *Changer) NoteCannotStream(ctx context.Context) {
	if published, _ := c.Attributes.Last(attribute.KeepsList); !c.Records.KeepsList() || published == cannotStream {
		return
	}
	ctx, cancel := timing.Part(ctx, timing.MonitorShare)
	defer cancel()
	if err := c.publish(ctx, cannotStream); err != nil {
		c.Log.Infof("commits may wait for this standby: %v", err)
	}
}

// publish writes keeps-list. Commits may depend on its value, so the cache must be right even if this action is killed.
func (c *Changer) publish(ctx context.Context, value string) error {
	c.Attributes.Doubt(attribute.KeepsList)
	return c.Attributes.Write(ctx, attribute.KeepsList, value)
}

// unableToStream returns the standbys that do not stream, and have said so by NoteCannotStream. They count as away.
func (c *Changer) unableToStream(ctx context.Context, set election.StandbySet) []string {
	silent := action.Without(set.Others, slices.Concat(set.Streams, set.Away)...)
	if len(silent) == 0 {
		return nil
	}
	// Without an answer, commits still wait.
	published, _ := c.CRM.PrivateOfAll(ctx, c.Req.Attribute(attribute.KeepsList.Name))
	return slices.DeleteFunc(silent, func(node string) bool { return published[node] != cannotStream })
}

// PrepareStandby sets the list of a streaming standby to the other nodes, so that commits wait for them right after a
// promotion. The new primary may shorten the list then. Only the first monitor has work to do, and the first monitor
// after a change of the nodes.
//
// Example: n1 shortens its list to ANY 1 (n2), and later hands over to n2. Then n2 is lost. If n1 were promoted with
// its old setting, commits would wait for n2 although n3 streams.
func (c *Changer) PrepareStandby(ctx context.Context, status query.Status) {
	if !c.Records.KeepsList() || !c.Req.Recurring() {
		return
	}
	ctx, cancel := timing.ForSlowStep(ctx, timing.MonitorShare)
	defer cancel()
	excluded := c.excluded(ctx)
	owner, unknown := c.owner(ctx, status)
	c.mark(ctx, owner, status)
	inputs := fmt.Sprint(c.Conf.WantedList(), excluded, owner.isTheirs, owner.hidden)
	published, _ := c.Attributes.Last(attribute.KeepsList)
	if published == attribute.ListPrepared && c.State.Get().ListReadyFor == inputs {
		return
	}
	var err error
	switch {
	case owner.hidden != "":
		err = c.giveWay(ctx)
	case !owner.isTheirs:
		err = c.prepareList(ctx, status, excluded)
	}

	// The attribute comes last: the primary adds this node to its list only when it finds the attribute.
	if err == nil {
		err = c.publish(ctx, attribute.ListPrepared)
	}
	if err == nil {
		c.State.Update(func(st *State) { st.ListReadyFor = inputs })
	}
	if err := errors.Join(err, unknown); err != nil {
		c.Log.Infof("this standby's synchronous_standby_names is not ready for a promotion yet: %v", err)
	}
}

// prepareList sets a standby's list.
func (c *Changer) prepareList(ctx context.Context, status query.Status, excluded []string) error {
	self, err := c.Req.NodeName(ctx)
	if err != nil {
		return err
	}
	cluster, err := c.CRM.State(ctx)
	if err != nil {
		return err
	}
	var others []string
	for _, node := range c.standbyNodes(cluster, self) {
		others = append(others, node.Name)
	}
	others = c.withOutsiders(self, others)
	want := c.Conf.SyncSpec.Rule(self, c.Conf.SyncSpec.Eligible(others, excluded))
	have, err := election.RuleFor(status.SynchronousStandbyNames, self, nil, nil)
	differs := err != nil || !have.Same(want)
	if !c.Conf.ListUnknown() && len(want.Of) > 0 && differs {
		if err := c.setList(ctx, want); err != nil && !c.isListFixed(ctx) {
			return err
		}
	}
	return nil
}

// BeginAlone empties the list before a promotion whose record says that the new primary is alone.
func (c *Changer) BeginAlone(ctx context.Context, self string) {
	if err := c.setList(ctx, election.AloneRule(self)); err != nil {
		c.Log.Infof("commits may wait for standbys that are lost: %v", err)
	}
}

// PrepareForPromotion makes sure that a new primary does not begin alone; whether it may be alone is decided
// afterwards. rule is the rule of the candidate's setting, and before is the record from before the promotion.
//
// Example: somebody empties the setting on the standby n2, and n2 is promoted before a monitor has set it again. n2
// would acknowledge commits alone, although no other node has stored a record that says so.
func (c *Changer) PrepareForPromotion(ctx context.Context, rule election.Rule, before *election.Record) error {
	withData := slices.DeleteFunc(action.Without(c.Req.Notify.Available, rule.Primary), c.onlyVotes)
	others := c.withOutsiders(rule.Primary, withData)
	if !c.Records.KeepsList() || !rule.IsAlone() || len(others) == 0 {
		return nil
	}
	err := c.setList(ctx, c.Conf.SyncSpec.Rule(rule.Primary, c.Conf.SyncSpec.Eligible(others, c.excluded(ctx))))
	if err == nil {
		return nil
	}

	// The setting cannot be changed. With the guard, only a primary that was alone before may stay alone.
	guarded := c.Conf.SyncGuard && before.Synchronous()
	wasAloneItself := before.Alone() && before.PromotedLast(rule.Primary)
	if guarded && !wasAloneItself {
		return fmt.Errorf("its synchronous_standby_names is empty, expected the other nodes: %w", err)
	}
	c.Log.Warnf("this primary starts without a synchronous standby: %v", err)
	return nil
}
