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

// managedList returns the setting synchronous_standby_names.
func (sy *Keeper) managedList() managed.Setting {
	last := state.Field(sy.state, func(s *State) *managed.Value { return &s.ListManaged })
	return managed.Setting{Name: ListSetting, Parameter: metadata.Sync, Log: sy.log, Last: last}
}

// setList changes the setting of this node's instance to a rule.
func (sy *Keeper) setList(ctx context.Context, want election.Rule) error {
	return sy.setSetting(ctx, sy.conf.SyncSpec.Setting(want))
}

// setSetting changes the setting of this node's instance to a value.
func (sy *Keeper) setSetting(ctx context.Context, value string) error {
	conn, err := sy.db.Connect(ctx)
	if pg.IsStartingUp(err) && sy.server.Replay.HasEnded(ctx) {
		return sy.managedList().Change(ctx, sy.db, value)
	}
	if err != nil {
		return err
	}
	defer conn.Close()
	return sy.managedList().Change(ctx, conn, value)
}

// CheckOverwritten warns if somebody else has changed the setting. A standby then sets it again; a primary does so anyway.
func (sy *Keeper) CheckOverwritten(status pg.Status) {
	switch {
	case !sy.records.KeepsList():
		sy.state.Update(func(st *State) { st.ListManaged = managed.Value{} })
	case sy.managedList().CheckOverwritten(status.SynchronousStandbyNames):
		sy.state.Update(func(st *State) { st.ListReady = false })
	}
}

// mayChangeList reports whether the agent may change the setting. It may not if start_opts sets it, or if the parameters are invalid.
// But any standby is better than none: a primary that is alone with invalid parameters manages the list by the defaults from then on.
func (sy *Keeper) mayChangeList(ctx context.Context, have election.Rule) bool {
	sy.state.Update(func(st *State) { st.ListByDefault = sy.conf.ListUnknown() && (st.ListByDefault || have.IsAlone()) })
	return (!sy.conf.ListUnknown() || sy.state.Get().ListByDefault) && !sy.stillFixed(ctx)
}

// needsReorder reports whether a setting with the right standbys has another method or order than sync_standbys asks for.
func (sy *Keeper) needsReorder(setting string, want election.Rule) bool {
	found, _ := election.ParseSyncSpec(setting) // the caller has parsed it already
	matters := sy.conf.SyncSpec.IsSet() || found.Priority && len(want.Of) > 1
	return matters && sy.state.Get().ListOlderAgentSince.IsZero() && len(want.Of) > 0 && setting != sy.conf.SyncSpec.Setting(want)
}

// stillFixed reports whether start_opts overrides the setting. PostgreSQL is asked only after a change has failed.
func (sy *Keeper) stillFixed(ctx context.Context) bool {
	st := sy.state.Get()
	return system.Within(sy.host, st.ListFixedAt, fixedPause) || (st.ListChanging || !st.ListFixedAt.IsZero()) && sy.isListFixed(ctx)
}

// isListFixed asks PostgreSQL whether the setting is on its command line, which overrides whatever the agent sets.
func (sy *Keeper) isListFixed(ctx context.Context) bool {
	found, err := sy.db.Checkup(ctx)
	if err != nil {
		return false
	}
	if found.Places[ListSetting] != metadata.StartOpts {
		sy.state.Update(func(st *State) { st.ListFixedAt = time.Time{} })
		return false
	}
	// The value that had no effect would come into force at a start without the option, and the record would not have its rule.
	if sy.setSetting(ctx, found.Settings[ListSetting]) != nil {
		return false
	}
	if sy.state.Get().ListFixedAt.IsZero() {
		sy.log.Infof("synchronous_standby_names is left as it is: start_opts sets it; pgsqlms status says what to do")
	}
	sy.state.Update(func(st *State) { st.ListFixedAt, st.ListChanging = sy.host.Now(), false })
	return true
}
