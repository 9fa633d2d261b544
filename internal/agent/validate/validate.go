package validate

import (
	"context"
	"errors"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/pg/datadir"
)

// Validator runs the checks of validate-all and start.
type Validator struct {
	action.Env
}

// CheckAll runs the checks that validate-all and start share, and returns the first refusal.
func (v *Validator) CheckAll(ctx context.Context) error {
	if err := v.CheckNode(ctx); err != nil {
		return err
	}
	return v.CheckSettings(ctx)
}

// CheckNode is CheckAll without CheckSettings. Once it has passed, the agent may write to the data directory.
func (v *Validator) CheckNode(ctx context.Context) error {
	for _, problem := range v.Conf.Problems {
		return v.Req.SoftenIfLate(problem)
	}
	for _, check := range []func(context.Context) error{
		v.checkMeta, v.checkFeatureSet, v.checkTools, v.checkRejoin, v.checkData, v.checkInstalled, v.checkTemplate,
		v.checkPidFile, v.checkStandby,
	} {
		if err := check(ctx); err != nil {
			return v.Req.SoftenIfLate(err)
		}
	}
	return nil
}

// CheckControl requires a valid pg_control if the instance is down. A running one is judged by its answers. start reads
// pg_control itself.
func (v *Validator) CheckControl(ctx context.Context) error {
	processes, err := v.DB.Processes()
	if err != nil {
		return reason.StateUnknown.Because(err, v.Conf.DataDir)
	}
	if processes.Postmaster != 0 {
		return nil
	}
	if _, err = v.DB.Control(ctx); err != nil {
		return reason.Control.Because(err, v.Conf.DataDir)
	}
	return nil
}

// CheckInstallation checks what is needed to read pg_control: the data directory, the programs and the version.
func (v *Validator) CheckInstallation() error {
	if err := v.checkDataDir(); err != nil {
		return err
	}
	if err := v.checkBinaries(); err != nil {
		return err
	}
	_, err := v.version()
	return err
}

// IsNotInstalled reports whether an error of CheckInstallation means that the data or the programs are missing.
func IsNotInstalled(err error) bool {
	for _, missing := range []error{datadir.ErrDataDirMissing, datadir.ErrVersionMissing, datadir.ErrBinary} {
		if errors.Is(err, missing) {
			return true
		}
	}
	return false
}
