package encryption

import (
	"cmp"
	"context"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
)

// disconnectedInterval takes the place of loginInterval on a standby that does not stream, for which commits may wait.
const disconnectedInterval = 5 * time.Second

// KeepUnrelatedFilesOut has the WAL receiver ignore the files in ~/.postgresql with which its login fails. A primary
// does that, too, because it may be a standby next. The WAL receiver must not be halted.
//
// If primary_conninfo cannot be changed, this node is exempted, so that libpq's second try without TLS succeeds.
func (e *Enforcer) KeepUnrelatedFilesOut(ctx context.Context, status query.Status) {
	interval, timeout := loginInterval, loginTimeout
	if status.InRecovery && !status.Streams() {
		interval, timeout = disconnectedInterval, timing.StandbyQueryTimeout
	}
	none, hindering := pg.UserFiles{}, e.State.Get().TLSHinderedBy
	ignored := cmp.Or(hindering, status.Route.Ignores)
	mayUseTLS := status.SSL || status.Closed != datadir.NotClosed // a closed standby does not tell
	if !mayUseTLS && ignored == none ||
		!e.State.Due(e.Host, interval, func(s *State) *time.Time { return &s.TLSFilesTriedAt }) {
		return
	}
	trying, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	unrelated, err := e.DB.UnrelatedFiles(trying, ignored)
	if err != nil {
		e.Log.Debugf("the files in ~/.postgresql are not tried: %v", err)
		return
	}
	if unrelated != none || ignored != none { // the route is renewed, since it hides changes of primary_conninfo
		err = e.ignore(ctx, unrelated)
	}
	switch changes := unrelated != status.Route.Ignores; {
	case err == nil:
		e.State.Update(func(s *State) { s.TLSHinderedBy = none })
		if changes {
			e.Log.Infof("of the files in ~%s/.postgresql, the WAL receiver ignores %s", e.Conf.User.Name, unrelated)
		}
	case changes && unrelated != hindering && !query.IsTimeout(err):
		e.State.Update(func(s *State) { s.TLSHinderedBy = unrelated })
		e.Log.Warnf("the WAL receiver fails with %s in ~%s/.postgresql, and may connect without TLS: %v", unrelated,
			e.Conf.User.Name, err)
	default:
		e.Log.Debugf("the files that the WAL receiver ignores are not changed: %v", err)
	}
}

func (e *Enforcer) ignore(ctx context.Context, files pg.UserFiles) error {
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	route, err := e.DB.Route(ctx)
	if err != nil {
		return err
	}
	route.Ignores = files
	return e.DB.SetRoute(ctx, route)
}
