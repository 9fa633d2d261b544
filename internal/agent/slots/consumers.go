package slots

import (
	"context"
	"errors"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/logical"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/metadata"
)

// ConsumersState is the ConsumerKeeper's part of the state file.
type ConsumersState struct {
	ConsumersCheckedAt time.Time `json:"consumersChecked,omitzero"` // on a standby
	// on a primary: the standbys that lack WAL, by name
	ConsumersBehind  map[string]flush    `json:"consumersBehind,omitempty"`
	ConsumersManaged server.ManagedValue `json:"consumersManaged,omitzero"` // the value that the agent has set
	// the logical slots that this node has seen with failover=true
	ConsumersCopied   []string  `json:"consumersCopied,omitempty"`
	ConsumersFailedAt time.Time `json:"consumersFailed,omitzero"` // when a slot could not be given failover=true
	// on a standby: the last timeline on which no copy was ahead of the primary's slot
	ConsumersAlignedOn wal.Timeline `json:"consumersAlignedOn,omitzero"`
	// the agent may have turned on the settings that copy slots
	ConsumersCopying bool `json:"consumersCopying,omitempty"`
}

// ConsumerKeeper lets the consumers of logical slots go on after a change of the primary (logical_failover). It
// gives the slots failover=true, keeps the setting synchronized_standby_slots, and clears what keeps a standby from
// copying the slots. None of its failures fails an action.
//
// A consumer gets WAL only when that is as safe as an acknowledged commit. If commits wait for k of some standbys, the
// setting names at least k of them, so the election's proof covers what consumers have received. The list follows the
// rule in force, which the record has before it is loosened. The record drops an older rule by an LSN from a later
// monitor, which has changed this list before.
type ConsumerKeeper struct {
	action.Env
	State    state.Section[ConsumersState]
	Nodes    *peers.TopologyReader
	Settings *server.SettingsKeeper
}

// consumerSession is a connection to this node's instance, and what was found there.
type consumerSession struct {
	*ConsumerKeeper
	conn   system.Conn // nil for a closed standby, which is read and changed by its files
	self   string
	others []standby // the other nodes that have PostgreSQL
	found  logical.State
}

// mayHaveConsumers reports whether logical_failover applies to an instance, as far as its status tells.
func mayHaveConsumers(conf *action.Config, status query.Status) bool {
	return conf.Slots && (conf.LogicalFailoverSet || conf.LogicalFailover && status.MayCopySlots)
}

// run does a task, if PostgreSQL can copy slots. If the parameters do not ask for that, it only takes the agent's value
// of the setting back, since nothing would keep that up to date.
func (k *ConsumerKeeper) run(
	ctx context.Context, status query.Status, task func(context.Context, *consumerSession) error,
) {
	if !mayHaveConsumers(k.Conf, status) {
		if !status.MayCopySlots && !k.State.Get().ConsumersCopying {
			return
		}
		task = func(ctx context.Context, s *consumerSession) error { return s.release(ctx) }
	}
	ctx, cancel := context.WithTimeout(ctx, timing.MonitorQueryTimeout)
	defer cancel()
	err := k.inSession(ctx, func(ctx context.Context, s *consumerSession) error {
		return errors.Join(task(ctx, s), s.keepCopying(ctx, status))
	})
	if err != nil {
		k.Log.Warnf("the logical slots could not be prepared for a failover: %v", err)
	}
}

func (k *ConsumerKeeper) inSession(
	ctx context.Context, task func(context.Context, *consumerSession) error,
) (err error) {
	s := &consumerSession{ConsumerKeeper: k}
	if s.self, err = k.Req.NodeName(ctx); err != nil {
		return err
	}
	if s.others, err = k.otherNodes(ctx, s.self); err != nil {
		return err
	}
	switch s.conn, err = k.DB.Connect(ctx); {
	case err == nil:
		defer s.conn.Close()
		s.found, err = s.conn.LogicalSlots(ctx)
	case query.IsStartingUp(err) && k.Req.Action == metadata.Promote: // the monitors' tasks need SQL
		s.conn = nil
		s.found, err = k.DB.ConfiguredSlots(ctx)
	}
	if err != nil || !s.found.Supported() {
		return err
	}
	return task(ctx, s)
}

// otherNodes returns the other nodes that have PostgreSQL. If Pacemaker does not answer, the last topology will do.
func (k *ConsumerKeeper) otherNodes(ctx context.Context, self string) (others []standby, err error) {
	all := k.Nodes.Last()
	if len(all) == 0 || k.Req.Recurring() { // a promotion does not wait for the CIB
		part, cancel := timing.Part(ctx, pacemakerShare)
		defer cancel()
		if all, err = k.Nodes.Recent(part); len(all) == 0 {
			return nil, err
		}
	}
	for _, n := range all {
		if n.Name != self && !n.OnlyVotes {
			others = append(others, standby{name: n.Name, slot: query.MemberSlot(n.Name), candidate: n.MayBePrimary()})
		}
	}
	return others, nil
}

// pacemakerShare is the most that one query to Pacemaker gets of a task's remaining time.
const pacemakerShare = 0.6

// isNeeded reports whether consumers are to wait for standbys. By default, the setting stays empty unless a slot needs
// it: before 17.7, it fails parallel queries while a slot that it names is missing.
func (s *consumerSession) isNeeded() bool {
	return s.Conf.LogicalFailoverSet || s.found.HasFailoverSlot() && !s.found.NoLimit
}

// release empties the setting, if its value is the agent's.
func (s *consumerSession) release(ctx context.Context) error {
	if s.found.IsAdministrators() {
		return nil
	}
	return s.await(ctx, nil)
}

// leavesSetting reports whether the setting is the administrator's.
func (s *consumerSession) leavesSetting() bool {
	forAll, _ := settings.Parse(s.Conf.Settings) // a value that cannot be parsed sets nothing
	_, isForAll := forAll[logical.Setting]
	return isForAll || s.found.Fixed || s.found.IsAdministrators() && !s.Conf.LogicalFailoverSet
}

// await sets the slots for which consumers wait, unless the setting is the administrator's.
func (s *consumerSession) await(ctx context.Context, slots []string) error {
	if s.leavesSetting() {
		return nil
	}
	last := state.Field(s.State, func(st *ConsumersState) *server.ManagedValue { return &st.ConsumersManaged })
	setting := server.ManagedSetting{Name: logical.Setting, Parameter: metadata.LogicalFailover, Log: s.Log, Last: last}
	setting.CheckOverwritten(s.found.Setting)
	if s.found.RefusesMissing() && len(slots) > 0 {
		slots = slices.DeleteFunc(slots, func(name string) bool { _, exists := s.found.Slot(name); return !exists })
		if len(slots) == 0 {
			return nil
		}
	}
	value := settingOf(slots)
	if value == s.found.Setting {
		return s.mark(ctx, value)
	}
	// The mark comes first, or the value of a killed action would pass for the administrator's.
	if !s.Conf.LogicalFailoverSet {
		if err := s.mark(ctx, value); err != nil {
			return err
		}
	}
	s.Log.Infof("%s is set to '%s'", logical.Setting, value)
	return setting.Change(ctx, s.changer(), value)
}

// mark notes that a value of the setting is the agent's. An empty one is nobody's.
func (s *consumerSession) mark(ctx context.Context, value string) error {
	if value == "" || s.found.Mark.Has(value) {
		return nil
	}
	return s.changer().ChangeSetting(ctx, logical.MarkName, string(s.found.Mark.Changing(s.found.Setting, value)))
}

func (s *consumerSession) changer() server.SettingChanger {
	if s.conn == nil {
		return s.DB
	}
	return s.conn
}
