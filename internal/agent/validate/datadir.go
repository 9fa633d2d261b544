package validate

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
)

// checkRejoin refuses data that `pgsqlms rejoin` is working on or has left half-done, which its work directory shows.
// It runs before the check of the data directory, which may be missing for that reason.
func (v *Validator) checkRejoin(context.Context) error {
	found, err := v.DB.UnfinishedRejoin()
	switch {
	case err != nil:
		return reason.DataDir.Because(err)
	case found != "":
		return reason.RejoinUnfinished.With(v.Conf.DataDir, found)
	}
	return nil
}

func (v *Validator) checkData(context.Context) error { return v.checkDataDir() }

func (v *Validator) checkDataDir() error {
	err := v.DB.CheckDataDir()
	if err == nil {
		return nil
	}
	if refusal := v.checkMounted(err); refusal != nil {
		return refusal
	}
	if errors.Is(err, datadir.ErrDataDirAccess) {
		return reason.DataDirPerm.Because(trimmedError{err, datadir.ErrDataDirAccess})
	}
	return reason.DataDir.Because(err)
}

// checkMounted returns the refusal for a missing or empty directory whose volume is not mounted, and otherwise nil.
// found is what is wrong with the directory. An empty mount point usually belongs to root, and changing its owner would
// not help.
func (v *Validator) checkMounted(found error) error {
	if !errors.Is(found, datadir.ErrDataDirMissing) {
		if v.exists(filepath.Join(v.Conf.DataDir, "PG_VERSION")) {
			return nil
		}
		found = fmt.Errorf("%w in %s", datadir.ErrVersionMissing, v.Conf.DataDir)
	}
	if point := v.DB.MissingVolume(); point != "" {
		return reason.DataNotMounted.Because(found, point)
	}
	return nil
}

// checkTemplate refuses a recovery.conf, with which the server would not start, and a template for one, which somebody
// may believe to have an effect.
func (v *Validator) checkTemplate(context.Context) error {
	major, err := v.version()
	if err != nil {
		return err
	}
	for _, file := range []string{v.Conf.Template, filepath.Join(v.Conf.DataDir, "recovery.conf")} {
		if v.exists(file) {
			return reason.RecoveryTemplate.With(file, major)
		}
	}
	return nil
}

// checkPidFile refuses a postmaster.pid that is not a regular file. The server would block forever on a named pipe.
func (v *Validator) checkPidFile(context.Context) error {
	file := filepath.Join(v.Conf.DataDir, "postmaster.pid")
	if mode, err := v.DB.FileType(file); err == nil && !mode.IsRegular() {
		return reason.PidFile.With(file)
	}
	return nil
}

// checkStandby checks that standby.signal can be created.
func (v *Validator) checkStandby(context.Context) error {
	if _, err := v.DB.StandbySignal(); errors.Is(err, pg.ErrNotRegular) {
		return reason.StandbySignalNotRegular.Because(err)
	}
	err := v.DB.CheckWritable()
	if err != nil {
		return reason.StandbySignalDenied.Because(fmt.Errorf("%s may not write to %s: %w", v.Conf.User.Name,
			v.Conf.DataDir, err))
	}
	return nil
}

// StandbySignal reports whether standby.signal exists, as any kind of file: the server was started as a standby and has
// not been promoted.
func (v *Validator) StandbySignal() (bool, error) {
	err := v.lstat(filepath.Join(v.Conf.DataDir, "standby.signal"))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// exists reports whether a file of any kind has that name.
func (v *Validator) exists(file string) bool { return v.lstat(file) == nil }

// lstat looks a file up as the system user, because it is below the data directory.
func (v *Validator) lstat(file string) error {
	_, err := v.DB.FileType(file)
	return err
}
