package restart

import (
	"context"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
)

// nextStartEvery is how often a monitor looks what the next start of PostgreSQL brings. It costs a connection.
const nextStartEvery = 10 * time.Second

// Monitor tells the other nodes what a restart of the instance would change, for `pgsqlms restart` there. Where it
// would change nothing, as after every start, no program is run.
func (rs *Planner) Monitor(ctx context.Context) {
	m := rs.state.Get()
	if !rs.req.Recurring() || system.Within(rs.host, m.NextStartLooked, nextStartEvery) {
		return
	}
	rs.state.Update(func(m *State) { m.NextStartLooked = rs.host.Now() })
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	next, err := rs.nextStart(ctx)
	if err == nil && next.String() != m.NextStart {
		err = rs.publishNextStart(ctx, next.String())
	}
	if err == nil && len(next.Sizes) > 0 && rs.req.RolePromoted() {
		err = rs.restartIfAsked(ctx)
	}
	if err != nil {
		rs.log.Debugf("the other nodes could not be told what a restart of PostgreSQL would change: %v", err)
	}
}

func (rs *Planner) nextStart(ctx context.Context) (next pg.NextStart, err error) {
	if next.Sizes, err = rs.db.NextSizes(ctx); err != nil {
		return next, err
	}
	file, err := rs.db.Replaced()
	if err != nil || file == "" {
		return next, err
	}
	// An upgrade may wait for its restart for months: the program is asked once.
	m := rs.state.Get()
	if next.Version = pg.ParseNextStart(m.NextStart).Version; next.Version != "" && m.NextProgram == file {
		return next, nil
	}
	if next.Version, err = rs.db.InstalledVersion(ctx); err == nil {
		rs.state.Update(func(m *State) { m.NextProgram = file })
	}
	return next, err
}

func (rs *Planner) publishNextStart(ctx context.Context, text string) error {
	self, err := rs.req.NodeName(ctx)
	if err != nil {
		return err
	}
	name := crm.NextStartAttribute(rs.req.Instance)
	if text == "" {
		err = rs.crm.DeletePrivate(ctx, self, name)
	} else {
		err = rs.crm.SetPrivate(ctx, self, name, text)
	}
	if err == nil {
		rs.state.Update(func(m *State) { m.NextStart = text })
	}
	return err
}

// Republish makes the next monitor publish it again.
func (rs *Planner) Republish() {
	rs.state.Update(func(m *State) { m.NextStart = "" })
}
