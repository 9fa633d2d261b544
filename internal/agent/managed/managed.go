package managed

import (
	"context"

	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

// Value is what the agent last gave a setting of PostgreSQL that it manages, or found there. Without a record of it, a
// setting that a person or a configuration tool overwrites would be put back without a word.
type Value struct {
	Value string `json:"value"`
	Known bool   `json:"known"`
}

// Setting is such a setting.
type Setting struct {
	Name      string
	Parameter string // that leaves it to the agent
	Last      state.Section[Value]
	Log       *ocf.Logger
}

// Change changes the setting. The old value is forgotten first: an action that is killed must not leave its own change
// to be taken for somebody else's.
func (s Setting) Change(ctx context.Context, conn system.Conn, value string) error {
	s.Last.Save(func(v *Value) { *v = Value{} })
	if err := conn.ChangeSetting(ctx, s.Name, value); err != nil {
		return err
	}
	s.Last.Update(func(v *Value) { *v = Value{value, true} })
	return nil
}

// CheckOverwritten says whether somebody else has changed the setting, and warns of each such change once.
func (s Setting) CheckOverwritten(found string) bool {
	var before Value
	s.Last.Update(func(v *Value) { before, *v = *v, Value{found, true} })
	if !before.Known || before.Value == found {
		return false
	}
	s.Log.Warnf("somebody else has changed %s from %q to %q: the agent manages this setting, by its parameter %s", s.Name, before.Value, found, s.Parameter)
	return true
}
