package pg

import (
	"context"
	"errors"
)

// StartTrial is what a start would meet with the files and parameters of now, found without one. A server that runs shows none of it.
type StartTrial struct {
	Settings string // why postgres refuses its configuration; empty if it takes it

	Named           bool // primary_conninfo could be read
	ApplicationName string
}

// TryStart runs postgres -C, which reads the configuration as a start does.
func (i *Instance) TryStart(ctx context.Context) (trial StartTrial, err error) {
	text, err := i.setting(ctx, "primary_conninfo")
	if refused := (*GaveUpError)(nil); errors.As(err, &refused) {
		return StartTrial{Settings: refused.Said}, nil
	}
	if err != nil {
		return trial, err
	}
	if c, err := i.UsableConninfo(ctx, text); err == nil { // what libpq refuses is told by whoever connects
		trial.Named, trial.ApplicationName = true, c.ApplicationName()
	}
	return trial, nil
}
