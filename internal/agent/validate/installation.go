package validate

import (
	"context"
	"errors"
	"io/fs"
	"strings"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/pg"
)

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

// rest is a cause without the words that its reason has said already: crm_mon shows no
// more than the beginning of an exit reason.
type rest struct{ error, said error }

func (r rest) Error() string {
	return strings.TrimPrefix(r.error.Error(), r.said.Error()+": ")
}

func (r rest) Unwrap() error { return r.error }
