package pg

import (
	"context"
	"errors"

	"pgsqlms/internal/pg/datadir"
)

// StartTrial predicts how a start would go with the current files and parameters. A running server shows none of this.
type StartTrial struct {
	Settings string // why postgres rejects its configuration; empty if it accepts it

	Named           bool // primary_conninfo could be read
	ApplicationName string
}

// TryStart runs postgres -C, which reads the configuration as a start does.
func (i *Instance) TryStart(ctx context.Context) (trial StartTrial, err error) {
	text, err := i.Setting(ctx, "primary_conninfo")
	if refused := (*datadir.StartupError)(nil); errors.As(err, &refused) {
		return StartTrial{Settings: refused.Message}, nil
	}
	if err != nil {
		return trial, err
	}
	if c, err := i.UsableConninfo(ctx, text); err == nil { // whoever connects reports a value that libpq rejects
		trial.Named, trial.ApplicationName = true, c.ApplicationName()
	}
	return trial, nil
}
