package nodestatus

import (
	"context"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/resource/topology"
)

// DelayState is the DelayPublisher's part of the state file.
type DelayState struct {
	PublishedDelay time.Duration `json:"applyDelay,omitempty"` // what the CIB had when it was last read or written
}

// DelayPublisher publishes a standby's recovery_min_apply_delay as a permanent node attribute. The other nodes then
// know a delayed standby even while it is down.
type DelayPublisher struct {
	action.Env
	State state.Section[DelayState]
}

// Publish writes the attribute, or deletes it if delay is zero. It starts no process unless the delay has changed.
func (p *DelayPublisher) Publish(ctx context.Context, delay time.Duration) {
	if delay != p.State.Get().PublishedDelay {
		p.Verify(ctx, delay)
	}
}

// Verify is Publish without trust in the state file.
func (p *DelayPublisher) Verify(ctx context.Context, delay time.Duration) {
	if p.Req.Node() == "" {
		return
	}
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	if err := p.write(ctx, delay); err != nil {
		p.Log.Infof("the next monitor tries again to publish this node's recovery_min_apply_delay of %s: %v", delay,
			err)
	}
}

// Note takes the attribute from a CIB that was read for another purpose. The state file is lost at a boot, and an older
// CIB can take a write back.
func (p *DelayPublisher) Note(cib crm.CIB) {
	published := topology.Read(cib, crm.State{}, p.Req.Instance).Node(p.Req.Node()).Delay
	p.State.Update(func(st *DelayState) { st.PublishedDelay = published })
}

func (p *DelayPublisher) write(ctx context.Context, delay time.Duration) error {
	cib, err := p.CRM.CIB(ctx)
	if err != nil {
		return err
	}
	if p.Note(cib); p.State.Get().PublishedDelay == delay {
		return nil
	}
	value, meaning := delay.String(), "this standby replays WAL with a delay of "+delay.String()+", and is not promoted"
	if delay == 0 {
		value, meaning = "", "this node no longer replays WAL with a delay"
	}
	if err := p.CRM.SetNodeAttribute(ctx, cib, p.Req.Node(), topology.Delay.Of(p.Req.Instance), value); err != nil {
		return err
	}
	p.State.Update(func(st *DelayState) { st.PublishedDelay = delay })
	p.Log.Infof("%s", meaning)
	return nil
}
