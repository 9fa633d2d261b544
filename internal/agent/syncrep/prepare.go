package syncrep

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
)

// attrKeepsList is the private attribute that says that a node's agent supports the parameter sync, and has prepared its setting.
const attrKeepsList = "keeps-list"

// cannotStream is that attribute's value on a standby that reaches the primary, and is too far behind to stream. The text is the one
// that older agents know; still older ones take any value for yes.
const cannotStream = "lost-wal"

// NoteCannotStream tells the primary that commits need not wait for this standby: it needs a re-clone, or has WAL to replay first.
// PrepareStandby takes that back.
func (sy *Keeper) NoteCannotStream(ctx context.Context) {
	if !sy.Records.KeepsList() || sy.State.Get().ListReadyFor == cannotStream {
		return
	}
	ctx, cancel := timing.Part(ctx, timing.MonitorShare)
	defer cancel()
	sy.State.Save(func(st *State) { st.ListReady = false }) // first: the attribute may be set even after an error
	if err := sy.CRM.SetPrivate(ctx, sy.Req.Node(), sy.Req.Attribute(attrKeepsList), cannotStream); err != nil {
		sy.Log.Infof("commits may wait for this standby: %v", err)
		return
	}
	sy.State.Update(func(st *State) { st.ListReadyFor = cannotStream })
}

// unableToStream returns the standbys that do not stream and have said so. They count as away.
func (sy *Keeper) unableToStream(ctx context.Context, c election.StandbySet) []string {
	silent := action.Without(c.Others, slices.Concat(c.Streams, c.Away)...)
	if len(silent) == 0 {
		return nil
	}
	published, _ := sy.CRM.PrivateOfAll(ctx, sy.Req.Attribute(attrKeepsList)) // without an answer commits go on waiting
	return slices.DeleteFunc(silent, func(node string) bool { return published[node] != cannotStream })
}

// PrepareStandby sets the list of a streaming standby to the other nodes, so that commits wait for them right after a promotion.
// The new primary may shorten it then. Only the first monitor has work to do, and one after a change of the nodes.
func (sy *Keeper) PrepareStandby(ctx context.Context, status query.Status) {
	if !sy.Records.KeepsList() || !sy.Req.Recurring() {
		return
	}
	ctx, cancel := timing.ForSlowStep(ctx, timing.MonitorShare)
	defer cancel()
	excluded := sy.excluded(ctx)
	inputs := sy.Conf.WantedList() + strings.Join(excluded, " ")
	if st := sy.State.Get(); st.ListReady && st.ListReadyFor == inputs {
		return
	}
	if err := sy.prepareList(ctx, status, excluded); err != nil {
		sy.Log.Infof("this standby's synchronous_standby_names is not ready for a promotion yet: %v", err)
		return
	}
	sy.State.Update(func(st *State) { st.ListReady, st.ListReadyFor = true, inputs })
}

// prepareList sets a standby's list and publishes keeps-list.
func (sy *Keeper) prepareList(ctx context.Context, status query.Status, excluded []string) error {
	self, err := sy.Req.NodeName(ctx)
	if err != nil {
		return err
	}
	s, err := sy.CRM.State(ctx)
	if err != nil {
		return err
	}
	var others []string
	for _, node := range sy.standbyNodes(s, self) {
		others = append(others, node.Name)
	}
	others = sy.withOutsiders(self, others)
	want := sy.Conf.SyncSpec.Rule(self, sy.Conf.SyncSpec.Eligible(others, excluded))
	have, err := election.RuleFor(status.SynchronousStandbyNames, self, nil, nil)
	if !sy.Conf.ListUnknown() && len(want.Of) > 0 && (err != nil || !have.Same(want)) {
		if err := sy.setList(ctx, want); err != nil && !sy.isListFixed(ctx) {
			return err
		}
	}
	return sy.CRM.SetPrivate(ctx, self, sy.Req.Attribute(attrKeepsList), "yes")
}

// BeginAlone empties the list before a promotion whose record says so.
func (sy *Keeper) BeginAlone(ctx context.Context, self string) {
	if err := sy.setList(ctx, election.AloneRule(self)); err != nil {
		sy.Log.Infof("commits may wait for standbys that are lost: %v", err)
	}
}

// PrepareForPromotion makes sure that a new primary does not begin alone; whether it may be is decided afterwards. If the setting
// cannot be changed, only a primary that was alone before may stay so.
func (sy *Keeper) PrepareForPromotion(ctx context.Context, rule election.Rule, before *election.Record) error {
	others := sy.withOutsiders(rule.Primary, slices.DeleteFunc(action.Without(sy.Req.Notify.Available, rule.Primary), sy.onlyVotes))
	if !sy.Records.KeepsList() || !rule.IsAlone() || len(others) == 0 {
		return nil
	}
	err := sy.setList(ctx, sy.Conf.SyncSpec.Rule(rule.Primary, sy.Conf.SyncSpec.Eligible(others, sy.excluded(ctx))))
	if err == nil {
		return nil
	}
	if sy.Conf.SyncGuard && before.Synchronous() && (!before.Alone() || !before.PromotedLast(rule.Primary)) {
		return fmt.Errorf("its synchronous_standby_names is empty, expected the other nodes: %w", err)
	}
	sy.Log.Warnf("this primary starts without a synchronous standby: %v", err)
	return nil
}
