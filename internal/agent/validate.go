package agent

import (
	"context"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/ocf"
)

// validate checks the configuration, for validate-all. It runs in the way of no other
// action but start.
func (a *agent) validate(ctx context.Context) (ocf.ExitCode, error) {
	if len(a.conf.Ignored) > 0 && len(a.conf.Problems) == 0 {
		return reason.Refuse(a.conf.Ignored[0])
	}
	err := a.validator.CheckAll(ctx)
	if err == nil {
		err = a.req.SoftenIfLate(a.validator.CheckControl(ctx))
	}
	if err != nil {
		return reason.Refuse(err)
	}
	return ocf.Success, nil
}
