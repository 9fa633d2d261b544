package validate

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// CheckAll is what start checks as well.
func (va *Validator) CheckAll(ctx context.Context) error {
	for _, problem := range va.conf.Problems {
		return va.req.SoftenIfLate(problem)
	}
	for _, check := range []func(context.Context) error{
		va.checkMeta, va.checkFeatureSet, va.checkTools, va.checkRejoin, va.checkData, va.checkInstalled, va.checkTemplate,
		va.checkPidFile, va.checkStandby, va.checkSettings,
	} {
		if err := check(ctx); err != nil {
			return va.req.SoftenIfLate(err)
		}
	}
	return nil
}

// CheckControl wants a pg_control that can be believed, of an instance that does not
// run: one that does is judged by what it says. start looks at it by itself.
func (va *Validator) CheckControl(ctx context.Context) error {
	processes, err := va.db.Processes()
	if err != nil {
		return reason.StateUnknown.Because(err, va.conf.DataDir)
	}
	if processes.Postmaster != 0 {
		return nil
	}
	if _, err = va.db.Control(ctx); err != nil {
		return reason.Control.Because(err, va.conf.DataDir)
	}
	return nil
}

// checkMeta wants the clone's meta attributes that the agent cannot do without. Those
// that are absent have the value wanted as their default, except notify.
func (va *Validator) checkMeta(context.Context) error {
	if !va.promotable() {
		return reason.Clone.With(va.req.Instance)
	}
	if v, told := va.req.Meta("notify"); !ocf.IsTrue(v) && (told || va.described()) {
		return reason.Notify.With(v)
	}
	for _, name := range []string{"promoted_max", "master_max"} {
		if v, ok := va.req.Meta(name); ok && v != "1" {
			return reason.PromotedMax.With(v)
		}
	}
	if v, ok := va.req.Meta("clone_node_max"); ok && v != "1" {
		return reason.CloneNodeMax.With(v)
	}
	// The instances of a unique clone have names and scores of their own.
	if v, _ := va.req.Meta("globally_unique"); ocf.IsTrue(v) {
		return reason.GloballyUnique.With(v)
	}
	return nil
}

// promotable says whether the resource is a promotable clone: Pacemaker gives the
// limits of the promoted role to the actions of no other. Run by hand, an action has
// no word of the node, nor reliably of the clone.
func (va *Validator) promotable() bool {
	_, clone := va.req.Meta("clone")
	_, promoted := va.req.Meta("promoted_max")
	_, master := va.req.Meta("master_max")
	return va.req.Node() == "" || clone && (promoted || master)
}

// described says whether the meta attributes of a resource were given. `crm_resource --validate`,
// which pcs runs before it creates a resource, knows of none yet.
func (va *Validator) described() bool {
	_, class := va.req.Meta("class") // as with crm_resource --force-start
	return class || va.req.Node() != ""
}

// checkFeatureSet wants what notify variables can be trusted since: Pacemaker 1.1.13,
// feature set 3.0.10.
func (va *Validator) checkFeatureSet(context.Context) error {
	found := va.req.FeatureSet()
	if !action.VersionAtLeast(found, []int{3, 0, 10}) {
		return reason.FeatureSet.With(found)
	}
	return nil
}

func (va *Validator) checkTools(context.Context) error {
	if err := va.crm.Check(); err != nil {
		return reason.ClusterTools.Because(err)
	}
	return nil
}

func (va *Validator) checkInstalled(ctx context.Context) error {
	if err := va.checkBinaries(); err != nil {
		return err
	}
	if _, err := va.version(); err != nil {
		return err
	}
	if err := va.db.CheckVersion(ctx); err != nil {
		return reason.Version.Because(rest{err, pg.ErrVersionMismatch}, va.conf.BinDir, va.conf.DataDir)
	}
	return nil
}

func (va *Validator) checkBinaries() error {
	if err := va.db.CheckBinaries(); err != nil {
		return reason.Binaries.Because(rest{err, pg.ErrBinary}, va.conf.BinDir)
	}
	return nil
}

// rest is a cause without the words that its reason has said already: crm_mon shows no
// more than the beginning of an exit reason.
type rest struct{ error, said error }

func (r rest) Error() string {
	return strings.TrimPrefix(r.error.Error(), r.said.Error()+": ")
}

func (r rest) Unwrap() error { return r.error }

// version is the data's major version, or the refusal that fits why there is none.
func (va *Validator) version() (int, error) {
	major, err := va.db.Version()
	switch {
	case err == nil:
		return major, nil
	case errors.Is(err, fs.ErrPermission):
		return 0, reason.DataDirPerm.Because(err)
	case errors.Is(err, pg.ErrVersionUnsupported):
		return 0, reason.Version.Because(err, va.conf.BinDir, va.conf.DataDir)
	}
	return 0, reason.DataDir.Because(err)
}

// checkRejoin refuses data that `pgsqlms rejoin` is at work on, or left half-done: beside
// them, or in their place, is the directory in which it works. It comes before the check
// of the data directory, which may be gone for that reason.
func (va *Validator) checkRejoin(context.Context) error {
	found, err := va.db.UnfinishedRejoin()
	switch {
	case err != nil:
		return reason.DataDir.Because(err)
	case found != "":
		return reason.RejoinUnfinished.With(va.conf.DataDir, found)
	}
	return nil
}

func (va *Validator) checkData(context.Context) error { return va.checkDataDir() }

func (va *Validator) checkDataDir() error {
	err := va.db.CheckDataDir()
	switch {
	case err == nil:
		return nil
	case errors.Is(err, pg.ErrDataDirAccess):
		return reason.DataDirPerm.Because(rest{err, pg.ErrDataDirAccess})
	}
	return reason.DataDir.Because(err)
}

// checkTemplate refuses a recovery.conf, with which the server would not start, and the
// template of one, which somebody may believe to have an effect.
func (va *Validator) checkTemplate(context.Context) error {
	major, err := va.version()
	if err != nil {
		return err
	}
	for _, file := range []string{va.conf.Template, filepath.Join(va.conf.DataDir, "recovery.conf")} {
		if va.exists(file) {
			return reason.RecoveryTemplate.With(file, major)
		}
	}
	return nil
}

// checkPidFile refuses a postmaster.pid that is no file. The server would read it, of a
// named pipe for ever.
func (va *Validator) checkPidFile(context.Context) error {
	file := filepath.Join(va.conf.DataDir, "postmaster.pid")
	if mode, err := va.db.FileType(file); err == nil && !mode.IsRegular() {
		return reason.PidFile.With(file)
	}
	return nil
}

// checkStandby wants to be able to make the instance a standby.
func (va *Validator) checkStandby(context.Context) error {
	if _, err := va.db.StandbySignal(); errors.Is(err, pg.ErrNotRegular) {
		return reason.StandbySignalNotRegular.Because(err)
	}
	err := va.db.CheckWritable()
	if err != nil {
		return reason.StandbySignalDenied.Because(fmt.Errorf("%s may not write to %s: %w", va.conf.User.Name, va.conf.DataDir, err))
	}
	return nil
}

// exists says whether there is a file of that name, or anything else.
func (va *Validator) exists(file string) bool { return va.lstat(file) == nil }

// lstat looks as the system user: the file is below its directory.
func (va *Validator) lstat(file string) error {
	_, err := va.db.FileType(file)
	return err
}

// StandbySignal says whether what runs was started as a standby and has not been
// promoted, whatever it is that has the file's name.
func (va *Validator) StandbySignal() (bool, error) {
	err := va.lstat(filepath.Join(va.conf.DataDir, "standby.signal"))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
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

var recoveryTargets = []string{
	"recovery_target", "recovery_target_lsn", "recovery_target_name", "recovery_target_time", "recovery_target_xid",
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

// CheckInstallation is what may keep pg_control from being read.
func (va *Validator) CheckInstallation() error {
	if err := va.checkDataDir(); err != nil {
		return err
	}
	if err := va.checkBinaries(); err != nil {
		return err
	}
	_, err := va.version()
	return err
}

// IsNotInstalled says that there are no data to look at, or no programs to do it with.
func IsNotInstalled(obstacle error) bool {
	for _, missing := range []error{pg.ErrDataDirMissing, pg.ErrVersionMissing, pg.ErrBinary} {
		if errors.Is(obstacle, missing) {
			return true
		}
	}
	return false
}
