package syncrep

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/managed"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
	"pgsqlms/metadata"
)

// With the parameter sync the agent keeps synchronous_standby_names. The primary's monitor does it, and the
// notification after somebody was stopped. What an election must know comes first: the record says by which rules
// commits may be acknowledged before the setting is changed, on every node that could go by it. See election's Keep.

const (
	// nearlyAll is how many bytes a standby may still have to flush when commits begin to wait for it.
	nearlyAll = 16 << 20

	// stoppedWait is how long a standby must be stopped for a monitor to leave it out: most are started again.
	// The notification after a stop knows whether that is so.
	stoppedWait = 3 * time.Second

	// listEvery is the pause between two looks at the standbys when PostgreSQL knows of no change, and
	// changedEvery when it does: one that lost its power may pass for connected.
	listEvery    = 15 * time.Second
	changedEvery = 2 * time.Second

	// fixedFor is how long the setting is left alone once start_opts was found to fix it. Only a restart changes that.
	fixedFor = 10 * time.Minute

	// olderAgentWait is how long a standby may stream without the attribute keeps-list before the primary warns about it.
	olderAgentWait = 30 * time.Second

	// confirmationWait is how long the primary waits for confirmations before it warns, and the time between two warnings.
	confirmationWait = 30 * time.Second
)

// State is what is remembered of the list.
type State struct {
	// Of a standby: its own setting is ready for a promotion, and the others know that its agent knows the parameter.
	ListReady    bool   `json:"listReady,omitempty"`
	ListReadyFor string `json:"listWish,omitempty"` // ListWanted of then

	// Of a primary: when it last asked who is there, what PostgreSQL said then, and since when standbys are stopped.
	ListCheckedAt    time.Time            `json:"listLooked,omitzero"`
	ListInputs       string               `json:"listSeen,omitempty"`
	ListStoppedSince map[string]time.Time `json:"listStopped,omitempty"`

	// ListChanging says that an action was to change the setting, and was perhaps cut short.
	ListChanging bool `json:"listChanging,omitempty"`

	ListManaged managed.Value `json:"listManaged,omitzero"`

	ListByDefault bool `json:"listByDefault,omitempty"` // see mayChangeList

	// ListFixedAt is when the server was last found to have the setting from its command line.
	ListFixedAt time.Time `json:"listFixed,omitzero"`

	// Since when standbys stream whose agent does not know the parameter, and whether that was said.
	ListOlderAgentSince  time.Time `json:"listUntold,omitzero"`
	ListOlderAgentLogged bool      `json:"listUntoldSaid,omitempty"`

	ListAwaitedSince time.Time `json:"listAwaited,omitzero"` // see confirmed

	Outranked bool `json:"outranked,omitempty"` // see OutrankLostPrimary

	// KnowsLastPromotion says that no other node can have been promoted that this one does not know of; see recordForElection.
	KnowsLastPromotion bool `json:"inTouch,omitempty"`
}

// RuleOf reads the setting of a primary.
func (sy *Keeper) RuleOf(setting, primary string, nodes, connected []string) (election.Rule, error) {
	if sy.records.KeepsList() {
		return election.KeptRule(setting, primary, nodes, connected)
	}
	return election.RuleFor(setting, primary, nodes, connected)
}

// nextRule is whom commits are to wait for, given the rule in force. stopped are nodes whose standby has just been
// stopped, and is not started again.
func (sy *Keeper) nextRule(ctx context.Context, self string, status pg.Status, record *election.Record, have election.Rule, stopped []string) (election.Rule, error) {
	m := sy.state.Get()
	ready := nearlyThere(status)
	seen := strings.Join(ready, " ") + " / " + strings.Join(have.Of, " ") + sy.conf.SyncStandbys
	listed, pause := have.Listed(), changedEvery
	wished := sy.conf.SyncSpec.Rule(self, ready).Of
	if len(wished) == len(listed) && !slices.ContainsFunc(wished, func(n string) bool { return !slices.Contains(listed, n) }) {
		pause = listEvery
	}
	if len(stopped) == 0 && m.ListInputs == seen && system.Within(sy.host, m.ListCheckedAt, pause) {
		return have, nil
	}
	c, err := sy.standbySet(ctx, self, ready, have, stopped)
	if err != nil {
		return have, err
	}
	sy.state.Update(func(m *State) { m.ListInputs, m.ListCheckedAt = seen, sy.host.Now() })
	known, err := sy.allKnowList(ctx, c.Streams)
	if err != nil || !known {
		return have, err
	}
	c.IsAlone = have.IsAlone() && record.Alone()
	want := c.Rule()
	if !have.Same(want) { // if this action does not get that far, the next one is not to take the record back
		sy.state.Update(func(m *State) { m.ListInputs = "" })
	}
	return want, nil
}

// nearlyThere are the standbys that stream and have flushed nearly everything.
func nearlyThere(status pg.Status) (names []string) {
	for _, s := range status.Standbys {
		if s.State == "streaming" && s.Flush != nil && *s.Flush+nearlyAll >= status.Current.LSN && !slices.Contains(names, s.ApplicationName) {
			names = append(names, s.ApplicationName)
		}
	}
	return names
}

// standbySet asks Pacemaker who is there.
func (sy *Keeper) standbySet(ctx context.Context, self string, ready []string, have election.Rule, stopped []string) (c election.StandbySet, err error) {
	s, err := sy.crm.State(ctx)
	if err != nil {
		return c, err
	}
	c = election.StandbySet{Primary: self, Listed: have.Listed(), Spec: sy.conf.SyncSpec, Prefer: sy.conf.MayPrefer()}
	before, since := sy.state.Get().ListStoppedSince, map[string]time.Time{}
	for _, node := range sy.standbyNodes(s, self, c.Listed...) {
		c.Others = append(c.Others, node.Name)
		switch {
		case !node.IsKnown():
		case !node.Online:
			c.Away = append(c.Away, node.Name)
		case !s.IsStopped(sy.req.Instance, node.Name):
			if slices.Contains(ready, node.Name) {
				c.Streams = append(c.Streams, node.Name)
			}
		default:
			first, seen := before[node.Name]
			if !seen {
				first = sy.host.Now()
			}
			since[node.Name] = first
			if slices.Contains(stopped, node.Name) || !system.Within(sy.host, first, stoppedWait) {
				c.Away = append(c.Away, node.Name)
			}
		}
	}
	sy.state.Update(func(m *State) { m.ListStoppedSince = since })
	c.AwayNodesWillKnow = !sy.conf.SyncUnknown() && sy.noneComesBackUnknowing(ctx, s) // only a value that was understood lets commits wait for fewer
	return c, nil
}

// standbyNodes are the others that may run an instance: not one that is there for the quorum only. One that commits wait for is
// a standby's, also while a constraint keeps PostgreSQL from it, as during a rejoin.
func (sy *Keeper) standbyNodes(s crm.State, self string, listed ...string) []crm.Node {
	others := slices.DeleteFunc(slices.Clone(s.Nodes), func(n crm.Node) bool { return n.Name == self || n.Remote })
	allowed := slices.DeleteFunc(slices.Clone(others), func(n crm.Node) bool {
		_, runs := s.On(sy.req.Instance, n.Name)
		return sy.peers.IsBanned(s, n.Name) && !runs && !slices.Contains(listed, n.Name)
	})
	if len(allowed) < sy.conf.SyncSpec.Need { // a ban does not lower the number that is wished for
		return others
	}
	return allowed
}

// noneComesBackUnknowing says whether a node that is away can neither run on, nor have a quorum without any that is here now: it would go by its
// own copy of the record.
func (sy *Keeper) noneComesBackUnknowing(ctx context.Context, s crm.State) bool {
	if !s.Fencing || !s.Settled() {
		return false
	}
	here := 0
	for _, n := range s.Nodes {
		if n.Online && !n.Remote {
			here++
		}
	}
	if here*2 > s.Members() {
		return true
	}
	q, err := sy.crm.Quorum(ctx)
	return err == nil && q.Has(crm.FlagWaitForAll)
}

// allKnowList says whether the agents of these nodes know the parameter. The list is left as it is until they do: an
// older one that is promoted would leave the setting to the administrator.
func (sy *Keeper) allKnowList(ctx context.Context, nodes []string) (bool, error) {
	told, err := sy.crm.PrivateOfAll(ctx, sy.req.Attribute(attrKeepsList))
	if err != nil {
		return false, err
	}
	untold := slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return told[n] != "" })
	m := sy.state.Get()
	switch {
	case len(untold) == 0:
		sy.state.Update(func(m *State) { m.ListOlderAgentSince, m.ListOlderAgentLogged = time.Time{}, false })
		return true, nil
	case m.ListOlderAgentSince.IsZero():
		sy.state.Update(func(m *State) { m.ListOlderAgentSince = sy.host.Now() })
	case !system.Within(sy.host, m.ListOlderAgentSince, olderAgentWait) && !m.ListOlderAgentLogged:
		sy.log.Warnf("synchronous_standby_names is left as it is: the agent on %s does not know the parameter sync", strings.Join(untold, " and "))
		sy.state.Update(func(m *State) { m.ListOlderAgentLogged = true })
	}
	return false, nil
}

// staysAsynchronous says whether asynchronous replication goes on as before the parameter was set: until the agents of the standbys
// know it. The record would call this primary alone, and no other node could be promoted.
func (sy *Keeper) staysAsynchronous(ctx context.Context, status pg.Status, record *election.Record) bool {
	if status.SynchronousStandbyNames != "" || record.Synchronous() {
		return false
	}
	known, err := sy.allKnowList(ctx, nearlyThere(status))
	return err != nil || !known
}

// keepList brings the record and the setting up to date, in the order that loses nothing.
func (sy *Keeper) keepList(ctx context.Context, self string, status pg.Status, h wal.History, present *election.Record, stopped []string) error {
	nodes := sy.scores.Last().Nodes
	have, err := sy.RuleOf(status.SynchronousStandbyNames, self, nodes, synchronous(status.Standbys))
	if err != nil {
		return fmt.Errorf("synchronous_standby_names: %w", err)
	}
	want, asked, free := have, error(nil), sy.mayChangeList(ctx, have)
	if free {
		want, asked = sy.nextRule(ctx, self, status, present, have, stopped)
	}
	if asked != nil { // the record is kept all the same
		asked = fmt.Errorf("it is not known which standbys there are: %w", asked)
	}
	m, heldAt := sy.state.Get(), sy.records.LastSeen().RuleHeldAt
	record, begins := reignOf(present, self, h, have)
	at := flushed(status.Standbys, h.Parent().End)
	at[self] = status.Current.LSN
	record, changed := record.Keep(have, want, sy.heldSince(ctx, record, have), at)
	if changed = changed || begins || record.Revision == 0; changed {
		record.AloneSince = aloneSince(record, sy.host.Now())
		if err := sy.records.Write(ctx, present, &record, have.Loosens(want)); err != nil {
			return err
		}
	}
	if err := sy.records.PublishAsPrimary(ctx, record); err != nil {
		return err
	}
	if have.Same(want) {
		switch {
		case m.ListChanging, // what was written then would come into force with any reload
			free && sy.otherOrder(status.SynchronousStandbyNames, want):
			asked = errors.Join(asked, sy.changeList(ctx, want))
		case !changed && heldAt == 0:
			asked = errors.Join(asked, sy.noteListHeld(ctx))
		}
		return asked
	}
	return sy.moveList(ctx, record, have, want)
}

// heldSince is the place in the WAL from which on commits have gone by the list; zero keeps the earlier rules in the record. That
// the primary was alone stays there until a standby is unbroken: no election would do without the primary before.
func (sy *Keeper) heldSince(ctx context.Context, record election.Record, have election.Rule) wal.LSN {
	at := sy.records.LastSeen().RuleHeldAt
	if at == 0 || !record.Alone() || have.IsAlone() {
		return at
	}
	known, err := sy.records.Published(ctx)
	if err != nil || !slices.ContainsFunc(have.Of, func(node string) bool { k, tells := known[node]; return !tells || k.Unbroken }) {
		return 0
	}
	return at
}

// mayChangeList says no to parameters that cannot be read, unless the primary is alone. Any standby is better than none, so the
// list is kept as by default from then on.
func (sy *Keeper) mayChangeList(ctx context.Context, have election.Rule) bool {
	sy.state.Update(func(m *State) { m.ListByDefault = sy.conf.ListUnknown() && (m.ListByDefault || have.IsAlone()) })
	return (!sy.conf.ListUnknown() || sy.state.Get().ListByDefault) && !sy.stillFixed(ctx)
}

// otherOrder says that a setting has the right standbys, and not the method or the order that is wished for.
func (sy *Keeper) otherOrder(setting string, want election.Rule) bool {
	found, _ := election.ParseSyncSpec(setting) // the caller has read it
	matters := sy.conf.SyncSpec.IsSet() || found.Priority && len(want.Of) > 1
	return matters && sy.state.Get().ListOlderAgentSince.IsZero() && len(want.Of) > 0 && setting != sy.conf.SyncSpec.Setting(want)
}

// moveList changes a primary's setting when the record knows both rules. A looser one waits until no election can go by the older
// rule alone: the standbys confirm with their next monitor, and a later monitor here comes back to it.
func (sy *Keeper) moveList(ctx context.Context, record election.Record, have, want election.Rule) error {
	failpoint.Hit("monitor-list")
	if have.Loosens(want) {
		if confirmed, err := sy.confirmed(ctx, record, have, want); !confirmed {
			return err
		}
		if err := sy.records.CheckAllCopies(ctx, record.String()); err != nil {
			return err
		}
		if err := sy.makeLasting(ctx, record); err != nil {
			return err
		}
	}
	sy.state.Update(func(m *State) { m.ListAwaitedSince = time.Time{} })
	return sy.changeList(ctx, want)
}

// makeLasting stores a proposed record, and has the CIB outrank any that a node may bring back, for the sake of older agents,
// which store nothing. Pacemaker saves that with the next change only, so the record is written once more. It must not come
// earlier: the CIB of a primary that is cut off would replace what the administrator has changed since.
func (sy *Keeper) makeLasting(ctx context.Context, proposed election.Record) error {
	if err := sy.crm.RaiseAdminEpoch(ctx); err != nil {
		return err
	}
	again := proposed
	return sy.records.Write(ctx, &proposed, &again, false)
}

// reignOf is the record of this primary's timeline, and whether it is a new one.
func reignOf(present *election.Record, self string, h wal.History, have election.Rule) (r election.Record, begins bool) {
	if !present.Describes(self, h) || len(present.Next) > 0 {
		return present.Promoted(self, h, have), true
	}
	return *present, false
}

// aloneSince is what a record is to say of since when its primary is alone.
func aloneSince(r election.Record, now time.Time) uint64 {
	switch {
	case !r.Alone():
		return 0
	case r.AloneSince == 0:
		return uint64(now.Unix())
	}
	return r.AloneSince
}

// setList changes the setting of this node's instance.
func (sy *Keeper) setList(ctx context.Context, want election.Rule) error {
	return sy.setSetting(ctx, sy.conf.SyncSpec.Setting(want))
}

const ListSetting = "synchronous_standby_names"

func (sy *Keeper) setSetting(ctx context.Context, value string) error {
	conn, err := sy.db.Connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return sy.managedList().Change(ctx, conn, value)
}

// managedList is the setting that the agent keeps.
func (sy *Keeper) managedList() managed.Setting {
	return managed.Setting{Name: ListSetting, Parameter: metadata.Sync, Log: sy.log, Last: state.Field(sy.state, func(s *State) *managed.Value { return &s.ListManaged })}
}

// CheckOverwritten notices a list that somebody else has changed. A standby then sets its own again, as a primary does anyway.
func (sy *Keeper) CheckOverwritten(status pg.Status) {
	switch {
	case !sy.records.KeepsList():
		sy.state.Update(func(m *State) { m.ListManaged = managed.Value{} })
	case sy.managedList().CheckOverwritten(status.SynchronousStandbyNames):
		sy.state.Update(func(m *State) { m.ListReady = false })
	}
}

// stillFixed says whether it is in vain to change the setting. PostgreSQL is asked only after a change has failed.
func (sy *Keeper) stillFixed(ctx context.Context) bool {
	m := sy.state.Get()
	return system.Within(sy.host, m.ListFixedAt, fixedFor) || (m.ListChanging || !m.ListFixedAt.IsZero()) && sy.isListFixed(ctx)
}

// isListFixed asks PostgreSQL whether its command line has the setting, which outweighs whatever the agent changes.
func (sy *Keeper) isListFixed(ctx context.Context) bool {
	found, err := sy.db.Checkup(ctx)
	if err != nil {
		return false
	}
	if found.Places[ListSetting] != metadata.StartOpts {
		sy.state.Update(func(m *State) { m.ListFixedAt = time.Time{} })
		return false
	}
	// What was written in vain would come into force at a start without the option, and the record would not know it.
	if sy.setSetting(ctx, found.Settings[ListSetting]) != nil {
		return false
	}
	if sy.state.Get().ListFixedAt.IsZero() {
		sy.log.Infof("synchronous_standby_names is left as it is: start_opts sets it; pgsqlms status says what to do")
	}
	sy.state.Update(func(m *State) { m.ListFixedAt, m.ListChanging = sy.host.Now(), false })
	return true
}

// noteListHeld remembers a place in the WAL that was reached when commits went by the list.
func (sy *Keeper) noteListHeld(ctx context.Context) error {
	conn, err := sy.db.Connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	at, err := conn.CommitsWaitFrom(ctx)
	sy.records.SetRuleHeldAt(at)
	return err
}

// changeList is setList for a primary. What is remembered is written first: if this action is killed, the next one must not
// take a place for held that was reached before the change.
func (sy *Keeper) changeList(ctx context.Context, want election.Rule) error {
	sy.records.SetRuleHeldAt(0)
	sy.state.Save(func(m *State) { m.ListInputs, m.ListChanging = "", true })
	if err := sy.setList(ctx, want); err != nil {
		return err
	}
	sy.state.Update(func(m *State) { m.ListChanging = false })
	failpoint.Hit("monitor-listed")
	if want.IsAlone() {
		sy.log.Warnf("no standby is left to confirm commits, and this primary goes on alone: no other node can be promoted until one has caught up")
	} else {
		sy.log.Infof("commits wait for %d of %s", want.Need, strings.Join(want.Of, ", "))
	}
	return nil
}

// AfterStop is for the primary: commits need not wait any longer for a standby that was stopped or lost.
func (sy *Keeper) AfterStop(ctx context.Context) error {
	n, self := sy.req.Notify, sy.req.Node()
	if !sy.records.KeepsList() || !slices.Contains(n.Promoted, self) || slices.Contains(n.Demote, self) || slices.Contains(n.Stop, self) {
		return nil
	}
	stopped := slices.DeleteFunc(slices.Clone(n.Stop), func(node string) bool { return slices.Contains(n.Start, node) })
	if len(stopped) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timing.ProbeQueryTimeout)
	defer cancel()
	status, err := sy.server.Status(ctx)
	if err != nil || status.InRecovery {
		return err
	}
	history, err := sy.server.History(status.Current.Timeline)
	if err != nil {
		return err
	}
	present, err := sy.records.ReadIfChanged(ctx)
	if err != nil {
		return err
	}
	if present.Replaces(self, history) {
		return record.ErrSuperseded
	}
	return sy.keepList(ctx, self, status, history, present, stopped)
}

// PrepareStandby is for a standby that streams: the setting that it would have as a primary waits for the others, and may be narrowed
// then. It costs nothing after the first monitor.
func (sy *Keeper) PrepareStandby(ctx context.Context, status pg.Status) {
	m := sy.state.Get()
	if !sy.records.KeepsList() || !sy.req.Recurring() || m.ListReady && m.ListReadyFor == sy.conf.WantedList() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	if err := sy.makeListReady(ctx, status); err != nil {
		sy.log.Infof("this standby's synchronous_standby_names is not ready for a promotion yet: %v", err)
		return
	}
	sy.state.Update(func(m *State) { m.ListReady, m.ListReadyFor = true, sy.conf.WantedList() })
}

func (sy *Keeper) makeListReady(ctx context.Context, status pg.Status) error {
	self, err := sy.req.NodeName(ctx)
	if err != nil {
		return err
	}
	s, err := sy.crm.State(ctx)
	if err != nil {
		return err
	}
	var others []string
	for _, node := range sy.standbyNodes(s, self) {
		others = append(others, node.Name)
	}
	want := sy.conf.SyncSpec.Rule(self, others)
	have, err := election.RuleFor(status.SynchronousStandbyNames, self, nil, nil)
	if !sy.conf.ListUnknown() && len(want.Of) > 0 && (err != nil || !have.Same(want)) {
		if err := sy.setList(ctx, want); err != nil && !sy.isListFixed(ctx) {
			return err
		}
	}
	return sy.crm.SetPrivate(ctx, self, sy.req.Attribute(attrKeepsList), "yes")
}

// PrepareForPromotion sees to it that a new primary does not begin alone: its first monitor finds out whether it may.
// Only one that was alone before may stay so if its setting cannot be changed.
func (sy *Keeper) PrepareForPromotion(ctx context.Context, rule election.Rule, before *election.Record) error {
	others := action.Without(sy.req.Notify.Available, rule.Primary)
	if !sy.records.KeepsList() || !rule.IsAlone() || len(others) == 0 {
		return nil
	}
	err := sy.setList(ctx, sy.conf.SyncSpec.Rule(rule.Primary, others))
	if err == nil {
		return nil
	}
	if sy.conf.SyncGuard && before.Synchronous() && (!before.Alone() || !before.PromotedLast(rule.Primary)) {
		return fmt.Errorf("its synchronous_standby_names is empty, expected the other nodes: %w", err)
	}
	sy.log.Warnf("this primary begins alone: %v", err)
	return nil
}

// NoteContact is for every monitor that finds a primary, or a standby that streams.
func (sy *Keeper) NoteContact() {
	if m := sy.state.Get(); sy.records.KeepsList() && sy.req.Recurring() && (!m.KnowsLastPromotion || m.Outranked) {
		sy.state.Update(func(m *State) { m.KnowsLastPromotion, m.Outranked = true, false })
	}
}

// RecordForElection is the record for an election. Of two nodes, one that was stopped, or whose Pacemaker was, may have missed that the other one
// was promoted, or went on alone, and is lost by now; with Pacemaker stopped and Corosync not, it has a quorum all the same. Where there
// are more nodes, a majority of them has the record.
func (sy *Keeper) RecordForElection(ctx context.Context, self string, record *election.Record) *election.Record {
	if !sy.conf.MayPrefer() || sy.state.Get().KnowsLastPromotion || !record.Synchronous() {
		return record
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	cib, err := sy.crm.CIB(ctx)
	if err == nil && len(cib.NodeNames) > 2 {
		return record
	}
	others := action.Without(cib.NodeNames, self)
	if err != nil {
		sy.log.Infof("it is not known how many nodes there are: %v", err)
		others = []string{record.Node}
	}
	doubted := record.AssumingAlone(others)
	return &doubted
}

func (s State) KeptByStart() State { return State{KnowsLastPromotion: s.KnowsLastPromotion} }

// KeptByStop returns what holds after the instance was down. inTouch is StaysInTouch's answer.
func (s State) KeptByStop(inTouch bool) State {
	return State{KnowsLastPromotion: s.KnowsLastPromotion && inTouch}
}

// Republish makes the next monitor prepare the list again, after Pacemaker has been down on this node.
func (sy *Keeper) Republish() {
	sy.state.Update(func(m *State) { m.ListReady, m.KnowsLastPromotion = false, false })
}

// attrKeepsList is a private node attribute: the node's agent knows the parameter sync, and has prepared its setting.
const attrKeepsList = "keeps-list"

// OutrankLostPrimary does for an election that waits what a promotion does: the CIB of a primary that was cut off is not to replace
// this one, and what the administrator changes meanwhile. Only a node that has streamed since it joined the cluster knows that its
// CIB is not the older one.
func (sy *Keeper) OutrankLostPrimary(ctx context.Context, v election.Vacancy) error {
	if !sy.records.KeepsList() || v.Record == nil || slices.Contains(v.Members, v.Record.Node) || sy.state.Get().Outranked {
		return nil
	}
	_, streamed, err := sy.crm.Private(ctx, v.Votes[0].Node, sy.req.Attribute(attrKeepsList))
	if err != nil || !streamed {
		return err
	}
	s, err := sy.crm.State(ctx)
	if err != nil || !s.Settled() {
		return err
	}
	err = sy.crm.RaiseAdminEpoch(ctx)
	sy.state.Update(func(m *State) { m.Outranked = err == nil })
	return err
}
