package slots

import (
	"context"
	"slices"

	"pgsqlms/internal/pg/logical"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/resource/topology"
)

// copySettings are in the order in which they are turned on: PostgreSQL's worker refuses to start without the first.
var copySettings = []string{query.FeedbackSetting, query.SlotSyncSetting}

// keepCopying has copySettings on while there is a logical slot to copy, unless the administrator has turned one of
// them off. The agent's values go with the last slot, which must be dropped before wal_level can be lowered. They
// outlast logical_failover, because a copy that is no longer synchronized keeps WAL, and cannot be dropped.
func (s *consumerSession) keepCopying(ctx context.Context, status query.Status) error {
	isWanted := status.MayCopySlots && s.hasSlotToCopy(status)
	isDue := isWanted && mayHaveConsumers(s.Conf, status) && (!s.found.Copies || !s.found.Feedback)
	s.State.Update(func(st *ConsumersState) { st.ConsumersCopying = isDue || s.found.AgentCopies })
	if !isDue && !s.found.AgentCopies || !s.Req.Recurring() || !s.Settings.MayReload() {
		return nil
	}
	return s.fitCopySettings(ctx, isWanted, isDue)
}

// fitCopySettings removes the agent's values unless they are wanted, and writes them if that is due.
func (s *consumerSession) fitCopySettings(ctx context.Context, isWanted, isDue bool) error {
	authors := map[string]query.Authorship{}
	for _, name := range copySettings {
		author, err := authorOf(ctx, s.Conf, s.conn, name)
		if err != nil {
			return err
		}
		authors[name] = author
		isWanted = isWanted && (author.Users == "" || !settings.IsOff(author.Users))
	}
	for _, name := range copySettings {
		var err error
		switch author := authors[name]; {
		case author.HidesUsers(), author.Agents && !isWanted:
			s.Log.Infof("the agent removes its own value of %s", name)
			err = s.DB.GiveWay(ctx, name)
		case isDue && isWanted && author.Users == "":
			err = s.turnOn(ctx, name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// hasSlotToCopy reports whether the primary has a logical slot. A standby knows that from its copy, or from the flaw of
// lacking one.
func (s *consumerSession) hasSlotToCopy(status query.Status) bool {
	if status.InRecovery {
		return s.found.HasFailoverSlot() || s.Nodes.Last().Node(s.self).Flaws[topology.MissingSlot] > 0
	}
	return slices.ContainsFunc(s.found.Slots, func(slot logical.Slot) bool { return !slot.Physical })
}

func (s *consumerSession) turnOn(ctx context.Context, name string) error {
	if err := s.DB.MarkSetting(ctx, name, query.AgentsOn); err != nil {
		return err
	}
	s.Log.Infof("%s is turned on, so that the standbys copy the logical slots", name)
	return s.conn.ChangeSetting(ctx, name, query.AgentsOn)
}
