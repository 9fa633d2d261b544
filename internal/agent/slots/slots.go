package slots

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/managed"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
	"pgsqlms/metadata"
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

// managedSlot is the setting by which a standby streams from its slot.
func (sl *Manager) managedSlot() managed.Setting {
	return managed.Setting{Name: "primary_slot_name", Parameter: metadata.Slots, Log: sl.log, Last: state.Field(sl.state, func(s *State) *managed.Value { return &s.SlotManaged })}
}

// slotPlaces are from where a primary keeps WAL for each member, by the names of the slots. Its own place is there, too.
type slotPlaces struct {
	timeline wal.Timeline
	from     map[string]wal.LSN
}

// String is how the primary's node attribute has it: "3 pgsqlms_n1=0/5000028 pgsqlms_n2=0/5000060".
func (p slotPlaces) String() string {
	words := []string{p.timeline.String()}
	for _, name := range slices.Sorted(maps.Keys(p.from)) {
		words = append(words, name+"="+p.from[name].String())
	}
	return strings.Join(words, " ")
}

func parseSlotPlaces(text string) (p slotPlaces, err error) {
	first, rest, _ := strings.Cut(text, " ")
	if p.timeline, err = wal.ParseTimeline(first); err != nil {
		return p, err
	}
	p.from = map[string]wal.LSN{}
	for _, word := range strings.Fields(rest) {
		name, at, _ := strings.Cut(word, "=")
		if !pg.IsMemberSlot(name) {
			return p, fmt.Errorf("%q is no slot of a member", name)
		}
		if p.from[name], err = wal.ParseLSN(at); err != nil {
			return p, err
		}
	}
	return p, nil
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

// slotKeeper looks after the slots of this node's instance.
type slotKeeper struct {
	sl   *Manager
	conn system.Conn
	self string
	has  pg.MemberSlots
}

// noteLimit says once why no slot is made.
func (k *slotKeeper) noteLimit() {
	refused := ""
	if !k.has.Bounded() {
		refused = cmp.Or(k.has.Limit, "none")
	}
	if refused == k.sl.state.Get().SlotsRefusedLimit {
		return
	}
	k.sl.state.Update(func(m *State) { m.SlotsRefusedLimit = refused })
	if refused != "" {
		k.sl.log.Warnf("no replication slot is made: max_slot_wal_keep_size: found %s, expected a limit such as 10GB", refused)
	}
}

// primaryTask keeps slots for all that stream, and tells the standbys from where each member needs WAL.
func (sl *Manager) primaryTask(status pg.Status) task {
	return func(ctx context.Context, k *slotKeeper) error {
		h, err := sl.server.History(status.Current.Timeline)
		if err != nil {
			return err
		}
		streaming := neededFrom(status.Standbys, sl.scores.Last().Nodes, h.Parent().End)
		k.releaseRows(ctx, func(name string) bool { _, streams := streaming[name]; return !streams })
		if err := k.keep(ctx, streaming); err != nil {
			return err
		}
		if k.has, err = k.conn.MemberSlots(ctx); err != nil {
			return err
		}
		told := slotPlaces{timeline: status.Current.Timeline, from: map[string]wal.LSN{pg.MemberSlot(k.self): k.has.Redo}}
		for name, slot := range k.has.ByName {
			if !slot.Lost && slot.Restart != 0 {
				told.from[name] = slot.Restart
			}
		}
		k.noteInvalidated()
		return sl.publish(ctx, k.self, told)
	}
}

// noteInvalidated is for a slot by which a standby streams although it keeps nothing. No place is told for it, so the standby
// leaves it, and one of the next looks makes it anew.
func (k *slotKeeper) noteInvalidated() {
	var names []string
	for name, slot := range k.has.ByName {
		if slot.Active && slot.Lost {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	if len(names) > 0 && !k.sl.state.Get().SlotsCheckSoon {
		k.sl.log.Warnf("a standby streams by a replication slot that was invalidated, and keeps no WAL: %s; it is made anew", strings.Join(names, ", "))
	}
	k.sl.state.Update(func(m *State) { m.SlotsCheckSoon = len(names) > 0 })
}

// neededFrom is how far the members are that stream, by the names of their slots. A standby that has left the timeline which began
// at that place tells of its own WAL.
func neededFrom(standbys []pg.Standby, nodes []string, begin wal.LSN) map[string]wal.LSN {
	places := map[string]wal.LSN{}
	for _, s := range standbys {
		if !slices.Contains(nodes, s.ApplicationName) || s.Flush == nil || !score.Standby(s, begin).Ready {
			continue
		}
		name := pg.MemberSlot(s.ApplicationName)
		if before, two := places[name]; !two || *s.Flush < before {
			places[name] = *s.Flush
		}
	}
	return places
}

// publish writes this node's private attribute, if there is something new.
func (sl *Manager) publish(ctx context.Context, self string, places slotPlaces) error {
	text, m := places.String(), sl.state.Get()
	if m.SlotsPublished == text && system.Within(sl.host, m.SlotsPublishedAt, timing.RepublishInterval) {
		return nil
	}
	if err := sl.crm.SetPrivate(ctx, self, sl.req.Attribute(attrSlots), text); err != nil {
		return err
	}
	sl.state.Update(func(m *State) { m.SlotsPublished, m.SlotsPublishedAt = text, sl.host.Now() })
	return nil
}

// standbyTask keeps the slots that the primary has, no further than it has told, and has this standby stream by its own.
func (sl *Manager) standbyTask(ctx context.Context, k *slotKeeper) error {
	told, err := sl.published(ctx)
	if err != nil {
		return err
	}
	own := pg.MemberSlot(k.self)
	_, there := told.from[own]
	sl.state.Update(func(m *State) { m.SlotsCheckSoon = !there && k.has.Bounded() })
	if told.timeline == 0 {
		return nil
	}
	delete(told.from, own)
	k.releaseRows(ctx, func(string) bool { return false }) // or this standby would have the primary keep them
	if err := k.keep(ctx, told.from); err != nil {
		return err
	}
	return k.streamBy(ctx, own, there)
}

// published are the latest primary's.
func (sl *Manager) published(ctx context.Context) (last slotPlaces, err error) {
	values, err := sl.crm.PrivateOfAll(ctx, sl.req.Attribute(attrSlots))
	for node, text := range values {
		told, err := parseSlotPlaces(text)
		if err != nil {
			return last, fmt.Errorf("the slots of %s: %w", node, err)
		}
		if told.timeline > last.timeline {
			last = told
		}
	}
	return last, err
}

// releaseRows is for the slots that nobody uses: with hot_standby_feedback no VACUUM would remove a row until the standby is back.
// The slot of one that is away goes on keeping rows of the catalogs, because PostgreSQL would invalidate that standby's logical
// slots without them. That ends with the slot, at max_slot_wal_keep_size.
func (k *slotKeeper) releaseRows(ctx context.Context, away func(slot string) bool) {
	for name, slot := range k.has.ByName {
		var catalogXmin uint64
		if away(name) {
			catalogXmin = slot.CatalogXmin
		}
		if slot.Active || slot.Lost || !slot.Rows && slot.CatalogXmin == catalogXmin {
			continue
		}
		if err := k.sl.db.ReleaseXmin(ctx, name, catalogXmin); err != nil {
			k.sl.log.Infof("replication slot %s keeps VACUUM from removing rows: %v", name, err)
		}
	}
}

// keep has a slot for each member whose place is known, and drops those of nodes that have left the cluster.
func (k *slotKeeper) keep(ctx context.Context, places map[string]wal.LSN) error {
	if !k.has.Bounded() {
		return k.dropUnused(ctx)
	}
	for _, name := range slices.Sorted(maps.Keys(places)) {
		if err := k.keepOne(ctx, name, places[name]); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return k.dropLeft(ctx, places)
}

func (k *slotKeeper) keepOne(ctx context.Context, name string, from wal.LSN) error {
	slot, there := k.has.ByName[name]
	switch {
	case slot.Active:
		return nil
	case there && !slot.Lost && from > slot.Restart:
		return k.conn.AdvanceSlot(ctx, name, from)
	case there && !slot.Lost:
		return nil
	case there:
		if err := k.conn.DropSlot(ctx, name); err != nil {
			return err
		}
	}
	k.sl.log.Infof("replication slot %s is made", name)
	return k.conn.MakeSlot(ctx, name)
}

// dropUnused is for a server whose limit was taken away when it had slots: each would keep WAL until the disk is full.
func (k *slotKeeper) dropUnused(ctx context.Context) error {
	for name, slot := range k.has.ByName {
		if slot.Active {
			continue
		}
		k.sl.log.Infof("replication slot %s is dropped: max_slot_wal_keep_size does not limit the WAL that it keeps", name)
		if err := k.conn.DropSlot(ctx, name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// dropLeft asks which nodes there are only if a slot is of none that is known.
func (k *slotKeeper) dropLeft(ctx context.Context, known map[string]wal.LSN) error {
	var doubtful []string
	for name, slot := range k.has.ByName {
		if _, stays := known[name]; !stays && !slot.Active {
			doubtful = append(doubtful, name)
		}
	}
	if len(doubtful) == 0 {
		return nil
	}
	cib, err := k.sl.crm.CIB(ctx)
	if err != nil || len(cib.NodeNames) == 0 {
		return err
	}
	for _, node := range action.Without(cib.NodeNames, k.self) {
		doubtful = action.Without(doubtful, pg.MemberSlot(node))
	}
	for _, name := range doubtful {
		k.sl.log.Infof("replication slot %s is dropped: its node has left the cluster", name)
		if err := k.conn.DropSlot(ctx, name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// streamBy has this standby use its slot while the primary has it. A name that somebody else has set stays.
func (k *slotKeeper) streamBy(ctx context.Context, own string, there bool) error {
	if !there {
		own = ""
	}
	k.sl.managedSlot().CheckOverwritten(k.has.Used)
	if k.has.Used == own || k.has.Used != "" && !pg.IsMemberSlot(k.has.Used) {
		return nil
	}
	k.sl.log.Infof("primary_slot_name is set to '%s'", own)
	return k.sl.managedSlot().Change(ctx, k.conn, own)
}

// LeaveSlot is for a standby that the primary refuses for its slot. It streams without one until the primary has it. left says
// that the primary has to be asked anew.
func (sl *Manager) LeaveSlot(ctx context.Context, why pg.Cause) (left bool) {
	if !sl.conf.Slots || !why.OfSlot() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, timing.MonitorQueryTimeout)
	defer cancel()
	err := sl.withSlots(ctx, func(ctx context.Context, k *slotKeeper) error {
		left = pg.IsMemberSlot(k.has.Used)
		return k.streamBy(ctx, "", false)
	})
	if err != nil {
		sl.log.Warnf("the primary refuses the slot of this standby, and primary_slot_name cannot be changed: %v", err)
	}
	return left && err == nil
}

// attrSlots is a private node attribute: a primary's: from where its slots keep WAL for each member; see slotPlaces.
const attrSlots = "slots"
