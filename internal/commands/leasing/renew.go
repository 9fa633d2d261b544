package leasing

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/resource/lease"
	"pgsqlms/internal/sys/gate"
)

const (
	// releaseWait is how long a process that ends waits for a standby to take the lease back.
	releaseWait = time.Second

	// guardMargin is how much longer than the terms say the gate stays shut. A standby counts from a question's
	// arrival, and its answer may be lost.
	guardMargin = 2 * lease.Interval
)

// tenure is one lease, from the first question to the standbys until its end.
//
// The standbys may rely on the lease while each of them has a session with its name. So the gate runs before the first
// session is named, and is lifted only with a proof that they no longer can.
type tenure struct {
	*holder
	plan plan

	idle    connections // the sessions without an open question
	answers chan answer
	asked   sync.WaitGroup
	name    string // what the next questions ask for; empty to give the lease back

	askedAt   time.Time // of the last question
	openUntil time.Time
	ring      string // Corosync's membership at the last grant
	gaveUp    bool
}

// answer is the result of one question.
type answer struct {
	node    string
	conn    *query.Conn
	name    string
	askedAt time.Time
	granted bool
	err     error
}

// holdLease gets a lease, and renews it until ctx ends, the plan changes, or a standby's session fails.
func (h *holder) holdLease(ctx context.Context, p plan) error {
	connecting, cancel := context.WithTimeout(ctx, toolTimeout)
	defer cancel()
	sessions, err := connectAll(connecting, h.db, h.node, p.standbys)
	t := &tenure{
		holder: h, plan: p, idle: sessions, answers: make(chan answer, len(sessions)),
		name: p.terms.SessionName(h.node, rand.Uint32()), ring: crm.Ring(),
	}
	asking, endQuestions := context.WithCancel(context.WithoutCancel(ctx))
	defer t.closeSessions()
	defer endQuestions()
	if err == nil {
		err = t.begin(connecting)
	}
	if err != nil {
		return err
	}
	if t.name != "" {
		h.log.Infof("this primary holds a lease: it serves for %s after the last answer of a standby", p.terms.Open)
		h.lastTrouble = ""
	}
	return t.renew(ctx, asking)
}

// begin starts the gate, and names the sessions.
//
// An earlier process may have left a lease. If that has run out, the standbys may have replaced this primary, and a new
// session proves nothing. Example: n1 is cut off, n2 is promoted, and the network heals. n3 would grant n1 a new lease.
func (t *tenure) begin(ctx context.Context) error {
	errShut := errors.New("an earlier lease has run out, and the gate is still shut")
	for node, conn := range t.idle { // a lease that cannot be given back either would silence this primary
		if granted, err := conn.RenewLease(ctx, ""); err != nil || !granted {
			return errors.Join(errors.New(node+" grants none"), err)
		}
	}
	if err := t.install(ctx); err != nil {
		return err
	}
	if t.gate.IsShut() {
		return errShut
	}
	t.askedAt = time.Now()
	if !t.gate.IsGuarded() {
		if t.extend(t.askedAt); t.openUntil.IsZero() {
			return errors.New("the gate cannot be opened, or the quorum is lost")
		}
	}
	for node, conn := range t.idle {
		if granted, err := conn.RenewLease(ctx, t.name); err != nil || !granted {
			t.name = ""
			t.noteTrouble(errors.Join(errors.New(node+" has not granted it"), err))
			return nil // the gate runs, so the lease has to be given back
		}
	}
	if t.gate.IsShut() {
		return errShut
	}
	t.extend(t.askedAt)
	return nil
}

func (t *tenure) install(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, toolTimeout)
	defer cancel()
	return t.gate.Install(ctx, gate.Shape{
		Addresses: t.plan.addresses, Longest: t.plan.terms.Open, Guard: t.plan.terms.Shut + guardMargin,
	})
}

// renew is the life of the lease. asking outlasts ctx, so that the lease can be given back.
func (t *tenure) renew(ctx, asking context.Context) (trouble error) {
	ticks := time.NewTicker(lease.Interval)
	defer ticks.Stop()
	ending, deadline := ctx.Done(), (<-chan time.Time)(nil)
	for {
		select {
		case <-ending:
			t.name, ending, deadline = "", nil, time.After(releaseWait)
			t.ask(asking)
		case <-deadline:
			return trouble
		case a := <-t.answers:
			if a.err != nil {
				t.name, trouble = "", fmt.Errorf("%s: %w", a.node, a.err)
			}
			if t.take(a) {
				t.gate.Lift()
				return trouble
			}
			if isLate := time.Since(a.askedAt) > lease.Interval; t.name == "" || isLate {
				t.ask(asking)
			}
		case <-ticks.C:
			t.ask(asking)
			if over := t.tick(ctx); over {
				return errors.New("no standby has answered")
			}
		}
	}
}

// ask sends a question to each standby that has answered the last one. Without a quorum this primary gets no lease.
func (t *tenure) ask(ctx context.Context) {
	if t.name != "" && t.hasLostQuorum() {
		return
	}
	for node, conn := range t.idle {
		delete(t.idle, node)
		t.askedAt = time.Now()
		a := answer{node: node, conn: conn, name: t.name, askedAt: t.askedAt}
		t.asked.Go(func() {
			a.granted, a.err = conn.RenewLease(ctx, a.name)
			t.answers <- a
		})
	}
}

func (t *tenure) closeSessions() {
	t.asked.Wait()
	close(t.answers)
	for a := range t.answers {
		a.conn.Close()
	}
	t.idle.close()
}

// take acts on an answer, and reports whether it proves that the standbys cannot rely on the lease any longer.
//
// A grant counts however late it comes, because the fence agent ends the sessions before it confirms. For that reason,
// the end of a session is a proof only before the lease has run out.
func (t *tenure) take(a answer) (isReleased bool) {
	if a.err != nil {
		a.conn.Close()
		return query.IsEndedByServer(a.err) && time.Now().Before(t.openUntil)
	}
	if a.name == "" && !a.granted { // a fence agent is at work there
		a.conn.Close()
		return false
	}
	t.idle[a.node] = a.conn
	if a.granted && a.name != "" {
		t.extend(a.askedAt)
	}
	return a.name == ""
}

// extend opens the gate for what is left of the lease that a question has got.
func (t *tenure) extend(askedAt time.Time) {
	if until := askedAt.Add(t.plan.terms.Open); until.After(t.openUntil) && t.openFor(time.Until(until)) {
		t.openUntil, t.gaveUp = until, false
		t.ring = crm.Ring()
	}
}

// tick sees to what no answer tells, and reports whether the lease is over.
func (t *tenure) tick(ctx context.Context) (over bool) {
	now := t.current()
	isSame := now.terms == t.plan.terms && slices.Equal(now.standbys, t.plan.standbys) &&
		slices.Equal(now.addresses, t.plan.addresses)
	if !isSame {
		t.name = ""
	}
	if !t.gate.IsInstalled() && (t.install(ctx) != nil || !t.gate.Open(time.Until(t.openUntil))) {
		t.name = ""
	}
	switch {
	case !t.gate.IsGuarded():
		return true
	case !t.gate.IsShut() || t.hasLostQuorum():
		return false
	case now.isReplaced: // the network has healed, so no reset comes, and the demotion may take long
		t.gate.Open(0)
		return false
	}
	return t.afterExpiry(ctx)
}

// afterExpiry is a tick while the gate is shut. If Corosync's token still goes round, only the standbys or their
// network are at fault. If it does so in the same membership, no node has begun to fence this one, and none relies on
// the lease after its latest time.
func (t *tenure) afterExpiry(ctx context.Context) (over bool) {
	isTooLate := time.Since(t.askedAt) > t.plan.terms.Latest()
	isOverdue := time.Since(t.openUntil) > lease.Interval // TCP repeats a question late, also after a short outage
	switch err := t.awaitTokenRound(ctx); {
	case err == nil && isTooLate && t.ring != "" && crm.Ring() == t.ring:
		t.gate.Lift()
		return true
	case err != nil && isOverdue && !t.gaveUp && len(t.answers) == 0:
		t.gaveUp = true
		t.giveUp(ctx, "no standby has renewed its lease, and Corosync delivers no message")
	}
	return false
}
