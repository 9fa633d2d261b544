package pg

import (
	"context"
	"time"

	"pgsqlms/internal/pg/conninfo"
)

// ReloadsConninfoMajor is the first version in which a reload changes primary_conninfo.
const ReloadsConninfoMajor = 13

// Conninfo returns the primary_conninfo in effect. It falls back to the configuration if the instance does not answer
// within half the time, or if the value in effect is invalid and only a restart can replace it. Its errors never quote
// the value.
func (i *Instance) Conninfo(ctx context.Context) (conninfo.Conninfo, error) {
	if text, err := i.conninfoInForce(ctx); err == nil {
		c, err := i.UsableConninfo(ctx, text)
		if !IsConninfoRefused(err) {
			return c, err
		}
		if major, _ := i.Version(); major >= ReloadsConninfoMajor {
			return c, err
		}
	}
	text, err := i.Setting(ctx, "primary_conninfo")
	if err != nil {
		return conninfo.Conninfo{}, err
	}
	return i.UsableConninfo(ctx, text)
}

func (i *Instance) conninfoInForce(ctx context.Context) (string, error) {
	if deadline, bounded := ctx.Deadline(); bounded {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	c, err := i.Connect(ctx)
	if err != nil {
		return "", err
	}
	defer c.Close()
	r, err := c.Single(ctx, "SELECT pg_catalog.current_setting('primary_conninfo')", 1)
	return r.Text(0), err
}
