package nodestatus

import (
	"context"
	"errors"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
)

// LinkPublisher publishes whether this node has a link to the network of each virtual IP. The agent of the address
// cannot, because it runs only beside the primary.
//
// A monitor of the address for the role Stopped would also run, and fail, on nodes that lack that agent. So
// PostgreSQL's monitor publishes the link, from the kernel's tables.
type LinkPublisher struct {
	action.Env
	Attributes *attribute.Publisher
}

// Publish starts no process unless a link has changed.
func (p *LinkPublisher) Publish(ctx context.Context, addresses []crm.Address) {
	for _, address := range addresses {
		if err := p.publish(ctx, address); err != nil {
			p.Log.Infof("the next monitor tries again to publish this node's link for %s: %v", address.Resource, err)
		}
	}
}

func (p *LinkPublisher) publish(ctx context.Context, address crm.Address) error {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	up, err := p.Host.HasLink(ctx, address)
	if err != nil {
		return err
	}
	changed, wasKnown, err := p.Attributes.PublishLink(ctx, address.Resource, up)
	if changed && !up {
		p.Log.Warnf("this node has no link to the network of %s (%s)", address.Resource, address.IP)
	} else if changed && wasKnown {
		p.Log.Infof("this node has a link to the network of %s (%s) again", address.Resource, address.IP)
	}
	return err
}

// BeforeSwitchover corrects what the CIB says of this node's links. Pacemaker then aborts the transition before the
// demotion, and decides again.
//
// A virtual IP that fails makes Pacemaker move the primary at once, seconds before the monitors have published that no
// other node can start it either, as with a mistyped address. The switchover would gain nothing, and would cost the
// rows of unlogged tables and the logical slots.
func (p *LinkPublisher) BeforeSwitchover(ctx context.Context) {
	if !p.Req.MovesOnlyPrimary() || len(p.Req.Notify.Promote) == 0 {
		return
	}
	ctx, cancel := timing.ForSlowStep(ctx, timing.DemotionShare)
	defer cancel()
	if err := p.correctAll(ctx); err != nil {
		p.Log.Infof("the switchover goes by the links that the monitors have published: %v", err)
	}
}

func (p *LinkPublisher) correctAll(ctx context.Context) error {
	cib, err := p.CRM.CIB(ctx)
	if err != nil {
		return err
	}
	ruled, err := p.addRules(ctx, cib)
	for _, address := range append(ruled, cib.LinkedAddresses(p.Req.Instance, p.Req.Node())...) {
		err = errors.Join(err, p.correct(ctx, cib, address))
	}
	return err
}

// addRules gives the rule about the link to each address that has failed on the primary's node, and that this standby
// could not start either. Without the rule, Pacemaker would promote one node after the other to try it there.
func (p *LinkPublisher) addRules(ctx context.Context, cib crm.CIB) (ruled []crm.Address, failed error) {
	if p.Req.IsPromoted() {
		return nil, nil
	}
	for _, address := range cib.FailedWithoutLinkRule(p.Req.Instance, p.Req.Notify.Promoted[0], p.Req.Node()) {
		if up, err := p.Host.HasLink(ctx, address); up || err != nil {
			failed = errors.Join(failed, err)
		} else if err := p.CRM.AddLinkRule(ctx, cib, address.Resource); err != nil {
			failed = errors.Join(failed, err)
		} else {
			p.Log.Infof("%s has failed, and gets a constraint that keeps it off nodes without a link", address.Resource)
			ruled = append(ruled, address)
		}
	}
	return ruled, failed
}

// correct returns when the CIB has the present state of a link.
func (p *LinkPublisher) correct(ctx context.Context, cib crm.CIB, address crm.Address) error {
	up, err := p.Host.HasLink(ctx, address)
	if err != nil || up == cib.HasLink(p.Req.Node(), address.Resource) {
		return err
	}
	p.Log.Infof("this node's link to the network of %s (%s) has changed: Pacemaker decides again about the switchover",
		address.Resource, address.IP)
	if err := p.Attributes.PublishLinkAtOnce(ctx, address.Resource, up); err != nil {
		return err
	}
	return timing.Poll(ctx, timing.AttrdPollInterval, func() (bool, error) {
		cib, err := p.CRM.CIB(ctx)
		return err == nil && up == cib.HasLink(p.Req.Node(), address.Resource), err
	})
}
