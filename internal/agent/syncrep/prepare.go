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
func (sy *Keeper) NoteCannotStream(ctx context.Context) {
	if published, _ := sy.Attributes.Last(attribute.KeepsList); !sy.Records.KeepsList() || published == cannotStream {
		return
	}
	ctx, cancel := timing.Part(ctx, timing.MonitorShare)
	defer cancel()
	if err := sy.publish(ctx, cannotStream); err != nil {
		sy.Log.Infof("commits may wait for this standby: %v", err)
	}
}

// publish writes keeps-list. Commits may depend on its value, so the cache must be right even if this action is killed.
func (sy *Keeper) publish(ctx context.Context, value string) error {
	sy.Attributes.Doubt(attribute.KeepsList)
	return sy.Attributes.Write(ctx, attribute.KeepsList, value)
}

// unableToStream returns the standbys that do not stream, and have said so by NoteCannotStream. They count as away.
func (sy *Keeper) unableToStream(ctx context.Context, set election.StandbySet) []string {
	silent := action.Without(set.Others, slices.Concat(set.Streams, set.Away)...)
	if len(silent) == 0 {
		return nil
	}
	// Without an answer, commits still wait.
	published, _ := sy.CRM.PrivateOfAll(ctx, sy.Req.Attribute(attribute.KeepsList.Name))
	return slices.DeleteFunc(silent, func(node string) bool { return published[node] != cannotStream })
}

// PrepareStandby sets the list of a streaming standby to the other nodes, so that commits wait for them right after a
// promotion. The new primary may shorten the list then. Only the first monitor has work to do, and the first monitor
// after a change of the nodes.
//
// Example: n1 shortens its list to ANY 1 (n2), and later hands over to n2. Then n2 is lost. If n1 were promoted with
// its old setting, commits would wait for n2 although n3 streams.
func (sy *Keeper) PrepareStandby(ctx context.Context, status query.Status) {
	if !sy.Records.KeepsList() || !sy.Req.Recurring() {
		return
	}
	ctx, cancel := timing.ForSlowStep(ctx, timing.MonitorShare)
	defer cancel()
	excluded := sy.excluded(ctx)
	owner, unknown := sy.owner(ctx, status)
	sy.mark(ctx, owner, status)
	inputs := fmt.Sprint(sy.Conf.WantedList(), excluded, owner.isTheirs, owner.hidden)
	published, _ := sy.Attributes.Last(attribute.KeepsList)
	if published == attribute.ListPrepared && sy.State.Get().ListReadyFor == inputs {
		return
	}
	var err error
	switch {
	case owner.hidden != "":
		err = sy.giveWay(ctx)
	case !owner.isTheirs:
		err = sy.prepareList(ctx, status, excluded)
	}

	// The attribute comes last: the primary adds this node to its list only when it finds the attribute.
	if err == nil {
		err = sy.publish(ctx, attribute.ListPrepared)
	}
	if err == nil {
		sy.State.Update(func(st *State) { st.ListReadyFor = inputs })
	}
	if err := errors.Join(err, unknown); err != nil {
		sy.Log.Infof("this standby's synchronous_standby_names is not ready for a promotion yet: %v", err)
	}
}

// prepareList sets a standby's list.
func (sy *Keeper) prepareList(ctx context.Context, status query.Status, excluded []string) error {
	self, err := sy.Req.NodeName(ctx)
	if err != nil {
		return err
	}
	cluster, err := sy.CRM.State(ctx)
	if err != nil {
		return err
	}
	var others []string
	for _, node := range sy.standbyNodes(cluster, self) {
		others = append(others, node.Name)
	}
	others = sy.withOutsiders(self, others)
	want := sy.Conf.SyncSpec.Rule(self, sy.Conf.SyncSpec.Eligible(others, excluded))
	have, err := election.RuleFor(status.SynchronousStandbyNames, self, nil, nil)
	differs := err != nil || !have.Same(want)
	if !sy.Conf.ListUnknown() && len(want.Of) > 0 && differs {
		if err := sy.setList(ctx, want); err != nil && !sy.isListFixed(ctx) {
			return err
		}
	}
	return nil
}

// BeginAlone empties the list before a promotion whose record says that the new primary is alone.
func (sy *Keeper) BeginAlone(ctx context.Context, self string) {
	if err := sy.setList(ctx, election.AloneRule(self)); err != nil {
		sy.Log.Infof("commits may wait for standbys that are lost: %v", err)
	}
}

// PrepareForPromotion makes sure that a new primary does not begin alone; whether it may be alone is decided
// afterwards. rule is the rule of the candidate's setting, and before is the record from before the promotion.
//
// Example: somebody empties the setting on the standby n2, and n2 is promoted before a monitor has set it again. n2
// would acknowledge commits alone, although no other node has stored a record that says so.
func (sy *Keeper) PrepareForPromotion(ctx context.Context, rule election.Rule, before *election.Record) error {
	withData := slices.DeleteFunc(action.Without(sy.Req.Notify.Available, rule.Primary), sy.onlyVotes)
	others := sy.withOutsiders(rule.Primary, withData)
	if !sy.Records.KeepsList() || !rule.IsAlone() || len(others) == 0 {
		return nil
	}
	err := sy.setList(ctx, sy.Conf.SyncSpec.Rule(rule.Primary, sy.Conf.SyncSpec.Eligible(others, sy.excluded(ctx))))
	if err == nil {
		return nil
	}

	// The setting cannot be changed. With the guard, only a primary that was alone before may stay alone.
	guarded := sy.Conf.SyncGuard && before.Synchronous()
	wasAloneItself := before.Alone() && before.PromotedLast(rule.Primary)
	if guarded && !wasAloneItself {
		return fmt.Errorf("its synchronous_standby_names is empty, expected the other nodes: %w", err)
	}
	sy.Log.Warnf("this primary starts without a synchronous standby: %v", err)
	return nil
}
