package validate

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"strings"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/pg/datadir"
)

func (v *Validator) checkInstalled(ctx context.Context) error {
	if err := v.checkBinaries(); err != nil {
		return err
	}
	if _, err := v.version(); err != nil {
		return err
	}
	if err := v.DB.CheckVersion(ctx); err != nil {
		return reason.Version.Because(trimmedError{err, datadir.ErrVersionMismatch}, v.Conf.BinDir, v.Conf.DataDir)
	}
	return nil
}

func (v *Validator) checkBinaries() error {
	if err := v.DB.CheckBinaries(); err != nil {
		return reason.Binaries.Because(trimmedError{err, datadir.ErrBinary}, v.Conf.BinDir)
	}
	return nil
}

// version returns the data's major version, or the refusal that says why it is unknown.
func (v *Validator) version() (int, error) {
	major, err := v.DB.Version()
	switch {
	case err == nil:
		return major, nil
	case errors.Is(err, fs.ErrPermission):
		return 0, reason.DataDirPerm.Because(err)
	case errors.Is(err, datadir.ErrVersionUnsupported):
		return 0, reason.Version.Because(err, v.Conf.BinDir, v.Conf.DataDir)
	}
	return 0, cmp.Or[error](v.checkMounted(err), reason.DataDir.Because(err))
}

// trimmedError is a cause without the prefix that its exit reason already states. crm_mon shows only the beginning of a
// reason.
type trimmedError struct{ error, prefix error }

func (r trimmedError) Error() string {
	return strings.TrimPrefix(r.error.Error(), r.prefix.Error()+": ")
}

func (r trimmedError) Unwrap() error { return r.error }
