package settings

import (
	"context"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
)

// Mark notes in postgresql.auto.conf that a value which is about to be set is the agent's; see query.Authorship.
func Mark(ctx context.Context, c pg.Config, name, value string) error {
	before, err := readAutoConf(c)
	if err != nil {
		return err
	}
	found, markName := before.values(), query.MarkPrefix+name
	mark := query.Mark(found[markName]).Changing(found[name], value)
	return replaceAutoConf(ctx, c, before, before.with(List{markName: string(mark)}, markName))
}

// sources returns what the file says of a setting.
func (f autoConf) sources(name string) query.Sources {
	values := f.values()
	found := query.Sources{Mark: query.Mark(values[query.MarkPrefix+name])}
	if value, set := values[name]; set {
		found.AutoConf = &value
	}
	return found
}

// Authorship is query.Conn.Authorship for a server that takes no connection. It does not see a value that the agent's
// overrides.
func Authorship(ctx context.Context, i *pg.Instance, name string) (query.Authorship, error) {
	text, err := readAutoConf(i.Config())
	if err != nil {
		return query.Authorship{}, err
	}
	values, err := i.Settings(ctx, name)
	found, atStart := text.sources(name), values[name]
	if found.AutoConf == nil {
		found.OtherFiles = atStart
	} else if *found.AutoConf != atStart {
		found.CommandLine = &atStart
	}
	return found.Authorship(), err
}

// GiveWay removes the agent's value from postgresql.auto.conf, and reloads, so that the user's value comes into force.
// The mark goes last: if this is interrupted, it shows that the reload may be missing.
func GiveWay(ctx context.Context, i *pg.Instance, name string) error {
	remove := func(name string) error {
		before, err := readAutoConf(i.Config())
		if err != nil {
			return err
		}
		return replaceAutoConf(ctx, i.Config(), before, before.with(nil, name))
	}
	if err := remove(name); err != nil {
		return err
	}
	if err := i.Reload(ctx); err != nil {
		return err
	}
	return remove(query.MarkPrefix + name)
}

// IsMarked reports whether postgresql.auto.conf has the mark of a setting.
func IsMarked(c pg.Config, name string) (bool, error) {
	text, err := readAutoConf(c)
	return text.sources(name).Mark != "", err
}
