package consumers

import (
	"context"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/managed"
	"pgsqlms/internal/agent/nodes"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/logical"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/metadata"
)

// State is this package's part of the state file.
type State struct {
	ConsumersCheckedAt time.Time        `json:"consumersChecked,omitzero"` // on a standby
	ConsumersBehind    map[string]flush `json:"consumersBehind,omitempty"` // on a primary: the standbys that lack WAL, by name
	ConsumersManaged   managed.Value    `json:"consumersManaged,omitzero"` // the value that the agent has set
}

// Keeper keeps the setting. None of its failures fails an action.
type Keeper struct {
	action.Env
	State state.Section[State]
	Nodes *nodes.Reader
}

// session is a connection to this node's instance, and what was found there.
type session struct {
	*Keeper
	conn   system.Conn // nil for a closed standby, which is read and changed by its files
	self   string
	others []standby // the other nodes that have PostgreSQL
	found  logical.State
}

// run does a task, if the parameters ask for it and PostgreSQL can copy slots.
func (k *Keeper) run(ctx context.Context, task func(context.Context, *session) error) {
	if !k.Conf.LogicalFailover || !k.Conf.Slots {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.MonitorQueryTimeout)
	defer cancel()
	if err := k.inSession(ctx, task); err != nil {
		k.Log.Warnf("the logical slots could not be prepared for a failover: %v", err)
	}
}

func (k *Keeper) inSession(ctx context.Context, task func(context.Context, *session) error) (err error) {
	s := &session{Keeper: k}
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
	case pg.IsStartingUp(err) && k.Req.Action == metadata.Promote: // the monitors' tasks need SQL
		s.conn = nil
		s.found, err = k.DB.ConfiguredSlots(ctx)
	}
	if err != nil || !s.found.Supported() {
		return err
	}
	return task(ctx, s)
}

// otherNodes returns the other nodes that have PostgreSQL. If Pacemaker does not answer, the last topology will do.
func (k *Keeper) otherNodes(ctx context.Context, self string) (others []standby, err error) {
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
			others = append(others, standby{name: n.Name, slot: pg.MemberSlot(n.Name), candidate: n.MayBePrimary()})
		}
	}
	return others, nil
}

// pacemakerShare is the most that one query to Pacemaker gets of a task's remaining time.
const pacemakerShare = 0.6

// await sets the slots for which consumers wait, unless the administrator has set them in a place that the agent must not fight.
func (s *session) await(ctx context.Context, slots []string) error {
	forAll, _ := settings.Parse(s.Conf.Settings) // a value that cannot be parsed sets nothing
	if _, set := forAll[logical.Setting]; set || s.found.Fixed {
		return nil
	}
	last := state.Field(s.State, func(st *State) *managed.Value { return &st.ConsumersManaged })
	setting := managed.Setting{Name: logical.Setting, Parameter: metadata.LogicalFailover, Log: s.Log, Last: last}
	setting.CheckOverwritten(s.found.Setting)
	if s.found.RefusesMissing() && len(slots) > 0 {
		slots = slices.DeleteFunc(slots, func(name string) bool { _, exists := s.found.Slot(name); return !exists })
		if len(slots) == 0 {
			return nil
		}
	}
	value := settingOf(slots)
	if value == s.found.Setting {
		return nil
	}
	s.Log.Infof("%s is set to '%s'", logical.Setting, value)
	if s.conn == nil {
		return setting.Change(ctx, s.DB, value)
	}
	return setting.Change(ctx, s.conn, value)
}
