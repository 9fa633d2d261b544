package nodestatus

import (
	"context"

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
