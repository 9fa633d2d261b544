package agent

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// A promotion may have more to replay than its action has time. It is never begun anew: to fail
// it would have Pacemaker end the instance, and begin the same replay again, here or on the next
// node, until every node has its failure. So the action succeeds, PostgreSQL goes on, and the
// monitors look after it.

// stuckPromotion is how long it may then do nothing more. After that another node is tried.
const stuckPromotion = 2 * time.Minute

// stillPromoting is a monitor's look at a standby that Pacemaker has promoted. While its promotion goes
// on, it is what it should be.
func (pr *promotionDriver) stillPromoting(ctx context.Context) (bool, error) {
	m := pr.state.get()
	if !pr.req.RolePromoted() || m.PromotingSince.IsZero() {
		return false, nil
	}
	wait, cancel := part(ctx, answerShare)
	defer cancel()
	p := &promotion{before: m.PromotingFrom}
	p.conn, _ = pr.db.Connect(wait) // else the files tell
	defer p.close()
	if err := pr.awaitWrites(wait, p); err == nil || !pg.IsTimeout(err) {
		return err == nil, nil
	}
	if p.doing.title != m.Promoting {
		pr.state.update(func(m *promotionState) { m.Promoting, m.PromotingSince = p.doing.title, pr.host.Now() })
		return true, nil
	}
	if !system.Within(pr.host, m.PromotingSince, stuckPromotion) {
		return false, reasonPromote.Because(errors.New("startup "+p.doing.title), pr.conf.DataDir)
	}
	return true, nil
}

// monitorResult is a monitor's result while a promotion goes on.
func (pr *promotionDriver) monitorResult(err error) (ocf.ExitCode, error) {
	if err != nil {
		return refuse(err)
	}
	return ocf.RunningPromoted, nil
}

// promotionState is what is remembered of a promotion that still needs attention.
type promotionState struct {
	// This primary may still write to the WAL segment in which it has left another node's WAL; see switchSegment.
	AtFork bool `json:"atFork,omitempty"`
	AtHalf bool `json:"atHalf,omitempty"` // and the other standbys may wait for the next one

	// What PostgreSQL was doing for a promotion that goes on after its action, and since when;
	// see stillPromoting.
	Promoting      string       `json:"promoting,omitempty"`
	PromotingSince time.Time    `json:"progressed,omitzero"`
	PromotingFrom  wal.Timeline `json:"promotingFrom,omitempty"`
}

func (s promotionState) keptByPromotion() promotionState { return promotionState{AtHalf: s.AtHalf} }

// goesOn reports whether a promotion that has not ended in time goes on by itself, and returns the startup process.
func (pr *promotionDriver) goesOn(p *promotion, err error) (pg.Worker, bool) {
	if !p.ordered || !errors.Is(err, context.DeadlineExceeded) || !pr.req.Notify.Present() {
		return pg.Worker{}, false
	}
	return pr.server.startupProcess()
}

// leaveToMonitors records such a promotion, so that the monitors look after it.
func (pr *promotionDriver) leaveToMonitors(p *promotion, startup pg.Worker) {
	pr.state.update(func(m *promotionState) {
		m.Promoting, m.PromotingSince, m.PromotingFrom = startup.Doing, pr.host.Now(), p.before
	})
	pr.log.Warnf("the promotion of %s goes on: PostgreSQL (startup %s) does not accept writes yet", pr.conf.DataDir, startup.Doing)
}
