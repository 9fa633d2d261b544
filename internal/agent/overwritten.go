package agent

import (
	"context"

	"pgsqlms/internal/agent/system"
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
	in        func(*memory) *managedValue
}

// changeManaged changes the setting. The old value is forgotten first: an action that is killed must not leave its own change
// to be taken for somebody else's.
func (a *agent) changeManaged(ctx context.Context, conn system.Conn, s managedSetting, value string) error {
	a.rememberNow(func(m *memory) { *s.in(m) = managedValue{} })
	if err := conn.ChangeSetting(ctx, s.name, value); err != nil {
		return err
	}
	a.remember(func(m *memory) { *s.in(m) = managedValue{value, true} })
	return nil
}

// overwritten says whether somebody else has changed the setting, and warns of each such change once.
func (a *agent) overwritten(s managedSetting, found string) bool {
	var before managedValue
	a.remember(func(m *memory) { before, *s.in(m) = *s.in(m), managedValue{found, true} })
	if !before.Known || before.Value == found {
		return false
	}
	a.log.Warnf("somebody else has changed %s from %q to %q: the agent manages this setting, by its parameter %s", s.name, before.Value, found, s.parameter)
	return true
}
