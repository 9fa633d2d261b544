package postgres

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/readiness"
	"pgsqlms/internal/pg/remote"
	pgsettings "pgsqlms/internal/pg/settings"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/test/sim/machine"
)

var (
	errTerminated = &pgconn.PgError{
		Severity: "FATAL", Code: "57P01", Message: "terminating connection due to administrator command",
	}
	errInRecovery = &pgconn.PgError{Severity: "ERROR", Code: "55000", Message: "recovery is in progress"}
	denialErrors  = map[Denial]error{
		TooManyConnections: &pgconn.PgError{
			Severity: "FATAL", Code: "53300", Message: "sorry, too many clients already",
		},
		BadAuth: &pgconn.PgError{Severity: "FATAL", Code: "28000", Message: "no pg_hba.conf entry"},
	}
)

// enter waits while a node's postmaster hangs, and returns its server if that accepts the connection.
func (i *instance) enter(ctx context.Context, n *node, hangs func() bool) (*server, error) {
	if err := i.caller.Await(ctx, &n.changed, func() bool { return !n.postmaster.listens() || !hangs() }); err != nil {
		return nil, err
	}
	if !n.postmaster.listens() {
		return nil, syscall.ECONNREFUSED
	}
	return n.postmaster.server, n.postmaster.refusal()
}

// connect connects to this node's server. The question that follows is answered in the same moment.
func (i *instance) connect(ctx context.Context, name string) (*server, error) {
	return i.connectDespite(ctx, name, Allow)
}

// connectDespite is connect for a kind of connection that one denial does not apply to.
func (i *instance) connectDespite(ctx context.Context, name string, harmless Denial) (*server, error) {
	if err := i.caller.Call(ctx, machine.Query, name, ""); err != nil {
		return nil, err
	}
	n := i.node
	s, err := i.enter(ctx, n, func() bool { return n.postmaster.stopped || n.denial == NoAnswer })
	if err == nil && n.denial != harmless {
		err = denialErrors[n.denial]
	}
	return s, err
}

func (i *instance) Connect(ctx context.Context) (system.Conn, error) {
	s, err := i.connect(ctx, "Connect")
	if err != nil {
		return nil, err
	}
	return &conn{caller: i.caller, server: s}, nil
}

func (i *instance) WALSenders(ctx context.Context) (all []query.WALSender, err error) {
	s, err := i.connect(ctx, "Audience")
	if err != nil {
		return nil, err
	}
	for _, w := range s.senders {
		all = append(all, query.WALSender{
			PID: w.pid, Name: w.name(), Address: w.name(), User: "postgres", Slot: w.slot,
		})
	}
	return all, nil
}

func (i *instance) Checkup(ctx context.Context) (query.Checkup, error) {
	s, err := i.connect(ctx, "Checkup")
	if err != nil {
		return query.Checkup{}, err
	}
	found := query.Checkup{Settings: maps.Clone(s.postmaster.settings), Places: map[string]string{}}
	for name := range s.postmaster.options {
		found.Places[name] = "start_opts"
	}
	return found, nil
}

func sizes(s settings) map[string]int {
	n, _ := strconv.Atoi(s[maxConnections])
	return map[string]int{maxConnections: n}
}

// ApplyAccess changes nothing: no simulated cluster has rules for all nodes.
func (*instance) ApplyAccess(context.Context, pgsettings.List, pgsettings.Nodes) (pgsettings.Change, error) {
	return pgsettings.Change{}, nil
}

// DemandTLS changes nothing: no simulated server has ssl=on.
func (*instance) DemandTLS(context.Context, pgsettings.TLSDemand, pgsettings.Nodes) (pgsettings.TLSChange, error) {
	return pgsettings.TLSChange{}, nil
}

func (*instance) TryTLSLogins(context.Context, []string) (remote.TLSLogins, error) {
	return remote.TLSLogins{}, nil
}

func (*instance) UnrelatedFiles(context.Context, pg.UserFiles) (pg.UserFiles, error) {
	return pg.UserFiles{}, nil
}

// ApplySettings changes nothing: no simulated cluster has the parameter settings.
func (*instance) ApplySettings(context.Context, pgsettings.List, bool) (pgsettings.Change, error) {
	return pgsettings.Change{}, nil
}

func (i *instance) NextSizes(ctx context.Context) (map[string]int, error) {
	s, err := i.connect(ctx, "NextSizes")
	if err != nil {
		return nil, err
	}
	if next := i.data.settings(i.options); next[maxConnections] != s.postmaster.settings[maxConnections] {
		return sizes(next), nil
	}
	return nil, nil
}

// SelfTest finds nothing wrong but a missing library. It takes as long as the real one if a node is out of reach.
func (i *instance) SelfTest(ctx context.Context, nodes []string) (readiness.SelfTest, error) {
	_, err := i.connect(ctx, "SelfTest")
	if err != nil {
		return readiness.SelfTest{}, err
	}
	if n := slices.IndexFunc(nodes, func(node string) bool { return i.node.reach(node) == nil }); n >= 0 {
		_, _ = i.dial(ctx, "SelfTest", nodes[n]) // no agent acts on the result
	}
	if i.node.lacksLibrary {
		return readiness.SelfTest{Libraries: []string{}}, nil
	}
	return readiness.SelfTest{Libraries: []string{"plpgsql"}}, nil
}

// Needs has the only library.
func (i *instance) Needs(ctx context.Context) (readiness.Needs, error) {
	_, err := i.connect(ctx, "Needs")
	return readiness.Needs{Libraries: map[string][]string{"plpgsql": {"postgres"}}}, err
}

// RemoveLibrary takes a library that is in use from a node.
func (c *Cluster) RemoveLibrary(m *machine.Node) { c.on(m).lacksLibrary = true }

// Report has only what the agent reads of it.
func (i *instance) Report(ctx context.Context) (query.Report, error) {
	s, err := i.connect(ctx, "Report")
	if err != nil {
		return query.Report{}, err
	}
	p := s.postmaster
	report := query.Report{
		System: s.data.system, Version: serverVersion, Started: p.started, InRecovery: s.inRecovery(),
		End: s.standing().End, Sizes: sizes(p.settings), SynchronousStandbyNames: p.settings[standbyNames],
		StandbyNamesMark: query.Mark(p.settings[query.MarkPrefix+standbyNames]),
	}
	if r := s.recovery; r != nil {
		report.Receive, report.Replay = r.received.LSN, r.replayed.end
		if r.isConnected() {
			report.Receiver = &query.ReceiverReport{Status: "streaming", Timeline: r.received.Timeline}
		}
	}
	for _, row := range s.standbys() {
		report.Standbys = append(report.Standbys, query.StandbyReport{Standby: row})
	}
	return report, nil
}

// conn is a session. query.Conn documents the methods.
type conn struct {
	caller *machine.Process
	server *server
	broken error // a query was given up, after which the connection is of no more use
}

// query lets a round trip pass, and returns an error if the session has ended.
func (c *conn) query(ctx context.Context, name, detail string) error {
	if c.broken == nil {
		c.broken = c.caller.Call(ctx, machine.Query, name, detail)
	}
	return c.await(ctx, func() bool { return c.server.node.denial != NoAnswer })
}

// await waits within a query.
func (c *conn) await(ctx context.Context, done func() bool) error {
	if c.broken == nil {
		c.broken = c.caller.Await(ctx, &c.server.node.changed, func() bool { return c.server.closing || done() })
	}
	if c.broken == nil && c.server.closing {
		c.broken = errTerminated
	}
	return c.broken
}

func (c *conn) Close() {}

func (c *conn) InRecovery(ctx context.Context) (bool, error) {
	if err := c.query(ctx, "InRecovery", ""); err != nil {
		return false, err
	}
	return c.server.inRecovery(), nil
}

// orNull returns nil for the invalid LSN, which SQL shows as NULL.
func orNull(l wal.LSN) *wal.LSN {
	if l == 0 {
		return nil
	}
	return &l
}

func (c *conn) Status(ctx context.Context) (query.Status, error) {
	if err := c.query(ctx, "Status", ""); err != nil {
		return query.Status{}, err
	}
	s := c.server
	status := query.Status{
		InRecovery: s.inRecovery(), SynchronousStandbyNames: s.postmaster.settings[standbyNames],
		Standbys: s.standbys(), ConfigLoaded: s.postmaster.configLoaded(),
	}
	status.Route = s.node.route()
	if r := s.recovery; r != nil {
		status.ApplyDelay = r.delay()
		status.Receive, status.Replay = orNull(r.received.LSN), orNull(r.replayed.end)
		if r.isConnected() {
			status.Receiver = &query.Receiver{
				Status: "streaming", Timeline: r.received.Timeline, End: orNull(r.senderEnd),
			}
		}
		return status, nil
	}
	status.Current = s.data.wal.reach()
	status.Flush = status.Current.LSN
	if s.backend.blocked() {
		status.Waiters = []pg.Waiter{{PID: s.backend.pid, Wait: "io/walsync"}}
	}
	return status, nil
}

// standbys returns pg_stat_replication.
func (s *server) standbys() (rows []query.Standby) {
	synchronous := s.synchronousSenders(s.list)
	for _, w := range s.allSenders() {
		row := query.Standby{
			ApplicationName: w.name(), State: string(w.state), SyncState: "potential",
			Sent: orNull(w.sent), Write: orNull(w.written), Flush: orNull(w.flushed), Replay: orNull(w.replayed),
		}
		switch counts := slices.ContainsFunc(synchronous, func(other *sender) bool { return other.pid == w.pid }); {
		case w.priority == 0 || w.flushed == 0:
			row.SyncState = "async"
		case counts && s.list.quorum:
			row.SyncState = "quorum"
		case counts:
			row.SyncState = "sync"
		}
		rows = append(rows, row)
	}
	slices.SortStableFunc(rows, func(a, b query.Standby) int {
		return cmp.Compare(a.ApplicationName, b.ApplicationName)
	})
	return rows
}

// ChangeSetting writes the file and reloads it in two calls: the agent may be killed in between.
func (c *conn) ChangeSetting(ctx context.Context, name, value string) error {
	if err := c.query(ctx, "AlterSystem", name+"="+value); err != nil {
		return err
	}
	if c.broken = c.caller.Call(ctx, machine.DataIO, "WriteAutoConf", name); c.broken != nil {
		return c.broken
	}
	p := c.server.postmaster
	c.server.data.autoConf[name] = value
	if err := c.query(ctx, "ReloadConf", name); err != nil {
		return err
	}
	p.reload()
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if err := c.await(ctx, func() bool { return p.settings[name] == value }); err != nil {
		return fmt.Errorf("%s was changed to %q, and the server does not go by it: %w", name, value, err)
	}
	return nil
}

func (c *conn) CommitsWaitFrom(ctx context.Context) (wal.LSN, error) {
	s := c.server
	if err := c.query(ctx, "CommitsWaitFrom", ""); err != nil || s.checkpointsRunning > 0 {
		return 0, err
	}
	if s.inRecovery() {
		return 0, errInRecovery
	}
	return s.data.wal.reach().LSN, nil
}

func (c *conn) Checkpoint(ctx context.Context) error {
	if err := c.query(ctx, "Checkpoint", ""); err != nil {
		return err
	}
	s := c.server
	s.hurryCheckpoint()
	s.checkpoint()
	goal := s.checkpointsDone + s.checkpointsRunning
	return c.await(ctx, func() bool { return s.checkpointsDone >= goal })
}

func (c *conn) RequestCheckpoint(ctx context.Context) error {
	if err := c.query(ctx, "RequestCheckpoint", ""); err != nil {
		return err
	}
	c.server.hurryCheckpoint()
	c.server.checkpoint()
	return nil
}

// switchIf is pg_switch_wal() under a condition. wal_keep_size is never 0 here, so older segments are always kept.
func (c *conn) switchIf(ctx context.Context, name string, wanted func() bool) error {
	s := c.server
	if err := c.query(ctx, name, ""); err != nil || !wanted() {
		return err
	}
	if s.inRecovery() {
		return errInRecovery
	}
	r := s.switchSegment(s.backend)
	return c.await(ctx, func() bool { return r.kind != segmentSwitch || r.index < s.data.wal.flushed })
}

func (c *conn) SwitchSegment(ctx context.Context) error {
	return c.switchIf(ctx, "SwitchSegment", func() bool { return true })
}

func (c *conn) SwitchSegmentIfSynchronous(ctx context.Context) error {
	return c.switchIf(ctx, "SwitchSegmentIfSynchronous", func() bool { return c.server.list.Need > 0 })
}

func (c *conn) EndSegment(ctx context.Context, at wal.LSN, _ bool) error {
	return c.switchIf(ctx, "EndSegment", func() bool {
		return segmentStart(c.server.data.wal.last().end) == segmentStart(at)
	})
}

func (c *conn) Archiving(ctx context.Context) (query.Archiving, error) {
	err := c.query(ctx, "Archiving", "")
	archives, hasSlot := c.server.node.cluster.config.Archive, c.server.data.slots[query.ArchiveSlot] != nil
	return query.Archiving{On: archives, HasCommand: archives, HasSlot: hasSlot, Segment: segmentSize}, err
}

func (c *conn) Archived(ctx context.Context) (query.Archived, error) {
	if err := c.query(ctx, "Archived", ""); err != nil || c.server.archiver == nil {
		return query.Archived{}, err
	}
	return c.server.archiver.stats, nil
}

// No query holds up the replay, and no session copies logical slots.

func (i *instance) ClearReplay(context.Context, func() bool) (int, error) { return 0, nil }

func (i *instance) CommitsAwaitReplay(context.Context, string) (bool, error) { return false, nil }

func (c *conn) Replay(context.Context) (query.Replay, error) { return query.Replay{}, nil }

func (c *conn) EndSlotSyncSessions(context.Context) (bool, error) { return false, nil }
