package agent

import (
	"context"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/ocf"
)

// validate checks the configuration, for validate-all. It runs in the way of no other
// action but start.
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
