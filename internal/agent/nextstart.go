package agent

import (
	"context"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
)

// nextStartEvery is how often a monitor looks what the next start of PostgreSQL brings. It costs a connection.
const nextStartEvery = 10 * time.Second

// monitor tells the other nodes what a restart of the instance would change, for `pgsqlms restart` there. Where it
// would change nothing, as after every start, no program is run.
func (rs *plannedRestart) monitor(ctx context.Context) {
	m := rs.state.get()
	if !rs.req.Recurring() || system.Within(rs.host, m.NextStartLooked, nextStartEvery) {
		return
	}
	rs.state.update(func(m *restartState) { m.NextStartLooked = rs.host.Now() })
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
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

func (rs *plannedRestart) nextStart(ctx context.Context) (next pg.NextStart, err error) {
	if next.Sizes, err = rs.db.NextSizes(ctx); err != nil {
		return next, err
	}
	file, err := rs.db.Replaced()
	if err != nil || file == "" {
		return next, err
	}
	// An upgrade may wait for its restart for months: the program is asked once.
	m := rs.state.get()
	if next.Version = pg.ParseNextStart(m.NextStart).Version; next.Version != "" && m.NextProgram == file {
		return next, nil
	}
	if next.Version, err = rs.db.InstalledVersion(ctx); err == nil {
		rs.state.update(func(m *restartState) { m.NextProgram = file })
	}
	return next, err
}

func (rs *plannedRestart) publishNextStart(ctx context.Context, text string) error {
	self, err := rs.req.nodeName(ctx)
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
		rs.state.update(func(m *restartState) { m.NextStart = text })
	}
	return err
}

// restartState is what the other nodes were told of the next start, and when it was last looked for, see monitor.
type restartState struct {
	NextStart       string    `json:"nextStart,omitempty"`
	NextStartLooked time.Time `json:"nextStartLooked,omitzero"`
	NextProgram     string    `json:"nextProgram,omitempty"` // the installed file of which NextStart has the version
}

func (s restartState) keptByStart() restartState { return restartState{NextStart: s.NextStart} }

// republish makes the next monitor publish it again.
func (rs *plannedRestart) republish() {
	rs.state.update(func(m *restartState) { m.NextStart = "" })
}
