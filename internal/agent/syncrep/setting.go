package syncrep

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/metadata"
)

// managedList returns the setting synchronous_standby_names.
func (c *Changer) managedList() server.ManagedSetting {
	last := state.Field(c.State, func(s *State) *server.ManagedValue { return &s.ListManaged })
	return server.ManagedSetting{Name: ListSetting, Parameter: metadata.Sync, Log: c.Log, Last: last}
}

// setList changes the setting of this node's instance to a rule.
func (c *Changer) setList(ctx context.Context, want election.Rule) error {
	return c.setSetting(ctx, c.Conf.SyncSpec.Setting(want))
}

var errUsersList = errors.New("the agent leaves the list in your configuration as it is")

// setSetting changes the setting of this node's instance to a value.
func (c *Changer) setSetting(ctx context.Context, value string) error {
	if c.IsUsersList(ctx) { // it may be new, and not reloaded yet
		return errUsersList
	}
	if err := c.DB.MarkSetting(ctx, ListSetting, value); err != nil && c.Conf.Sync == metadata.SyncAuto {
		return err
	}
	conn, err := c.DB.Connect(ctx)

	// A closed standby accepts no connection, so its setting is changed in postgresql.auto.conf, with a reload.
	if query.IsStartingUp(err) && c.Server.Replay.HasEnded(ctx) {
		return c.managedList().Change(ctx, c.DB, value)
	}
	if err != nil {
		return err
	}
	defer conn.Close()
	return c.managedList().Change(ctx, conn, value)
}

// PrepareRestart writes a primary's list back if it was emptied in a file, without a reload. A monitor would do the
// same, but the first commits after a restart in place would wait for no standby.
func (c *Changer) PrepareRestart(ctx context.Context) error {
	if c.Conf.Sync == "" {
		return nil
	}
	status, err := c.Server.Status(ctx)
	inForce := status.SynchronousStandbyNames
	if err != nil || inForce == "" {
		return err
	}
	next, err := c.DB.Settings(ctx, ListSetting)
	if err != nil || next[ListSetting] != "" {
		return err
	}
	if err := c.setSetting(ctx, inForce); err != nil {
		return fmt.Errorf("found an empty %s in the files: %w; set it to '%s' again", ListSetting, err, inForce)
	}
	c.Log.Infof("%s was empty in the files, and is '%s' again: the agent manages this setting", ListSetting, inForce)
	return nil
}

// CheckOverwritten warns if somebody else has changed the setting. A standby then sets it again; a primary does so
// anyway.
func (c *Changer) CheckOverwritten(status query.Status) {
	if !c.Records.KeepsList() {
		c.State.Update(func(st *State) { st.ListManaged = server.ManagedValue{} })
		return
	}
	if last := c.State.Get().ListManaged; !last.Known || last.Value != status.SynchronousStandbyNames {
		// Commits may have waited for another list since the noted LSN. Example: n1 has noted LSN 500 under
		// ANY 1 (n2, n3). n3 alone confirms a commit at LSN 700, and the administrator narrows the list to n2. n2 has
		// flushed up to LSN 600. By the noted LSN the record would drop the old rule, and n2 could be elected without
		// the commit.
		c.Records.SetRuleInForceAt(0)
	}
	if c.Conf.Sync == metadata.SyncAuto && status.SynchronousStandbyNames != "" { // a list of the user's stays
		c.State.Update(func(st *State) { st.ListManaged.Known = false })
	}
	if c.managedList().CheckOverwritten(status.SynchronousStandbyNames) {
		c.Attributes.Doubt(attribute.KeepsList) // so that a standby prepares its setting again
	}
}

// mayChangeList reports whether the agent may change the setting. It may not if start_opts sets it, or if the
// parameters are invalid. Example: sync_standbys asks for two standbys, and the administrator mistypes a new value. By
// the defaults, commits would wait for only one.
func (c *Changer) mayChangeList(ctx context.Context, have election.Rule) bool {
	// Any standby is better than none, so a primary that is alone with invalid parameters manages the list by the
	// defaults from then on. Otherwise n1 would stay alone when n2 returns.
	c.State.Update(func(st *State) {
		isOrWasAlone := st.ListByDefault || have.IsAlone()
		st.ListByDefault = c.Conf.ListUnknown() && isOrWasAlone
	})
	knowsWhatToSet := !c.Conf.ListUnknown() || c.State.Get().ListByDefault
	return knowsWhatToSet && !c.stillFixed(ctx)
}

// needsReorder reports whether a setting with the right standbys has another method or order than sync_standbys asks
// for.
func (c *Changer) needsReorder(setting string, want election.Rule) bool {
	found, _ := election.ParseSyncSpec(setting) // the caller has parsed it already
	ranksStandbys := found.Priority && len(want.Of) > 1
	orderMatters := c.Conf.SyncSpec.IsSet() || ranksStandbys
	if !orderMatters || len(want.Of) == 0 {
		return false
	}
	allSupport := c.State.Get().ListUnsupportedSince.IsZero() // see allSupportSync
	return allSupport && setting != c.Conf.SyncSpec.Setting(want)
}

// stillFixed reports whether start_opts overrides the setting. PostgreSQL is asked only after a change has failed.
func (c *Changer) stillFixed(ctx context.Context) bool {
	st := c.State.Get()
	if system.Within(c.Host, st.ListFixedAt, fixedPause) {
		return true
	}
	mayBeFixed := st.ListChanging || !st.ListFixedAt.IsZero()
	return mayBeFixed && c.isListFixed(ctx)
}

// isListFixed asks PostgreSQL whether the setting is on its command line, which overrides whatever the agent sets.
func (c *Changer) isListFixed(ctx context.Context) bool {
	found, err := c.DB.Checkup(ctx)
	if err != nil {
		return false
	}
	if found.Places[ListSetting] != metadata.StartOpts {
		c.State.Update(func(st *State) { st.ListFixedAt = time.Time{} })
		return false
	}
	// The value that had no effect is replaced by the value in force. Example: start_opts sets ANY 1 (n2), and the
	// agent has written ANY 1 (n2, n3) in vain. That value would come into force at a start without the option, and the
	// record would not have its rule.
	if c.setSetting(ctx, found.Settings[ListSetting]) != nil {
		return false
	}
	if c.State.Get().ListFixedAt.IsZero() {
		c.Log.Infof("synchronous_standby_names is left as it is: start_opts sets it; pgsqlms status says what to do")
	}
	c.State.Update(func(st *State) { st.ListFixedAt, st.ListChanging = c.Host.Now(), false })
	return true
}
