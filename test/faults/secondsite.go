package faults

import (
	"context"
	"time"

	"pgsqlms/test/lab"
)

// secondSite is a cluster that was the active site and has become the standby of another one. Its record and its
// promotion scores still name a primary of its own.
func secondSite() Fault {
	return Fault{
		ID: "F38", Title: "the cluster follows the primary of another site, then the link between the sites fails",
		Must:  "no node is promoted",
		Needs: Shape{OtherSite: true, Manual: true}, Spoils: true,
		Prepare: func(ctx context.Context, p *Play) error {
			if err := p.Lab.StartOtherSite(ctx, p.Primary); err != nil {
				return err
			}
			return p.awaitStreaming(ctx, lab.OtherSite)
		},
		Play: func(ctx context.Context, p *Play) error {
			// Pacemaker starts an instance again after a promotion that was refused.
			p.Allow = Allowance{Retired: true, Starts: each(2, p.nodes()...), Recoveries: map[string]int{}}
			if err := p.changeSites(ctx); err != nil {
				return err
			}
			if err := p.targetRole(ctx, "Started"); err != nil {
				return err
			}
			if err := p.staysStandby(ctx, 15*time.Second, "while the other site's primary sent it WAL"); err != nil {
				return err
			}
			if err := p.awaitStreaming(ctx, p.nodes()...); err != nil {
				return breach(I5, "not all nodes follow the other site: %v", err)
			}
			if err := p.inject("the link between the sites cut", func() error {
				return p.Lab.BlockPort(ctx, lab.OtherSite, "", pgPort)
			}); err != nil {
				return err
			}
			// As in F7: so long it takes until standbys believe that there is no primary.
			if err := p.staysStandby(ctx, max(9*(p.monitor()+time.Second), 75*time.Second),
				"when the link to the other site failed"); err != nil {
				return err
			}
			if n := p.refusedPromotions(); n > 1 {
				p.remarked(I7, "%d promotions were tried and refused, expected one at most", n)
			}
			return p.Lab.Unblock(ctx, lab.OtherSite) // whose primary is to archive its last WAL
		},
	}
}

// changeSites is the planned change: the cluster's PostgreSQL is stopped, the other site promoted, and every node made
// its standby. What is in the nodes' logs so far is not the cluster's doing.
func (p *Play) changeSites(ctx context.Context) error {
	if err := p.targetRole(ctx, "Stopped"); err != nil {
		return err
	}
	for _, node := range p.nodes() {
		if err := p.awaitRole(ctx, node, "Stopped"); err != nil {
			return err
		}
	}
	if err := p.inject("the other site promoted", func() error {
		return p.Lab.PgCtl(ctx, lab.OtherSite, "promote")
	}); err != nil {
		return err
	}
	err := p.inject("all nodes made standbys of the other site", func() error {
		return p.eachOf(p.nodes(), func(node string) error { return p.Lab.FollowOtherSite(ctx, node) })
	})
	p.markLogs(p.nodes()...)
	return err
}

func (p *Play) targetRole(ctx context.Context, role string) error {
	return p.inject("target-role "+role, func() error {
		return p.anywhere(ctx, "crm_resource", "--resource", lab.CloneResource, "--meta", "--set-parameter",
			"target-role", "--parameter-value", role)
	})
}

// staysStandby watches that no node becomes a second primary beside the other site's.
func (p *Play) staysStandby(ctx context.Context, length time.Duration, when string) error {
	err := p.nobodyPromoted(ctx, length)
	if found := p.promotions(); len(found) > 0 {
		return breach(I2, "%s was promoted at %s, %s", found[0].node, clock(found[0].At), when)
	}
	return err
}

func (p *Play) refusedPromotions() (n int) {
	for _, log := range p.logs() {
		for _, failure := range log.Failures {
			if failure.Operation == "promote" {
				n++
			}
		}
	}
	return n
}
