package settings

import (
	"cmp"
	"context"

	"pgsqlms/internal/pg"
)

// PostgreSQL renames an old segment, and writes new WAL into it. A hard link to that segment keeps the old WAL only
// while wal_recycle is off.

const (
	recycleSetting = "wal_recycle"

	// recycleNote is set while the agent has turned wal_recycle off. It has the value that postgresql.auto.conf had
	// before, or wasUnset.
	recycleNote = notePrefix + "wal_recycle_before"
	wasUnset    = "unset"
)

// PauseRecycling turns wal_recycle off for the next start.
func PauseRecycling(ctx context.Context, c pg.Config) error {
	before, err := readAutoConf(c)
	if err != nil {
		return err
	}
	has := before.values()
	paused := List{recycleSetting: "off", recycleNote: cmp.Or(has[recycleNote], has[recycleSetting], wasUnset)}
	return replaceAutoConf(ctx, c, before, before.with(paused, recycleSetting, recycleNote))
}

// ResumeRecycling undoes PauseRecycling for a running server. It does nothing without a pause.
func ResumeRecycling(ctx context.Context, i *pg.Instance) error {
	before, err := readAutoConf(i.Config())
	if err != nil || before.recycling() == before {
		return err
	}
	if err := replaceAutoConf(ctx, i.Config(), before, before.recycling()); err != nil {
		return err
	}
	return i.Reload(ctx)
}

// recycling returns the file as it was before PauseRecycling.
func (f autoConf) recycling() autoConf {
	switch was, paused := f.values()[recycleNote]; {
	case !paused:
		return f
	case was == wasUnset:
		return f.with(nil, recycleSetting, recycleNote)
	default:
		return f.with(List{recycleSetting: was}, recycleSetting, recycleNote)
	}
}
