package validate

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/required"
)

// wrongSetting has the reason for each setting that replication requires.
var wrongSetting = map[string]ocf.Reason{
	"wal_level": reason.WALLevel, "hot_standby": reason.HotStandby,
	"recovery_target_timeline": reason.RecoveryTargetTimeline,
}

// CheckSettings checks the settings that a standby needs to follow any promotion. They are read as the server will read
// them, with start_opts.
func (v *Validator) CheckSettings(ctx context.Context) error {
	if err := v.checkSettings(ctx); err != nil {
		return v.Req.SoftenIfLate(err)
	}
	return nil
}

func (v *Validator) checkSettings(ctx context.Context) error {
	names := slices.Concat([]string{"data_directory", "primary_conninfo", "max_wal_senders"},
		required.Names(required.For(required.ForReplication)), datadir.RecoveryTargets)
	settings, err := v.DB.Settings(ctx, names...)
	if err != nil {
		return reason.Settings.Because(err, v.Conf.PGData)
	}
	return v.checkSettingValues(ctx, settings)
}

func (v *Validator) checkSettingValues(ctx context.Context, settings map[string]string) error {
	if err := v.checkDataDirectory(settings["data_directory"]); err != nil {
		return err
	}
	for _, name := range datadir.RecoveryTargets {
		if value := settings[name]; value != "" {
			return v.withOverride(name, reason.RecoveryTarget.With(name, value))
		}
	}
	for _, s := range slices.Backward(required.For(required.ForReplication)) {
		if value := settings[s.Name]; !s.Accepts(value) {
			return v.withOverride(s.Name, wrongSetting[s.Name].With(value))
		}
	}
	if settings["max_wal_senders"] == "0" {
		return v.withOverride("max_wal_senders", reason.NoWALSenders.With())
	}
	return v.checkApplicationName(ctx, settings["primary_conninfo"])
}

// checkDataDirectory checks that PostgreSQL will use the directory that the agent manages. The setting is never empty:
// it defaults to the directory that postgres was given.
func (v *Validator) checkDataDirectory(setting string) error {
	same, err := v.DB.IsDataDir(setting)
	if !same {
		return reason.DataDirSetting.Because(err, setting, v.Conf.DataDir)
	}
	return nil
}

// checkApplicationName checks the name under which the primary finds this standby in pg_stat_replication. The conninfo
// is never shown, as it may hold a password. Its other errors prevent no start: the instance may become the primary,
// and as a standby it reports why it does not stream.
func (v *Validator) checkApplicationName(ctx context.Context, conninfo string) error {
	self, err := v.Req.NodeName(ctx)
	if err != nil {
		return err
	}
	read, err := v.DB.ReadConninfo(ctx, conninfo)
	switch name := read.ApplicationName(); {
	case name == self:
		return nil
	case err != nil:
		return v.withOverride("primary_conninfo",
			reason.ApplicationName.Because(fmt.Errorf("primary_conninfo cannot be read: %w",
				err), name, self))
	default:
		return v.withOverride("primary_conninfo", reason.ApplicationName.With(name, self))
	}
}

// withOverride adds to a refusal where the setting comes from, if that overrides postgresql.conf. The value there may
// well be right.
func (v *Validator) withOverride(name string, refused *ocf.Error) error {
	place := v.DB.SettingOverride(name)
	if place == "" {
		return refused
	}
	refused.Text += ": it stands in " + filepath.Base(place)
	refused.Help = "correct or remove " + name + " in " + place + ", which overrides postgresql.conf"
	return refused
}
