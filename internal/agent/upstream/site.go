package upstream

import (
	"context"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
)

// SiteFollower leads a standby to the primary of another site while the parameter remote_primary names one, and back
// afterwards. It has no state: the route is in primary_conninfo itself. No failure here fails an action, and `pgsqlms
// status` shows a standby that does not stream from where it should.
type SiteFollower struct {
	action.Env
}

// BeforeStart corrects the route of a stopped instance, which may have missed a change of sites.
func (f *SiteFollower) BeforeStart(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, timing.MonitorQueryTimeout)
	defer cancel()
	// A file that cannot be read fails the start itself.
	if found, _ := f.DB.Route(ctx); found.Primary != "" || f.Conf.RemotePrimary != "" {
		f.lead(ctx, found)
	}
}

// Monitor corrects the route of a running instance. It also renews that of a standby which does not stream, because the
// route hides the administrator's corrections of primary_conninfo.
func (f *SiteFollower) Monitor(ctx context.Context, status query.Status) {
	if status.Route.Primary == f.Conf.RemotePrimary && (f.Conf.RemotePrimary == "" || status.Streams()) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.MonitorQueryTimeout)
	defer cancel()
	f.lead(ctx, status.Route)
}

func (f *SiteFollower) lead(ctx context.Context, found pg.Route) {
	route := found
	if found.Primary != f.Conf.RemotePrimary {
		route.Primary, route.Upstream = f.Conf.RemotePrimary, ""
	}
	switch err := f.DB.SetRoute(ctx, route); {
	case err != nil:
		f.Log.Warnf("primary_conninfo cannot be changed for a change of sites: %v", err)
	case route == found:
	case f.Conf.RemotePrimary == "":
		f.Log.Infof("primary_conninfo no longer leads to the other site at %s", found.Primary)
	default:
		f.Log.Infof("primary_conninfo leads to the other site at %s", f.Conf.RemotePrimary)
	}
}
