package validate

import (
	"context"
	"fmt"
	"path/filepath"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/ocf"
)

var recoveryTargets = []string{
	"recovery_target", "recovery_target_lsn", "recovery_target_name", "recovery_target_time", "recovery_target_xid",
}

// checkSettings wants the settings with which a standby can follow any promotion. They
// are read as the server will read them, with start_opts.
func (va *Validator) checkSettings(ctx context.Context) error {
	names := append([]string{
		"data_directory", "primary_conninfo", "recovery_target_timeline", "hot_standby", "wal_level",
	}, recoveryTargets...)
	settings, err := va.db.Settings(ctx, names...)
	if err != nil {
		return reason.Settings.Because(err, va.conf.PGData)
	}
	return va.checkSettingValues(ctx, settings)
}

func (va *Validator) checkSettingValues(ctx context.Context, settings map[string]string) error {
	if err := va.checkDataDirectory(settings["data_directory"]); err != nil {
		return err
	}
	if v := settings["recovery_target_timeline"]; v != "latest" {
		return va.setIn("recovery_target_timeline", reason.RecoveryTargetTimeline.With(v))
	}
	for _, name := range recoveryTargets {
		if v := settings[name]; v != "" {
			return va.setIn(name, reason.RecoveryTarget.With(name, v))
		}
	}
	if v := settings["hot_standby"]; v != "on" {
		return va.setIn("hot_standby", reason.HotStandby.With(v))
	}
	if v := settings["wal_level"]; v != "replica" && v != "logical" {
		return va.setIn("wal_level", reason.WALLevel.With(v))
	}
	return va.checkApplicationName(ctx, settings["primary_conninfo"])
}

// checkDataDirectory wants PostgreSQL to run where the agent looks after it. The
// setting is never empty: without one it is the directory that postgres was given.
func (va *Validator) checkDataDirectory(setting string) error {
	same, err := va.db.IsDataDir(setting)
	if !same {
		return reason.DataDirSetting.Because(err, setting, va.conf.DataDir)
	}
	return nil
}

// checkApplicationName wants the name under which the primary finds this node's
// standby in pg_stat_replication. The conninfo itself is never shown: it may hold a
// password. What else libpq refuses of it prevents no start: the instance may become the
// primary, and as a standby it says why it does not stream.
func (va *Validator) checkApplicationName(ctx context.Context, conninfo string) error {
	self, err := va.req.NodeName(ctx)
	if err != nil {
		return err
	}
	read, err := va.db.ReadConninfo(ctx, conninfo)
	switch name := read.ApplicationName(); {
	case name == self:
		return nil
	case err != nil:
		return va.setIn("primary_conninfo", reason.ApplicationName.Because(fmt.Errorf("primary_conninfo cannot be read: %w", err), name, self))
	default:
		return va.setIn("primary_conninfo", reason.ApplicationName.With(name, self))
	}
}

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
