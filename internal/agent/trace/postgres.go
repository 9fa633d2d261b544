package trace

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
)

// postgres logs the calls on which an action's result rests.
type postgres struct {
	system.Postgres
	*tracer
}

func (p postgres) WithSetting(name, value string) system.Postgres {
	return postgres{p.Postgres.WithSetting(name, value), p.tracer}
}

func (p postgres) Version() (int, error) {
	major, err := p.Postgres.Version()
	p.note("PG_VERSION", err, "%d", major)
	return major, err
}

func (p postgres) Settings(ctx context.Context, names ...string) (map[string]string, error) {
	values, err := p.Postgres.Settings(ctx, names...)
	p.note("reading the configuration", err, "%s", strings.Join(names, ", "))
	return values, err
}

func (p postgres) Conninfo(ctx context.Context) (pg.Conninfo, error) {
	c, err := p.Postgres.Conninfo(ctx)
	found := fmt.Sprintf("host %q, application_name %q", c.Host(), c.ApplicationName())
	if c.Empty() {
		found = "none"
	}
	p.note("upstream in primary_conninfo", err, "%s", found)
	return c, err
}

func (p postgres) Processes() (pg.Processes, error) {
	found, err := p.Postgres.Processes()
	text := cmp.Or(server.DescribeProcesses(found), "none")
	if found.Stopped {
		text += ", stopped by a signal"
	}
	p.note("processes", err, "%s", text)
	return found, err
}

func (p postgres) Control(ctx context.Context) (datadir.ControlData, error) {
	c, err := p.Postgres.Control(ctx)
	text := fmt.Sprintf("state %q, last checkpoint at %s on timeline %d", c.State, c.Checkpoint, c.Timeline)
	if c.MinRecovery.LSN != 0 {
		text += ", minimum recovery point " + action.FormatPosition(c.MinRecovery)
	}
	p.note("pg_control", err, "%s", text)
	return c, err
}

func (p postgres) StandbySignal() (bool, error) {
	exists, err := p.Postgres.StandbySignal()
	p.note("standby.signal", err, "%s", presence(exists))
	return exists, err
}

func (p postgres) BackupLabel() (bool, error) {
	exists, err := p.Postgres.BackupLabel()
	p.note("backup_label", err, "%s", presence(exists))
	return exists, err
}

func presence(exists bool) string {
	if exists {
		return "present"
	}
	return "absent"
}

func (p postgres) Launch(ctx context.Context) (system.Launched, error) {
	launched, err := p.Postgres.Launch(ctx)
	p.note("start of PostgreSQL", err, "begun")
	return launched, err
}

func (p postgres) Shutdown(ctx context.Context, mode pg.ShutdownMode) error {
	err := p.Postgres.Shutdown(ctx, mode)
	p.note("shutdown of PostgreSQL", err, "requested in mode %s", mode)
	return err
}

func (p postgres) Promote(ctx context.Context) error {
	err := p.Postgres.Promote(ctx)
	p.note("promotion of PostgreSQL", err, "requested")
	return err
}

func (p postgres) WALPosition(ctx context.Context) (datadir.WALPosition, error) {
	held, err := p.Postgres.WALPosition(ctx)
	p.note("this node's WAL", err, "reaches %s, and is replayed up to %s", action.FormatPosition(held.End),
		held.Replayed.LSN)
	return held, err
}

func (p postgres) AskPrimary(ctx context.Context) (remote.Upstream, error) {
	return p.noteUpstream(p.Postgres.AskPrimary(ctx))
}

func (p postgres) AskPrimaryOrUseFiles(ctx context.Context) (remote.Upstream, error) {
	return p.noteUpstream(p.Postgres.AskPrimaryOrUseFiles(ctx))
}

func (p postgres) AskPrimaryClosed(ctx context.Context, held datadir.WALPosition) (remote.Upstream, error) {
	return p.noteUpstream(p.Postgres.AskPrimaryClosed(ctx, held))
}

func (p postgres) AskPrimaryOffline(ctx context.Context, held datadir.WALPosition) (remote.Upstream, error) {
	return p.noteUpstream(p.Postgres.AskPrimaryOffline(ctx, held))
}

func (p postgres) noteUpstream(u remote.Upstream, err error) (remote.Upstream, error) {
	text := fmt.Sprintf("%s has WAL up to %s on timeline %d", u.Address, u.End, u.Timeline)
	if u.Divergence != nil {
		text += "; this node has diverged from it"
	}
	if u.Refusal != "" {
		text += "; it sends no WAL: " + u.Refusal
	}
	p.note("asking the primary", err, "%s", text)
	return u, err
}

func (p postgres) Report(ctx context.Context) (query.Report, error) {
	r, err := p.Postgres.Report(ctx)
	text := "primary, with WAL up to " + action.FormatPosition(r.End)
	if r.InRecovery {
		text = "standby, with WAL up to " + action.FormatPosition(r.End)
	}
	if w := r.Receiver; w != nil {
		text += fmt.Sprintf("; its upstream is host %q, port %q, slot %q", w.Host, w.Port, w.Slot)
	}
	p.note("the instance now", err, "%s", text)
	return r, err
}

func (p postgres) Connect(ctx context.Context) (system.Conn, error) {
	c, err := p.Postgres.Connect(ctx)
	p.note("connection to PostgreSQL", err, "accepted")
	if err != nil {
		return c, err
	}
	return conn{c, p.tracer}, nil
}

// conn logs the server's status.
type conn struct {
	system.Conn
	*tracer
}

func (c conn) Status(ctx context.Context) (query.Status, error) {
	s, err := c.Conn.Status(ctx)
	c.note("status query", err, "%s", describe(s))
	for _, sb := range s.Standbys {
		c.note(fmt.Sprintf("standby %q", sb.ApplicationName), nil, "%s, %s, flushed up to %s, replayed up to %s",
			sb.State, sb.SyncState, orUnknown(sb.Flush), orUnknown(sb.Replay))
	}
	return s, err
}

func describe(s query.Status) string {
	if !s.InRecovery {
		return fmt.Sprintf("role primary, at LSN %s, synchronous_standby_names %q", action.FormatPosition(s.Current),
			s.SynchronousStandbyNames)
	}
	text := fmt.Sprintf("role standby, received up to LSN %s, replayed up to %s", orUnknown(s.Receive),
		orUnknown(s.Replay))
	if s.ReplayPaused {
		text += ", replay paused"
	}
	if s.Receiver == nil {
		return text + "; no WAL receiver is connected"
	}
	return text + fmt.Sprintf("; WAL receiver %s on timeline %d", s.Receiver.Status, s.Receiver.Timeline)
}

func orUnknown(lsn *wal.LSN) string {
	if lsn == nil {
		return "(unknown)"
	}
	return lsn.String()
}
