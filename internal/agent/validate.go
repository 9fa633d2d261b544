package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"

	"pgsqlms/internal/command"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// validate checks the configuration, for validate-all. It runs in the way of no other
// action but start.
func (a *agent) validate(ctx context.Context) (ocf.ExitCode, error) {
	if len(a.conf.ignored) > 0 && len(a.conf.problems) == 0 {
		return refuse(a.conf.ignored[0])
	}
	err := a.validator.checkAll(ctx)
	if err == nil {
		err = a.req.softenIfLate(a.validator.checkControl(ctx))
	}
	if err != nil {
		return refuse(err)
	}
	return ocf.Success, nil
}

// checkAll is what start checks as well.
func (va *configValidator) checkAll(ctx context.Context) error {
	for _, problem := range va.conf.problems {
		return va.req.softenIfLate(problem)
	}
	for _, check := range []func(context.Context) error{
		va.checkMeta, va.checkFeatureSet, va.checkTools, va.checkRejoin, va.checkData, va.checkInstalled, va.checkTemplate,
		va.checkPidFile, va.checkStandby, va.checkSettings,
	} {
		if err := check(ctx); err != nil {
			return va.req.softenIfLate(err)
		}
	}
	return nil
}

// softenIfLate takes a refusal back that comes from the end of the action's time, or from a
// program that did not come to its end for another reason: what could not be found out is
// no reason to ban the node.
func (rq *request) softenIfLate(err error) error {
	var refused *ocf.Error
	switch {
	case !errors.As(err, &refused):
		return err
	case pg.IsTimeout(err):
		return reasonLate.Because(refused.Err, rq.Timeout)
	case errors.Is(err, command.ErrNotRun):
		return reasonUnchecked.Because(refused.Err)
	}
	return err
}

// checkControl wants a pg_control that can be believed, of an instance that does not
// run: one that does is judged by what it says. start looks at it by itself.
func (va *configValidator) checkControl(ctx context.Context) error {
	processes, err := va.db.Processes()
	if err != nil {
		return reasonAsk.Because(err, va.conf.DataDir)
	}
	if processes.Postmaster != 0 {
		return nil
	}
	if _, err = va.db.Control(ctx); err != nil {
		return reasonControl.Because(err, va.conf.DataDir)
	}
	return nil
}

// checkMeta wants the clone's meta attributes that the agent cannot do without. Those
// that are absent have the value wanted as their default, except notify.
func (va *configValidator) checkMeta(context.Context) error {
	if !va.promotable() {
		return reasonClone.With(va.req.Instance)
	}
	if v, told := va.req.Meta("notify"); !ocf.IsTrue(v) && (told || va.described()) {
		return reasonNotify.With(v)
	}
	for _, name := range []string{"promoted_max", "master_max"} {
		if v, ok := va.req.Meta(name); ok && v != "1" {
			return reasonPromotedMax.With(v)
		}
	}
	if v, ok := va.req.Meta("clone_node_max"); ok && v != "1" {
		return reasonCloneNodeMax.With(v)
	}
	// The instances of a unique clone have names and scores of their own.
	if v, _ := va.req.Meta("globally_unique"); ocf.IsTrue(v) {
		return reasonUnique.With(v)
	}
	return nil
}

// promotable says whether the resource is a promotable clone: Pacemaker gives the
// limits of the promoted role to the actions of no other. Run by hand, an action has
// no word of the node, nor reliably of the clone.
func (va *configValidator) promotable() bool {
	_, clone := va.req.Meta("clone")
	_, promoted := va.req.Meta("promoted_max")
	_, master := va.req.Meta("master_max")
	return va.req.Node() == "" || clone && (promoted || master)
}

// described says whether the meta attributes of a resource were given. `crm_resource --validate`,
// which pcs runs before it creates a resource, knows of none yet.
func (va *configValidator) described() bool {
	_, class := va.req.Meta("class") // as with crm_resource --force-start
	return class || va.req.Node() != ""
}

// checkFeatureSet wants what notify variables can be trusted since: Pacemaker 1.1.13,
// feature set 3.0.10.
func (va *configValidator) checkFeatureSet(context.Context) error {
	found := va.req.FeatureSet()
	if !atLeast(found, []int{3, 0, 10}) {
		return reasonFeatureSet.With(found)
	}
	return nil
}

// atLeast compares a dotted version with a lowest one.
func atLeast(version string, lowest []int) bool {
	parts := strings.Split(version, ".")
	for i, want := range lowest {
		if i >= len(parts) {
			return false
		}
		got, err := strconv.Atoi(parts[i])
		if err != nil || got < want {
			return false
		}
		if got > want {
			return true
		}
	}
	return true
}

func (va *configValidator) checkTools(context.Context) error {
	if err := va.crm.Check(); err != nil {
		return reasonTools.Because(err)
	}
	return nil
}

func (va *configValidator) checkInstalled(ctx context.Context) error {
	if err := va.checkBinaries(); err != nil {
		return err
	}
	if _, err := va.version(); err != nil {
		return err
	}
	if err := va.db.CheckVersion(ctx); err != nil {
		return reasonVersion.Because(rest{err, pg.ErrVersionMismatch}, va.conf.BinDir, va.conf.DataDir)
	}
	return nil
}

func (va *configValidator) checkBinaries() error {
	if err := va.db.CheckBinaries(); err != nil {
		return reasonBinaries.Because(rest{err, pg.ErrBinary}, va.conf.BinDir)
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
func (va *configValidator) version() (int, error) {
	major, err := va.db.Version()
	switch {
	case err == nil:
		return major, nil
	case errors.Is(err, fs.ErrPermission):
		return 0, reasonDataDirPerm.Because(err)
	case errors.Is(err, pg.ErrVersionUnsupported):
		return 0, reasonVersion.Because(err, va.conf.BinDir, va.conf.DataDir)
	}
	return 0, reasonDataDir.Because(err)
}

// checkRejoin refuses data that `pgsqlms rejoin` is at work on, or left half-done: beside
// them, or in their place, is the directory in which it works. It comes before the check
// of the data directory, which may be gone for that reason.
func (va *configValidator) checkRejoin(context.Context) error {
	found, err := va.db.UnfinishedRejoin()
	switch {
	case err != nil:
		return reasonDataDir.Because(err)
	case found != "":
		return reasonRejoin.With(va.conf.DataDir, found)
	}
	return nil
}

func (va *configValidator) checkData(context.Context) error { return va.checkDataDir() }

func (va *configValidator) checkDataDir() error {
	err := va.db.CheckDataDir()
	switch {
	case err == nil:
		return nil
	case errors.Is(err, pg.ErrDataDirAccess):
		return reasonDataDirPerm.Because(rest{err, pg.ErrDataDirAccess})
	}
	return reasonDataDir.Because(err)
}

// checkTemplate refuses a recovery.conf, with which the server would not start, and the
// template of one, which somebody may believe to have an effect.
func (va *configValidator) checkTemplate(context.Context) error {
	major, err := va.version()
	if err != nil {
		return err
	}
	for _, file := range []string{va.conf.Template, filepath.Join(va.conf.DataDir, "recovery.conf")} {
		if va.exists(file) {
			return reasonTemplate.With(file, major)
		}
	}
	return nil
}

// checkPidFile refuses a postmaster.pid that is no file. The server would read it, of a
// named pipe for ever.
func (va *configValidator) checkPidFile(context.Context) error {
	file := filepath.Join(va.conf.DataDir, "postmaster.pid")
	if mode, err := va.db.FileType(file); err == nil && !mode.IsRegular() {
		return reasonPidFile.With(file)
	}
	return nil
}

// checkStandby wants to be able to make the instance a standby.
func (va *configValidator) checkStandby(context.Context) error {
	if _, err := va.db.StandbySignal(); errors.Is(err, pg.ErrNotRegular) {
		return reasonSignalFile.Because(err)
	}
	err := va.db.CheckWritable()
	if err != nil {
		return reasonStandbySignal.Because(fmt.Errorf("%s may not write to %s: %w", va.conf.user.Name, va.conf.DataDir, err))
	}
	return nil
}

// exists says whether there is a file of that name, or anything else.
func (va *configValidator) exists(file string) bool { return va.lstat(file) == nil }

// lstat looks as the system user: the file is below its directory.
func (va *configValidator) lstat(file string) error {
	_, err := va.db.FileType(file)
	return err
}

// standbySignal says whether what runs was started as a standby and has not been
// promoted, whatever it is that has the file's name.
func (va *configValidator) standbySignal() (bool, error) {
	err := va.lstat(filepath.Join(va.conf.DataDir, "standby.signal"))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// checkSettings wants the settings with which a standby can follow any promotion. They
// are read as the server will read them, with start_opts.
func (va *configValidator) checkSettings(ctx context.Context) error {
	names := append([]string{
		"data_directory", "primary_conninfo", "recovery_target_timeline", "hot_standby", "wal_level",
	}, recoveryTargets...)
	settings, err := va.db.Settings(ctx, names...)
	if err != nil {
		return reasonSettings.Because(err, va.conf.PGData)
	}
	return va.checkSettingValues(ctx, settings)
}

var recoveryTargets = []string{
	"recovery_target", "recovery_target_lsn", "recovery_target_name", "recovery_target_time", "recovery_target_xid",
}

func (va *configValidator) checkSettingValues(ctx context.Context, settings map[string]string) error {
	if err := va.checkDataDirectory(settings["data_directory"]); err != nil {
		return err
	}
	if v := settings["recovery_target_timeline"]; v != "latest" {
		return va.setIn("recovery_target_timeline", reasonTimeline.With(v))
	}
	for _, name := range recoveryTargets {
		if v := settings[name]; v != "" {
			return va.setIn(name, reasonTarget.With(name, v))
		}
	}
	if v := settings["hot_standby"]; v != "on" {
		return va.setIn("hot_standby", reasonHotStandby.With(v))
	}
	if v := settings["wal_level"]; v != "replica" && v != "logical" {
		return va.setIn("wal_level", reasonWALLevel.With(v))
	}
	return va.checkApplicationName(ctx, settings["primary_conninfo"])
}

// checkDataDirectory wants PostgreSQL to run where the agent looks after it. The
// setting is never empty: without one it is the directory that postgres was given.
func (va *configValidator) checkDataDirectory(setting string) error {
	same, err := va.db.IsDataDir(setting)
	if !same {
		return reasonDataDirSetting.Because(err, setting, va.conf.DataDir)
	}
	return nil
}

// checkApplicationName wants the name under which the primary finds this node's
// standby in pg_stat_replication. The conninfo itself is never shown: it may hold a
// password. What else libpq refuses of it prevents no start: the instance may become the
// primary, and as a standby it says why it does not stream.
func (va *configValidator) checkApplicationName(ctx context.Context, conninfo string) error {
	self, err := va.req.nodeName(ctx)
	if err != nil {
		return err
	}
	read, err := va.db.ReadConninfo(ctx, conninfo)
	switch name := read.ApplicationName(); {
	case name == self:
		return nil
	case err != nil:
		return va.setIn("primary_conninfo", reasonAppName.Because(fmt.Errorf("primary_conninfo cannot be read: %w", err), name, self))
	default:
		return va.setIn("primary_conninfo", reasonAppName.With(name, self))
	}
}
