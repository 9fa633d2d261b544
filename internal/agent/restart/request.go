package restart

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/agent/background"
	"pgsqlms/internal/crm"
)

const (
	// askedFor is how long the request holds, by two nodes' clocks.
	askedFor = 5 * time.Minute
)

// restartIfAsked is for a primary's monitor.
func (rs *Planner) restartIfAsked(ctx context.Context) error {
	name := crm.RestartAttribute(rs.req.Instance)
	asked, found, err := rs.crm.Private(ctx, rs.req.Node(), name)
	if err != nil || !found || asked == "" {
		return err
	}
	if err := rs.crm.DeletePrivate(ctx, rs.req.Node(), name); err != nil {
		return err
	}
	report, err := rs.db.Report(ctx)
	if err != nil {
		return err
	}
	if !isAskedFor(asked, report.Started, rs.host.Now()) {
		return fmt.Errorf("a restart was asked for with %q, and not of this server, which has run since %d", asked, report.Started.UnixMicro())
	}
	rs.log.Infof("pgsqlms restart asks for a restart of the primary in place")
	return rs.launcher.Start(ctx, background.RestartPrimary)
}

// isAskedFor says whether a request is for the server that was started at a time, and no older than askedFor.
func isAskedFor(asked string, started, now time.Time) bool {
	run, at, _ := strings.Cut(asked, "@")
	seconds, err := strconv.ParseInt(at, 10, 64)
	return err == nil && run == strconv.FormatInt(started.UnixMicro(), 10) && now.Sub(time.Unix(seconds, 0)).Abs() < askedFor
}
