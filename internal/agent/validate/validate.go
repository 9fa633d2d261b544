package validate

import (
	"context"
	"errors"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/pg"
)

// Validator runs the checks of validate-all and start.
type Validator struct {
	req  *action.Request
	conf *config.Config
	crm  Cluster
	db   Postgres
}

// New returns the Validator of one action.
func New(req *action.Request, conf *config.Config, crm Cluster, db Postgres) *Validator {
	return &Validator{req: req, conf: conf, crm: crm, db: db}
}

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
