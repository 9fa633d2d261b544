package restart

import (
	"context"
	"time"

	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
)

// checkInterval is how often a monitor checks what the next start would change. Each check costs a connection.
const checkInterval = 10 * time.Second

// Monitor publishes what a restart of the instance would change, and on the primary acts on a request for one.
func (p *Planner) Monitor(ctx context.Context) {
	checked := func(m *State) *time.Time { return &m.NextStartChecked }
	if !p.Req.Recurring() || !p.State.Due(p.Host, checkInterval, checked) {
		return
	}
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	next, err := p.nextStart(ctx)
	if err == nil {
		err = p.Attributes.Publish(ctx, attribute.NextStart, next.String())
	}
	if err == nil && p.Req.RolePromoted() {
		err = p.restartIfRequested(ctx)
	}
	if err != nil {
		p.Log.Debugf("the other nodes could not be told what a restart of PostgreSQL would change: %v", err)
	}
}

// nextStart returns the settings and the version that the next start would change.
//
// Over SQL, other nodes learn only which settings wait for a restart. They learn neither the new values nor which
// binary is installed.
func (p *Planner) nextStart(ctx context.Context) (next pg.NextStart, err error) {
	if next.Sizes, err = p.DB.NextSizes(ctx); err != nil {
		return next, err
	}
	file, err := p.DB.Replaced()
	if err != nil || file == "" {
		return next, err
	}
	// An upgrade may wait months for its restart, so the new binary is run only once.
	published, _ := p.Attributes.Last(attribute.NextStart)
	if next.Version = pg.ParseNextStart(published).Version; next.Version != "" && p.State.Get().NextProgram == file {
		return next, nil
	}
	if next.Version, err = p.DB.InstalledVersion(ctx); err == nil {
		p.State.Update(func(m *State) { m.NextProgram = file })
	}
	return next, err
}
