package agent

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/shell"
)

// A setting such as max_connections can get smaller only by a start of the primary as a primary: a standby does not start with
// less than its primary had. Pacemaker starts standbys alone. So `pgsqlms restart` asks the agent by a private attribute, and a
// process that a monitor leaves shuts the primary down and starts it again where it is.

const (
	// askedFor is how long the request holds, by two nodes' clocks.
	askedFor = 5 * time.Minute
)

// restartIfAsked is for a primary's monitor.
func (rs *plannedRestart) restartIfAsked(ctx context.Context) error {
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
	return rs.launcher.start(ctx, restartAction)
}

// isAskedFor says whether a request is for the server that was started at a time, and no older than askedFor.
func isAskedFor(asked string, started, now time.Time) bool {
	run, at, _ := strings.Cut(asked, "@")
	seconds, err := strconv.ParseInt(at, 10, 64)
	return err == nil && run == strconv.FormatInt(started.UnixMicro(), 10) && now.Sub(time.Unix(seconds, 0)).Abs() < askedFor
}

// restartPrimary is that process. It takes the watcher's place, so that every action waits until the server is back. An action
// that ends the server ends this process before, see takeOver.
func (rs *plannedRestart) restartPrimary(ctx context.Context) (ocf.ExitCode, error) {
	lock, err := rs.claim.takeWatch(ctx)
	if err != nil {
		return refuse(fmt.Errorf("the primary is not restarted: %w", err))
	}
	defer lock.Close()
	// Under the lock it is no watcher's claim. It goes before Pacemaker is asked: an action that begins later makes its own,
	// which stays.
	_ = rs.host.Remove(rs.claim.deathFile())
	state, err := rs.crm.State(ctx)
	i, found := state.On(rs.req.Instance, rs.req.Node())
	if err != nil || !found || !state.Quorum || !i.Managed || i.UnderWay() || i.Role != crm.RolePromoted {
		return refuse(errors.Join(errors.New("the primary is not restarted: Pacemaker does not hold it for a primary in a quorate cluster with nothing under way"), err))
	}
	if err := rs.server.checkpointBeforeRestart(ctx); err != nil {
		return refuse(fmt.Errorf("the primary is not restarted: %w", err))
	}
	wayOut := rs.wayOutOfRestart(ctx)
	if err := rs.claim.claimRestart(); err != nil {
		return refuse(fmt.Errorf("the primary is not restarted: %w", err))
	}
	defer rs.host.Remove(rs.claim.deathFile())
	rs.status.showAtOnce(ctx, wayOut)
	f := rs.server.newShutdownWait(ctx, rs.server.walSenders(ctx), true)
	f.leastWait = 0 // no client can write meanwhile, and the same server goes on with whoever is not waited for
	if err := rs.server.shutDown(ctx, demoteSteps, f); err != nil {
		return refuse(err)
	}
	if err := rs.server.restartInPlace(ctx); err != nil {
		return refuse(err)
	}
	rs.status.showText(ctx, "")
	rs.log.Infof("the primary was restarted in place")
	return ocf.Success, nil
}

// wayOutOfRestart says how the instance starts as a standby, should it not come back as the primary: Pacemaker tries that, and
// PostgreSQL refuses it with less than the primary had. It is empty where nothing gets smaller.
func (rs *plannedRestart) wayOutOfRestart(ctx context.Context) string {
	next, err := rs.db.NextSizes(ctx)
	if err != nil {
		rs.log.Infof("it is not known which settings get smaller: %v", err)
		return ""
	}
	report, err := rs.db.Report(ctx)
	if err != nil {
		rs.log.Infof("it is not known which settings get smaller: %v", err)
		return ""
	}
	var earlier []string
	for _, name := range pg.Smaller(next, report.Sizes) {
		earlier = append(earlier, fmt.Sprintf("%s=%d", name, report.Sizes[name]))
	}
	if len(earlier) == 0 {
		return ""
	}
	return "is restarted as the primary; as a standby it needs the earlier settings" + ocf.HelpMark +
		"if it stays down, set " + strings.Join(earlier, ", ") + " there, then crm_resource --cleanup -r " + shell.Word(rs.req.Instance)
}

// showAtOnce shows that in the node's status before the server is down: this process may be killed. The next monitor of a
// healthy instance takes it away.
func (ns *statusReporter) showAtOnce(ctx context.Context, text string) {
	if text == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	if err := ns.crm.SetStatus(ctx, ns.req.Node(), ns.req.Instance, text); err != nil {
		ns.log.Infof("the node's status cannot be shown (%s): %v", text, err)
		return
	}
	ns.state.save(func(m *nodestatusState) { m.Trouble, m.Subject, m.Shown = text, text, ns.host.Now() })
}

// takeWatch takes the watcher's lock, and ends the watcher for that. A monitor may start another one in between.
func (cl *deathClaim) takeWatch(ctx context.Context) (lock system.Lock, err error) {
	err = poll(ctx, pollInterval, func() (bool, error) {
		if lock, err = cl.lockWatch(); err == nil {
			return true, nil
		}
		return false, cl.host.EndLockHolder(cl.watchLock(), string(watchAction))
	})
	return lock, err
}

// checkpointBeforeRestart is for a primary that nobody takes over from meanwhile: there is time.
func (srv *serverControl) checkpointBeforeRestart(ctx context.Context) error {
	conn, err := srv.connectToPrimary(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return checkpointOften(ctx, conn, func() bool { return true })
}
