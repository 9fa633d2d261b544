package slots

import (
	"context"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/managed"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// With slots=true every node keeps WAL for each member of the cluster, in a slot of its own, so that a standby that was away
// finds its WAL after a failover, too. The primary knows how far each member is. Its monitor tells that once a minute, and the
// standbys' monitors advance their slots to there. A slot is made for a member that streams: not for a node that runs no
// PostgreSQL, and not again for one that was away for so long that its slot is lost.
const (
	// slotsEvery is the pause between two looks of a monitor at the slots, and slotsSoon that of a standby for which the
	// primary has none yet.
	slotsEvery = time.Minute
	slotsSoon  = 10 * time.Second
)

// Manager creates, advances and drops the slots.
type Manager struct {
	req    *action.Request
	conf   *config.Config
	log    *ocf.Logger
	crm    Cluster
	db     Postgres
	host   Host
	state  state.Section[State]
	server *server.Server
	scores *score.Keeper
}

// New returns the Manager of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, crm Cluster, db Postgres, host Host,
	state state.Section[State], server *server.Server, scores *score.Keeper,
) *Manager {
	return &Manager{
		req: req, conf: conf, log: log, crm: crm, db: db, host: host, state: state, server: server, scores: scores,
	}
}

// State is what is remembered of the slots.
type State struct {
	SlotsCheckedAt    time.Time `json:"slotsSeen,omitzero"`
	SlotsStandbys     []string  `json:"slotsReady,omitempty"`   // who streamed from the primary then
	SlotsCheckSoon    bool      `json:"slotsAwaited,omitempty"` // the primary had none for this standby, one is to be made anew, or something went wrong
	SlotsPublished    string    `json:"slotsTold,omitempty"`
	SlotsPublishedAt  time.Time `json:"slotsToldAt,omitzero"`
	SlotsRefusedLimit string    `json:"slotsRefused,omitempty"` // the limit for which no slot was made

	SlotManaged managed.Value `json:"slotManaged,omitzero"`
}

// MonitorPrimary maintains a primary's slots and publishes their positions, if a check is due.
func (sl *Manager) MonitorPrimary(ctx context.Context, status pg.Status) {
	sl.monitor(ctx, sl.primaryTask(status))
}

// MonitorStandby makes a streaming standby's slots follow the primary's, if a check is due.
func (sl *Manager) MonitorStandby(ctx context.Context) { sl.monitor(ctx, sl.standbyTask) }

// monitor is for a monitor: whatever goes wrong with the slots is a warning.
func (sl *Manager) monitor(ctx context.Context, look task) {
	if !sl.slotsDue() {
		return
	}
	ready := sl.scores.Last().Ready
	sl.state.Update(func(m *State) { m.SlotsCheckedAt, m.SlotsStandbys = sl.host.Now(), ready })
	ctx, cancel := context.WithTimeout(ctx, timing.MonitorQueryTimeout)
	defer cancel()
	if err := sl.withSlots(ctx, look); err != nil {
		sl.state.Update(func(m *State) { m.SlotsCheckSoon = true })
		sl.log.Warnf("the replication slots of the cluster's nodes could not be brought up to date: %v", err)
	}
}

// slotsDue says whether it is time for a monitor to look at the slots. A new primary does so at once, and whenever another
// standby has come.
func (sl *Manager) slotsDue() bool {
	if !sl.conf.Slots || !sl.req.Recurring() {
		return false
	}
	m, pause := sl.state.Get(), slotsEvery
	if m.SlotsCheckSoon {
		pause = slotsSoon
	}
	return !system.Within(sl.host, m.SlotsCheckedAt, pause) || m.SlotsCheckedAt.Before(sl.server.PromotedAt()) || !slices.Equal(m.SlotsStandbys, sl.scores.Last().Ready)
}

// task is what is done with the slots of this node's instance.
type task = func(context.Context, *slotKeeper) error

func (sl *Manager) withSlots(ctx context.Context, look task) error {
	self, err := sl.req.NodeName(ctx)
	if err != nil {
		return err
	}
	conn, err := sl.db.Connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	k := &slotKeeper{sl: sl, conn: conn, self: self}
	if k.has, err = conn.MemberSlots(ctx); err != nil {
		return err
	}
	k.noteLimit()
	return look(ctx, k)
}
