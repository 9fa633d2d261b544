package faults

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/test/lab"
)

// How long things may take on a machine of two cores that does other things as well: several times what was seen.
const (
	// from a known loss to the first write elsewhere, a fencing that answers at once included
	promoteTime = 12 * time.Second
	streamTime  = 45 * time.Second // for all nodes to stream after that, a node's boot included
)

// Variants of the postmaster's crash.
const (
	withChildren = "with its children"
	orphans      = "its children live on"
	twice        = "twice in a minute"
)

func crashOfPostmaster() Fault {
	return Fault{
		ID: "F1", Title: "kill -9 of the primary's postmaster",
		Must:     "started again where it was, by the cluster the second time; no fencing",
		Variants: []string{withChildren, orphans, twice},
		Prepare:  func(ctx context.Context, p *Play) error { return p.crashedLately(ctx, false) },
		Play: func(ctx context.Context, p *Play) error {
			p.Allow = Allowance{
				Promotions: Exactly(0), Starts: each(1, p.Primary), Serve: p.monitor() + promoteTime, Whole: streamTime,
			}
			corrected, err := p.Lab.HasFix(ctx, p.Primary, datadir.EarlyCommitFix)
			if err != nil {
				return err
			}
			if !corrected { // with synchronous replication, the cluster decides the first time, too
				p.Allow.Promotions.Max++
			}
			kill := p.Lab.KillPostgres
			if p.Variant == orphans {
				kill = p.Lab.KillPostmaster
			}
			inject := func() (time.Time, error) {
				began := time.Now()
				return began, p.inject("kill -9 of the postmaster of "+p.Primary, func() error {
					return kill(ctx, p.Primary)
				})
			}
			_, err = inject()
			if err == nil {
				err = p.awaitWrites(ctx, time.Now(), p.Allow.Serve+30*time.Second)
			}
			if err != nil || p.Variant != twice {
				return err
			}
			p.Allow.Promotions, p.Allow.Starts = Range{Min: 1, Max: p.Allow.Promotions.Max + 1}, each(2, p.Primary)
			p.Allow.Reasons = []string{`monitor on ` + p.Primary + `: .+|asyncmon on ` + p.Primary}
			began, err := inject()
			if err != nil {
				return err
			}
			_, err = p.awaitPromotion(ctx, began, p.Allow.Serve+30*time.Second)
			return err
		},
	}
}

// crashedLately makes the agent on the primary believe that a crash was mended there a moment ago, or none was: the
// cluster is left the second one in five minutes.
func (p *Play) crashedLately(ctx context.Context, yes bool) error {
	command := "rm -f"
	if yes {
		command = "touch"
	}
	return p.script(ctx, p.Primary, command+" /run/resource-agents/pgsqlms-"+lab.Resource+".restarted")
}

// crashOfBackend is PostgreSQL's own affair: the postmaster ends all sessions and replays its WAL.
func crashOfBackend() Fault {
	return Fault{
		ID: "F2", Title: "kill -9 of a backend of the primary", Must: "PostgreSQL restarts itself; no failover",
		Play: func(ctx context.Context, p *Play) error {
			p.Allow = Allowance{Recoveries: each(1, p.Primary), Serve: promoteTime, Whole: streamTime}
			if err := p.killBackend(ctx); err != nil {
				return err
			}
			// The monitors of all roles must find the cluster as it was.
			return p.hold(ctx, 2*p.monitor()+2*time.Second)
		},
	}
}

// killBackend kills a session's process on the primary.
func (p *Play) killBackend(ctx context.Context) error {
	conn, err := p.connect(ctx, lab.Client, p.Primary)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	pid := fmt.Sprint(conn.PID())
	return p.inject("kill -9 of backend "+pid+" of "+p.Primary, func() error {
		_, err := p.Lab.Run(ctx, p.Primary, "kill", "-9", pid)
		return err
	})
}

// hangOfPostmaster stops the postmaster alone: sessions that are open go on, new ones hang.
func hangOfPostmaster() Fault {
	const length = 60 * time.Second
	return Fault{
		ID: "F3", Title: "SIGSTOP of the primary's postmaster for 60 s",
		Must: "noticed within the monitor's timeout; failed over or recovered in place, without fencing",
		Play: func(ctx context.Context, p *Play) error {
			notice := p.monitor() + 10*time.Second // the monitor's interval and timeout
			p.Allow = Allowance{
				Promotions: Exactly(1), Starts: each(1, p.Primary), Serve: notice + promoteTime, Whole: streamTime,
				Reasons: []string{`monitor on ` + p.Primary + `: .+`},
			}
			began := time.Now()
			err := p.inject("SIGSTOP of the postmaster of "+p.Primary, func() error {
				return p.Lab.SignalPostgres(ctx, p.Primary, "", unix.SIGSTOP)
			})
			if err != nil {
				return err
			}
			_, err = p.awaitPromotion(ctx, began, length)
			if b, is := asBreach(err); is {
				p.breached(b.Invariant, "the stopped postmaster was not dealt with: %s", b.Text)
				return p.Lab.SignalPostgres(ctx, p.Primary, "", unix.SIGCONT)
			}
			return err
		},
	}
}
