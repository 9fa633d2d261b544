package nodestatus

import (
	"context"
	"maps"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
)

// LinkState is the LinkPublisher's part of the state file.
type LinkState struct {
	PublishedLinks map[string]bool `json:"links,omitempty"` // by the virtual IP's resource
}

// LinkPublisher publishes whether this node has a link to the network of each virtual IP. The agent of the address cannot, because
// it runs only beside the primary.
type LinkPublisher struct {
	action.Env
	State state.Section[LinkState]
}

// Publish starts no process unless a link has changed.
func (p *LinkPublisher) Publish(ctx context.Context, addresses []crm.LinkedAddress) {
	for _, address := range addresses {
		if err := p.publish(ctx, address); err != nil {
			p.Log.Infof("the next monitor tries again to publish this node's link for %s: %v", address.Resource, err)
		}
	}
}

func (p *LinkPublisher) publish(ctx context.Context, address crm.LinkedAddress) error {
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	up, err := p.Host.HasLink(ctx, address)
	links := map[string]bool{}
	maps.Copy(links, p.State.Get().PublishedLinks)
	was, known := links[address.Resource]
	if err != nil || known && was == up {
		return err
	}
	if err = p.CRM.SetLink(ctx, p.Req.Node(), address.Resource, up); err != nil {
		delete(links, address.Resource) // attrd may have the value all the same
	} else if links[address.Resource] = up; !up {
		p.Log.Warnf("this node has no link to the network of %s (%s)", address.Resource, address.IP)
	} else if known {
		p.Log.Infof("this node has a link to the network of %s (%s) again", address.Resource, address.IP)
	}
	p.State.Update(func(st *LinkState) { st.PublishedLinks = links })
	return err
}

// Republish makes the next monitor publish the links again.
func (p *LinkPublisher) Republish() {
	p.State.Update(func(st *LinkState) { st.PublishedLinks = nil })
}
