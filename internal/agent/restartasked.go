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
func (a *agent) restartIfAsked(ctx context.Context) error {
	name := crm.RestartAttribute(a.req.Instance)
	asked, found, err := a.crm.Private(ctx, a.req.Node(), name)
	if err != nil || !found || asked == "" {
		return err
	}
	if err := a.crm.DeletePrivate(ctx, a.req.Node(), name); err != nil {
		return err
	}
	report, err := a.db.Report(ctx)
	if err != nil {
		return err
	}
	if !isAskedFor(asked, report.Started, a.host.Now()) {
		return fmt.Errorf("a restart was asked for with %q, and not of this server, which has run since %d", asked, report.Started.UnixMicro())
	}
	a.log.Infof("pgsqlms restart asks for a restart of the primary in place")
	return a.launcher.start(ctx, restartAction)
}

// isAskedFor says whether a request is for the server that was started at a time, and no older than askedFor.
func isAskedFor(asked string, started, now time.Time) bool {
	run, at, _ := strings.Cut(asked, "@")
	seconds, err := strconv.ParseInt(at, 10, 64)
	return err == nil && run == strconv.FormatInt(started.UnixMicro(), 10) && now.Sub(time.Unix(seconds, 0)).Abs() < askedFor
}

// restartPrimary is that process. It takes the watcher's place, so that every action waits until the server is back. An action
// that ends the server ends this process before, see takeOver.
func (a *agent) restartPrimary(ctx context.Context) (ocf.ExitCode, error) {
	lock, err := a.takeWatch(ctx)
	if err != nil {
		return refuse(fmt.Errorf("the primary is not restarted: %w", err))
	}
	defer lock.Close()
	// Under the lock it is no watcher's claim. It goes before Pacemaker is asked: an action that begins later makes its own,
	// which stays.
	_ = a.host.Remove(a.deathFile())
	state, err := a.crm.State(ctx)
	i, found := state.On(a.req.Instance, a.req.Node())
	if err != nil || !found || !state.Quorum || !i.Managed || i.UnderWay() || i.Role != crm.RolePromoted {
		return refuse(errors.Join(errors.New("the primary is not restarted: Pacemaker does not hold it for a primary in a quorate cluster with nothing under way"), err))
	}
	if err := a.checkpointBeforeRestart(ctx); err != nil {
		return refuse(fmt.Errorf("the primary is not restarted: %w", err))
	}
	wayOut := a.wayOutOfRestart(ctx)
	if err := a.claimRestart(); err != nil {
		return refuse(fmt.Errorf("the primary is not restarted: %w", err))
	}
	defer a.host.Remove(a.deathFile())
	a.noteWayOut(ctx, wayOut)
	f := a.newFarewell(ctx, a.audience(ctx), true)
	f.leastWait = 0 // no client can write meanwhile, and the same server goes on with whoever is not waited for
	if err := a.shutDown(ctx, demoteSteps, f); err != nil {
		return refuse(err)
	}
	if err := a.restartInPlace(ctx); err != nil {
		return refuse(err)
	}
	a.trouble(ctx, "")
	a.log.Infof("the primary was restarted in place")
	return ocf.Success, nil
}

// wayOutOfRestart says how the instance starts as a standby, should it not come back as the primary: Pacemaker tries that, and
// PostgreSQL refuses it with less than the primary had. It is empty where nothing gets smaller.
func (a *agent) wayOutOfRestart(ctx context.Context) string {
	next, err := a.db.NextSizes(ctx)
	if err != nil {
		a.log.Infof("it is not known which settings get smaller: %v", err)
		return ""
	}
	report, err := a.db.Report(ctx)
	if err != nil {
		a.log.Infof("it is not known which settings get smaller: %v", err)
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
		"if it stays down, set " + strings.Join(earlier, ", ") + " there, then crm_resource --cleanup -r " + shell.Word(a.req.Instance)
}

// noteWayOut shows that in the node's status before the server is down: this process may be killed. The next monitor of a
// healthy instance takes it away.
func (a *agent) noteWayOut(ctx context.Context, text string) {
	if text == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, attributeWait)
	defer cancel()
	if err := a.crm.SetStatus(ctx, a.req.Node(), a.req.Instance, text); err != nil {
		a.log.Infof("the node's status cannot be shown (%s): %v", text, err)
		return
	}
	a.rememberNow(func(m *memory) { m.Trouble, m.Subject, m.Shown = text, text, a.host.Now() })
}

// takeWatch takes the watcher's lock, and ends the watcher for that. A monitor may start another one in between.
func (a *agent) takeWatch(ctx context.Context) (lock system.Lock, err error) {
	err = poll(ctx, pollEvery, func() (bool, error) {
		if lock, err = a.lockWatch(); err == nil {
			return true, nil
		}
		return false, a.host.EndLockHolder(a.watchLock(), string(watchAction))
	})
	return lock, err
}

// checkpointBeforeRestart is for a primary that nobody takes over from meanwhile: there is time.
func (a *agent) checkpointBeforeRestart(ctx context.Context) error {
	conn, err := a.connectToPrimary(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return checkpointOften(ctx, conn, func() bool { return true })
}
