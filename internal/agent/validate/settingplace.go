package validate

import (
	"path/filepath"

	"pgsqlms/internal/ocf"
)

// setIn names the place of a wrong setting, where postgresql.conf is not it: there it may be
// right, and count for nothing.
func (va *Validator) setIn(name string, refused *ocf.Error) error {
	place := va.db.SettingOverride(name)
	if place == "" {
		return refused
	}
	refused.Text += ": it stands in " + filepath.Base(place)
	refused.Help = "correct or remove " + name + " in " + place + ", which overrides postgresql.conf"
	return refused
}
