package syncrep

import (
	"context"
	"fmt"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
)

// attrKeepsList is a private node attribute: the node's agent knows the parameter sync, and has prepared its setting.
const attrKeepsList = "keeps-list"

// PrepareStandby is for a standby that streams: the setting that it would have as a primary waits for the others, and may be narrowed
// then. It costs nothing after the first monitor.
func (sy *Keeper) PrepareStandby(ctx context.Context, status pg.Status) {
	m := sy.state.Get()
	if !sy.records.KeepsList() || !sy.req.Recurring() || m.ListReady && m.ListReadyFor == sy.conf.WantedList() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	if err := sy.makeListReady(ctx, status); err != nil {
		sy.log.Infof("this standby's synchronous_standby_names is not ready for a promotion yet: %v", err)
		return
	}
	sy.state.Update(func(m *State) { m.ListReady, m.ListReadyFor = true, sy.conf.WantedList() })
}

func (sy *Keeper) makeListReady(ctx context.Context, status pg.Status) error {
	self, err := sy.req.NodeName(ctx)
	if err != nil {
		return err
	}
	s, err := sy.crm.State(ctx)
	if err != nil {
		return err
	}
	var others []string
	for _, node := range sy.standbyNodes(s, self) {
		others = append(others, node.Name)
	}
	want := sy.conf.SyncSpec.Rule(self, others)
	have, err := election.RuleFor(status.SynchronousStandbyNames, self, nil, nil)
	if !sy.conf.ListUnknown() && len(want.Of) > 0 && (err != nil || !have.Same(want)) {
		if err := sy.setList(ctx, want); err != nil && !sy.isListFixed(ctx) {
			return err
		}
	}
	return sy.crm.SetPrivate(ctx, self, sy.req.Attribute(attrKeepsList), "yes")
}

// PrepareForPromotion sees to it that a new primary does not begin alone: its first monitor finds out whether it may.
// Only one that was alone before may stay so if its setting cannot be changed.
func (sy *Keeper) PrepareForPromotion(ctx context.Context, rule election.Rule, before *election.Record) error {
	others := action.Without(sy.req.Notify.Available, rule.Primary)
	if !sy.records.KeepsList() || !rule.IsAlone() || len(others) == 0 {
		return nil
	}
	err := sy.setList(ctx, sy.conf.SyncSpec.Rule(rule.Primary, others))
	if err == nil {
		return nil
	}
	if sy.conf.SyncGuard && before.Synchronous() && (!before.Alone() || !before.PromotedLast(rule.Primary)) {
		return fmt.Errorf("its synchronous_standby_names is empty, expected the other nodes: %w", err)
	}
	sy.log.Warnf("this primary begins alone: %v", err)
	return nil
}
