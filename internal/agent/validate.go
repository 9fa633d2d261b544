package agent

import (
	"context"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/ocf"
)

// validate checks the configuration, for validate-all. Of the other actions, only start makes these checks.
func (a *agent) validate(ctx context.Context) (ocf.ExitCode, error) {
	if len(a.Conf.Ignored) > 0 && len(a.Conf.Problems) == 0 {
		return reason.Refuse(a.Conf.Ignored[0])
	}
	err := a.Validator.CheckAll(ctx)
	if err == nil {
		err = a.Req.SoftenIfLate(a.Validator.CheckControl(ctx))
	}
	if err != nil {
		return reason.Refuse(err)
	}
	return ocf.Success, nil
}
