package restart

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/background"
)

// requestLifetime is how long a request is valid. Its age is measured between the clocks of two nodes.
const requestLifetime = 5 * time.Minute

// restartIfRequested consumes the attribute restart, and launches RestartPrimary if the request is valid.
func (p *Planner) restartIfRequested(ctx context.Context) error {
	name := crm.RestartAttribute(p.Req.Instance)
	request, found, err := p.CRM.Private(ctx, p.Req.Node(), name)
	if err != nil || !found || request == "" {
		return err
	}
	if err := p.CRM.DeletePrivate(ctx, p.Req.Node(), name); err != nil {
		return err
	}
	report, err := p.DB.Report(ctx)
	if err != nil {
		return err
	}
	if !isValidRequest(request, report.Started, p.Host.Now()) {
		return fmt.Errorf("a restart was asked for with %q, and not of this server, which has run since %d",
			request, report.Started.UnixMicro())
	}
	p.Log.Infof("pgsqlms restart asks for a restart of the primary in place")
	return p.Launcher.Start(ctx, background.RestartPrimary)
}

// isValidRequest reports whether a request is for the server that began at started, and has not expired. A request has
// the form <server's start in microseconds>@<time of the request in seconds>.
func isValidRequest(request string, started, now time.Time) bool {
	startTime, at, _ := strings.Cut(request, "@")
	seconds, err := strconv.ParseInt(at, 10, 64)
	return err == nil && startTime == strconv.FormatInt(started.UnixMicro(), 10) &&
		now.Sub(time.Unix(seconds, 0)).Abs() < requestLifetime
}
