package faults

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/test/lab"
)

// obstacle is something wrong around PostgreSQL, which itself is well.
type obstacle struct {
	name  string
	begin func(p *Play, ctx context.Context, node string) error
	end   func(p *Play, ctx context.Context, node string) error
}

// obstacles keep the agent from asking PostgreSQL; clients over TCP notice nothing.
var obstacles = []obstacle{
	{"its socket is removed", (*Play).hideSocket, (*Play).showSocket},
	{"local connections want a password", (*Play).closeLocal, (*Play).openLocal},
	{"pghost is mistyped", (*Play).mistypeHost, (*Play).correctHost},
}

// andLost is the second half of variants in which the agent has to promote somebody whom it cannot ask.
const andLost = ", then the primary's node is destroyed"

// deafAgent is what a cleaner of temporary directories, a hardening guide and a typing error have in common.
func deafAgent() Fault {
	var variants []string
	for _, t := range obstacles {
		variants = append(variants, t.name)
	}
	for _, t := range obstacles {
		variants = append(variants, t.name+andLost)
	}
	return Fault{
		ID: "F27", Title: "the agent's own way into PostgreSQL is closed on all nodes",
		Must: "no restart, failover or fencing for it; it is told; a failover works all the same", Variants: variants,
		Play: func(ctx context.Context, p *Play) error {
			p.Allow = Allowance{Serve: promoteTime, Whole: streamTime}
			name, lost := strings.CutSuffix(p.Variant, andLost)
			for _, t := range obstacles {
				if t.name == name {
					return p.aroundPostgres(ctx, t, lost)
				}
			}
			return fmt.Errorf("no such variant: %q", p.Variant)
		},
	}
}

// aroundPostgres has the trouble on all nodes for a while, and mends it as an administrator would who reads of it.
func (p *Play) aroundPostgres(ctx context.Context, t obstacle, lost bool) error {
	err := p.inject(t.name, func() error {
		return p.eachOf(p.nodes(), func(node string) error { return t.begin(p, ctx, node) })
	})
	if err != nil {
		return err
	}
	if err = p.hold(ctx, max(5*p.monitor(), 30*time.Second)); err == nil {
		err = p.troubleShown(ctx)
	}
	if err == nil && lost {
		err = p.loseAmidTrouble(ctx)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	mended := p.inject("mended", func() error {
		return p.eachOf(p.nodes(), func(node string) error { return t.end(p, ctx, node) })
	})
	return errors.Join(err, mended)
}

// loseAmidTrouble takes the primary's node away, which comes back once the trouble is over.
func (p *Play) loseAmidTrouble(ctx context.Context) error {
	p.Allow = losing(p)
	p.Allow.Serve += 10 * time.Second
	if err := p.staysDown(ctx); err != nil {
		return err
	}
	began := time.Now()
	if err := p.powerLoss(ctx, p.Primary); err != nil {
		return err
	}
	if _, err := p.awaitPromotion(ctx, began, p.Allow.Serve+45*time.Second); err != nil {
		return err
	}
	if p.shape().pair() && p.Mode == Sync { // a primary that cannot be asked does not go on alone either
		p.Allow.Serve += streamTime
	} else if err := p.awaitWrites(ctx, time.Now(), 30*time.Second); err != nil {
		return err
	}
	return p.boot(ctx, p.Primary)
}

// troubleShown wants the cluster's own tools to tell of it: by a node's status, or by a monitor's result.
func (p *Play) troubleShown(ctx context.Context) error {
	if p.stand.config.Agent == lab.AgentPAF {
		return nil
	}
	said := ""
	err := lab.Await(ctx, 2*p.monitor()+shownWait, 500*time.Millisecond, func(ctx context.Context) error {
		status, err := p.Lab.Status(ctx)
		if err != nil {
			return err
		}
		said = status.Nodes[p.Primary].Attributes[crm.StatusAttribute(lab.Resource)] +
			strings.Join(status.Failures, "; ")
		if said == "" {
			return errors.New("crm_mon shows nothing of it")
		}
		return nil
	})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		p.remarked(I8, "%v", err)
		return nil
	}
	p.note("crm_mon shows: %s", said)
	return nil
}

// The socket goes on under another name, and is put back unless there is a new one.
const socket = "/var/run/postgresql/.s.PGSQL.5432"

func (p *Play) hideSocket(ctx context.Context, node string) error {
	return p.script(ctx, node, "mv "+socket+" "+socket+".away")
}

func (p *Play) showSocket(ctx context.Context, node string) error {
	return p.ifPowered(ctx, node, "test -e "+socket+" || ! test -e "+socket+".away || mv "+socket+".away "+socket)
}

func (p *Play) closeLocal(ctx context.Context, node string) error {
	return p.localMethod(ctx, node, "peer", "scram-sha-256")
}

func (p *Play) openLocal(ctx context.Context, node string) error {
	return p.localMethod(ctx, node, "scram-sha-256", "peer")
}

func (p *Play) localMethod(ctx context.Context, node, from, to string) error {
	return p.ifPowered(ctx, node, localMethod(p.Lab, from, to))
}

// localMethod is a shell's script that changes how local connections are let in. The server reads it by a signal: it
// may not be one that answers.
func localMethod(l *lab.Lab, from, to string) string {
	return fmt.Sprintf(`sed -i 's/^\(local  *all .*\) %s$/\1 %s/' %s/pg_hba.conf
%s`, from, to, l.PGConf(), reload(l))
}

// The parameter is the cluster's: it is set once, for the first node.
func (p *Play) mistypeHost(ctx context.Context, node string) error {
	if node != p.nodes()[0] {
		return nil
	}
	return p.setHost(ctx, "/tmp")
}

func (p *Play) correctHost(ctx context.Context, node string) error {
	if node != p.nodes()[0] {
		return nil
	}
	return p.setHost(ctx, p.Lab.ResourceParams()["pghost"])
}

func (p *Play) setHost(ctx context.Context, value string) error {
	return p.setParameter(ctx, "pghost", value)
}

// ifPowered runs a shell's commands on a node, unless it has no power.
func (p *Play) ifPowered(ctx context.Context, node, text string) error {
	power, err := p.Lab.Power(ctx)
	if err != nil || !power[node].Powered {
		return err
	}
	return p.script(ctx, node, text)
}
