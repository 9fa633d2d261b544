package settings

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
)

// autoConfName is the file that ALTER SYSTEM writes. PostgreSQL reads it last, so it overrides all other files.
const autoConfName = "postgresql.auto.conf"

// autoConf is the text of that file.
type autoConf string

// values returns the file's settings. The last line for a name counts.
func (f autoConf) values() List {
	list := List{}
	for line := range strings.Lines(string(f)) {
		if name, value := conftext.Split(line); name != "" {
			list[name] = value
		}
	}
	return list
}

// with returns the file in which the named settings are as in from: set to its value, or removed if it has none. All
// other lines stay as they are.
func (f autoConf) with(from List, names ...string) autoConf {
	for _, name := range names {
		text := conftext.WithLineEnd(conftext.Without(string(f), name))
		if value, set := from[name]; set {
			text += conftext.Setting{Name: name, Value: value}.Line() + "\n"
		}
		f = autoConf(text)
	}
	return f
}

// readAutoConf reads the file as the system user. A missing file is an empty one.
func readAutoConf(c pg.Config) (autoConf, error) {
	text, err := safefile.ReadAs(c.User, AutoConfPath(c), safefile.MaxLarge)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return autoConf(text), err
}

// ReadAutoConf returns the text of postgresql.auto.conf, which may hold a password.
func ReadAutoConf(c pg.Config) (string, error) {
	text, err := readAutoConf(c)
	return string(text), err
}

// ReplaceAutoConf replaces that text, unless it has changed since it was read.
func ReplaceAutoConf(ctx context.Context, c pg.Config, before, after string) error {
	return replaceAutoConf(ctx, c, autoConf(before), autoConf(after))
}

// replaceAutoConf is ReplaceFile for that file, as the system user.
func replaceAutoConf(ctx context.Context, c pg.Config, before, after autoConf) error {
	return runner.AsUser(c.User, func() error {
		dir, err := os.Stat(c.DataDir)
		if err != nil {
			return err
		}
		// The group may read the file if it may read the directory, as with PostgreSQL's own files.
		return replaceIfUnchanged(ctx, AutoConfPath(c), string(before), string(after), dir.Mode().Perm()&0o640)
	})
}
