package slots

import (
	"context"
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/logical"
	"pgsqlms/internal/pg/query"
)

// failoverShare is the most that setFailover gets of a task's time. The setting must still be kept if it hangs.
const failoverShare = 0.3

// disconnectPause is how long no consumer is disconnected after a change has failed.
const disconnectPause = 10 * time.Minute

// setFailover gives failover=true to the slots whose consumers have not asked for it. They wait for the standbys from
// then on.
//
// PostgreSQL alters only a slot that is not in use, and a subscription never pauses. So a consumer that streams is
// disconnected. With its defaults it reconnects at once. A subscription with disable_on_error does not (start_apply in
// worker.c), as after any restart of its publisher. The primary cannot tell the two apart. Without the flag both would
// lose their slots in a failover, and have to copy all data again.
//
// A monitor disconnects only one consumer, so that its time suffices for the change.
func (s *consumerSession) setFailover(ctx context.Context, status query.Status) {
	ctx, cancel := timing.Part(ctx, failoverShare)
	defer cancel()
	for n, slot := range s.found.Slots {
		if !s.mayGetFailover(slot) || !s.mayHoldBack(status) || ctx.Err() != nil {
			continue
		}
		if err := s.DB.SetSlotFailover(ctx, slot.Name); err != nil {
			s.Log.Infof("logical slot %s has not got failover=true yet: %v", slot.Name, err)
			s.State.Update(func(st *ConsumersState) { st.ConsumersFailedAt = s.Host.Now() })
			continue
		}
		s.Log.Infof("logical slot %s has got failover=true, so that the standbys copy it", slot.Name)
		s.found.Slots[n].Failover = true
		s.noteCopied()
		if slot.Streams {
			s.Log.Infof("the consumer of logical slot %s was disconnected for that, and has to reconnect", slot.Name)
			return
		}
	}
}

// mayGetFailover reports whether a slot lacks failover=true, and can get it now. One that has just been released is
// likely to be used again at once, which would fail during the change. If a slot has had the flag, somebody has taken
// it away on purpose.
func (s *consumerSession) mayGetFailover(slot logical.Slot) bool {
	seen := s.State.Get()
	lacksFlag := !slot.Physical && !slot.Failover && !slices.Contains(seen.ConsumersCopied, slot.Name)
	canBeCopied := slot.Valid && !logical.IsForTableSync(slot.Name) && (!slot.TwoPhase || s.found.CopiesTwoPhase())
	isAtHand := slot.Resting || slot.Streams && !system.Within(s.Host, seen.ConsumersFailedAt, disconnectPause)
	return lacksFlag && canBeCopied && isAtHand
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
