package syncrep

import (
	"context"
	"time"

	"pgsqlms/internal/agent/managed"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/metadata"
)

// managedList is the setting that the agent keeps.
func (sy *Keeper) managedList() managed.Setting {
	return managed.Setting{Name: ListSetting, Parameter: metadata.Sync, Log: sy.log, Last: state.Field(sy.state, func(s *State) *managed.Value { return &s.ListManaged })}
}

// setList changes the setting of this node's instance.
func (sy *Keeper) setList(ctx context.Context, want election.Rule) error {
	return sy.setSetting(ctx, sy.conf.SyncSpec.Setting(want))
}

func (sy *Keeper) setSetting(ctx context.Context, value string) error {
	conn, err := sy.db.Connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return sy.managedList().Change(ctx, conn, value)
}

// CheckOverwritten notices a list that somebody else has changed. A standby then sets its own again, as a primary does anyway.
func (sy *Keeper) CheckOverwritten(status pg.Status) {
	switch {
	case !sy.records.KeepsList():
		sy.state.Update(func(m *State) { m.ListManaged = managed.Value{} })
	case sy.managedList().CheckOverwritten(status.SynchronousStandbyNames):
		sy.state.Update(func(m *State) { m.ListReady = false })
	}
}

// mayChangeList says no to parameters that cannot be read, unless the primary is alone. Any standby is better than none, so the
// list is kept as by default from then on.
func (sy *Keeper) mayChangeList(ctx context.Context, have election.Rule) bool {
	sy.state.Update(func(m *State) { m.ListByDefault = sy.conf.ListUnknown() && (m.ListByDefault || have.IsAlone()) })
	return (!sy.conf.ListUnknown() || sy.state.Get().ListByDefault) && !sy.stillFixed(ctx)
}

// otherOrder says that a setting has the right standbys, and not the method or the order that is wished for.
func (sy *Keeper) otherOrder(setting string, want election.Rule) bool {
	found, _ := election.ParseSyncSpec(setting) // the caller has read it
	matters := sy.conf.SyncSpec.IsSet() || found.Priority && len(want.Of) > 1
	return matters && sy.state.Get().ListOlderAgentSince.IsZero() && len(want.Of) > 0 && setting != sy.conf.SyncSpec.Setting(want)
}

// stillFixed says whether it is in vain to change the setting. PostgreSQL is asked only after a change has failed.
func (sy *Keeper) stillFixed(ctx context.Context) bool {
	m := sy.state.Get()
	return system.Within(sy.host, m.ListFixedAt, fixedFor) || (m.ListChanging || !m.ListFixedAt.IsZero()) && sy.isListFixed(ctx)
}

// isListFixed asks PostgreSQL whether its command line has the setting, which outweighs whatever the agent changes.
func (sy *Keeper) isListFixed(ctx context.Context) bool {
	found, err := sy.db.Checkup(ctx)
	if err != nil {
		return false
	}
	if found.Places[ListSetting] != metadata.StartOpts {
		sy.state.Update(func(m *State) { m.ListFixedAt = time.Time{} })
		return false
	}
	// What was written in vain would come into force at a start without the option, and the record would not know it.
	if sy.setSetting(ctx, found.Settings[ListSetting]) != nil {
		return false
	}
	if sy.state.Get().ListFixedAt.IsZero() {
		sy.log.Infof("synchronous_standby_names is left as it is: start_opts sets it; pgsqlms status says what to do")
	}
	sy.state.Update(func(m *State) { m.ListFixedAt, m.ListChanging = sy.host.Now(), false })
	return true
}
