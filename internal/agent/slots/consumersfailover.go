package slots

import (
	"context"
	"slices"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/logical"
	"pgsqlms/internal/pg/query"
)

// failoverShare is the most that setFailover gets of a task's time. The setting must still be kept if it hangs.
const failoverShare = 0.3

// setFailover gives failover=true to the slots whose consumers have not asked for it. A consumer does not notice that,
// except that it waits for the standbys from then on.
//
// PostgreSQL alters only a slot that is not in use (ReplicationSlotAlter in slot.c), so this waits for a pause. Ending
// the connection would stop some consumers for good, and the primary cannot tell them from the others: a subscription
// with disable_on_error (start_apply in worker.c), or pg_recvlogical --no-loop.
func (s *consumerSession) setFailover(ctx context.Context, status query.Status) {
	ctx, cancel := timing.Part(ctx, failoverShare)
	defer cancel()
	for n, slot := range s.found.Slots {
		if !s.mayGetFailover(slot) || !s.mayHoldBack(status) {
			continue
		}
		if err := s.DB.SetSlotFailover(ctx, slot.Name); err != nil {
			s.Log.Infof("logical slot %s has not got failover=true yet: %v", slot.Name, err)
			continue
		}
		s.Log.Infof("logical slot %s has got failover=true, so that the standbys copy it", slot.Name)
		s.found.Slots[n].Failover = true
		s.noteCopied()
	}
}

// mayGetFailover reports whether a slot lacks failover=true, and can get it now. One that has just been released is
// likely to be used again at once, which would fail during the change. If a slot has had the flag, somebody has taken
// it away on purpose.
func (s *consumerSession) mayGetFailover(slot logical.Slot) bool {
	return !slot.Physical && !slot.Failover && slot.Valid && slot.Resting && !logical.IsForTableSync(slot.Name) &&
		(!slot.TwoPhase || s.found.CopiesTwoPhase()) && !slices.Contains(s.State.Get().ConsumersCopied, slot.Name)
}

// mayHoldBack reports whether it is of use, and harmless, that consumers wait for the standbys. The administrator's
// setting may name a slot that never moves. If commits wait for an outsider, that may be the consumer, and it may be
// held back for as long as a node is away; see awaited.
func (s *consumerSession) mayHoldBack(status query.Status) bool {
	if !s.found.Copies || s.leavesSetting() || s.found.NoLimit && !s.Conf.LogicalFailoverSet {
		return false
	}
	rule, err := s.commitRule(status)
	nodes := countStandbys(s.others, func(other standby) bool { return rule.WaitsFor(other.name) })
	return err == nil && len(s.Conf.SyncOutsiders) == 0 && (rule.Need == 0 || nodes == len(rule.Listed()))
}

// noteCopied remembers each slot with failover=true for as long as the slot exists.
func (s *consumerSession) noteCopied() {
	before := s.State.Get().ConsumersCopied
	var names []string
	for _, slot := range s.found.Slots {
		if slot.Failover || slices.Contains(before, slot.Name) {
			names = append(names, slot.Name)
		}
	}
	s.State.Update(func(st *ConsumersState) { st.ConsumersCopied = names })
}
