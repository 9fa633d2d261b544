package agent

import (
	"context"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

// managedValue is what the agent last gave a setting of PostgreSQL that it manages, or found there. Without a record of it, a
// setting that a person or a configuration tool overwrites would be put back without a word.
type managedValue struct {
	Value string `json:"value"`
	Known bool   `json:"known"`
}

// managedSetting is such a setting.
type managedSetting struct {
	name      string
	parameter string // that leaves it to the agent
	last      section[managedValue]
	log       *ocf.Logger
}

// change changes the setting. The old value is forgotten first: an action that is killed must not leave its own change
// to be taken for somebody else's.
func (s managedSetting) change(ctx context.Context, conn system.Conn, value string) error {
	s.last.save(func(v *managedValue) { *v = managedValue{} })
	if err := conn.ChangeSetting(ctx, s.name, value); err != nil {
		return err
	}
	s.last.update(func(v *managedValue) { *v = managedValue{value, true} })
	return nil
}

// checkOverwritten says whether somebody else has changed the setting, and warns of each such change once.
func (s managedSetting) checkOverwritten(found string) bool {
	var before managedValue
	s.last.update(func(v *managedValue) { before, *v = *v, managedValue{found, true} })
	if !before.Known || before.Value == found {
		return false
	}
	s.log.Warnf("somebody else has changed %s from %q to %q: the agent manages this setting, by its parameter %s", s.name, before.Value, found, s.parameter)
	return true
}
