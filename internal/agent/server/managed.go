package server

import (
	"context"

	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/ocf"
)

// ManagedValue is what the agent last set or found a managed setting to be. Without it, a change by a person or a
// configuration tool would be undone silently.
type ManagedValue struct {
	Value string `json:"value"`
	Known bool   `json:"known"`
}

// ManagedSetting is a setting of PostgreSQL that the agent manages.
type ManagedSetting struct {
	Name      string
	Parameter string // the resource parameter that makes the agent manage it
	Last      state.Section[ManagedValue]
	Log       *ocf.Logger
}

// SettingChanger changes a setting of a running server: by SQL if it is a system.Conn, and by its file if it is a
// system.Postgres.
type SettingChanger interface {
	ChangeSetting(ctx context.Context, name, value string) error
}

// Change sets the setting. It forgets the old value first, so that the change of a killed action is not later taken for
// somebody else's.
func (s ManagedSetting) Change(ctx context.Context, server SettingChanger, value string) error {
	s.Last.Save(func(v *ManagedValue) { *v = ManagedValue{} })
	if err := server.ChangeSetting(ctx, s.Name, value); err != nil {
		return err
	}
	s.Last.Update(func(v *ManagedValue) { *v = ManagedValue{value, true} })
	return nil
}

// CheckOverwritten reports whether somebody else has changed the setting, and warns once of each such change.
func (s ManagedSetting) CheckOverwritten(found string) bool {
	var before ManagedValue
	s.Last.Update(func(v *ManagedValue) { before, *v = *v, ManagedValue{found, true} })
	if !before.Known || before.Value == found {
		return false
	}
	s.Log.Warnf("somebody else has changed %s from %q to %q: the agent manages this setting, by its parameter %s",
		s.Name,
		before.Value, found, s.Parameter)
	return true
}
