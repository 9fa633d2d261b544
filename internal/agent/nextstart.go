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

// tellNextStart tells the other nodes what a restart of the instance would change, for `pgsqlms restart` there. Where it
// would change nothing, as after every start, no program is run.
func (a *agent) tellNextStart(ctx context.Context) {
	m := a.remembered()
	if !a.req.Recurring() || system.Within(a.host, m.NextStartLooked, nextStartEvery) {
		return
	}
	a.remember(func(m *memory) { m.NextStartLooked = a.host.Now() })
	ctx, cancel := context.WithTimeout(ctx, attributeWait)
	defer cancel()
	next, err := a.nextStart(ctx)
	if err == nil && next.String() != m.NextStart {
		err = a.publishNextStart(ctx, next.String())
	}
	if err == nil && len(next.Sizes) > 0 && a.req.RolePromoted() {
		err = a.restartIfAsked(ctx)
	}
	if err != nil {
		a.log.Debugf("the other nodes could not be told what a restart of PostgreSQL would change: %v", err)
	}
}

func (a *agent) nextStart(ctx context.Context) (next pg.NextStart, err error) {
	if next.Sizes, err = a.db.NextSizes(ctx); err != nil {
		return next, err
	}
	file, err := a.db.Replaced()
	if err != nil || file == "" {
		return next, err
	}
	// An upgrade may wait for its restart for months: the program is asked once.
	m := a.remembered()
	if next.Version = pg.ParseNextStart(m.NextStart).Version; next.Version != "" && m.NextProgram == file {
		return next, nil
	}
	if next.Version, err = a.db.InstalledVersion(ctx); err == nil {
		a.remember(func(m *memory) { m.NextProgram = file })
	}
	return next, err
}

func (a *agent) publishNextStart(ctx context.Context, text string) error {
	self, err := a.nodeName(ctx)
	if err != nil {
		return err
	}
	name := crm.NextStartAttribute(a.req.Instance)
	if text == "" {
		err = a.crm.DeletePrivate(ctx, self, name)
	} else {
		err = a.crm.SetPrivate(ctx, self, name, text)
	}
	if err == nil {
		a.remember(func(m *memory) { m.NextStart = text })
	}
	return err
}

// restartState is what the other nodes were told of the next start, and when it was last looked for, see tellNextStart.
type restartState struct {
	NextStart       string    `json:"nextStart,omitempty"`
	NextStartLooked time.Time `json:"nextStartLooked,omitzero"`
	NextProgram     string    `json:"nextProgram,omitempty"` // the installed file of which NextStart has the version
}

func (s restartState) keptByStart() restartState { return restartState{NextStart: s.NextStart} }

// republishNextStart makes the next monitor publish it again.
func (a *agent) republishNextStart() { a.remember(func(m *memory) { m.NextStart = "" }) }
