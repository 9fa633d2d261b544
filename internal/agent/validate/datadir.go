package validate

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/pg"
)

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

// StandbySignal says whether what runs was started as a standby and has not been
// promoted, whatever it is that has the file's name.
func (va *Validator) StandbySignal() (bool, error) {
	err := va.lstat(filepath.Join(va.conf.DataDir, "standby.signal"))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// exists says whether there is a file of that name, or anything else.
func (va *Validator) exists(file string) bool { return va.lstat(file) == nil }

// lstat looks as the system user: the file is below its directory.
func (va *Validator) lstat(file string) error {
	_, err := va.db.FileType(file)
	return err
}
