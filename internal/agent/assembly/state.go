package assembly

import (
	"time"

	"pgsqlms/internal/agent/archive"
	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/clients"
	"pgsqlms/internal/agent/crash"
	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/agent/encryption"
	"pgsqlms/internal/agent/flaws"
	"pgsqlms/internal/agent/follower"
	"pgsqlms/internal/agent/judge"
	"pgsqlms/internal/agent/leftover"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/outsider"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/promotion"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/restart"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/server/replay"
	"pgsqlms/internal/agent/server/template"
	"pgsqlms/internal/agent/slots"
	"pgsqlms/internal/agent/standby"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/subscription"
	"pgsqlms/internal/agent/syncrep"
	"pgsqlms/internal/agent/upstream"
	"pgsqlms/internal/agent/vote"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/metadata"
)

// ActionState is the content of the state file, which one action leaves for the next on this node. Each part has one
// owner. The JSON keys must not change: see docs/dev/upgrade.md.
//
// The file can be lost at any time, so a field that guards commits must be cautious when it is zero, or have its
// cautious value in lostState. A loss then costs queries, a restart or a wait: with sync=prefer, one of two nodes
// waits for the other (KnowsLastPromotion). What must not be lost is in the record file.
//
// The exception is FlushedLSN, which falls back to the record file's value, as after a boot. That is up to 10 s and a
// monitor older, so until the next monitor, WAL that is missing from that time goes unnoticed.
type ActionState struct {
	ScoreState
	ServerState
	ReplayState
	PromotionState
	RecordState
	JudgeState
	judge.StorageState
	StandbyState
	BallotState
	VoteState
	vote.CatchUpState
	NodestatusState
	DivergeState
	CrashState
	RestartState
	ArchiveState
	SyncrepState
	SlotsState
	slots.ConsumersState
	UpstreamState
	upstream.HostsState
	upstream.AddressesState
	OutsiderState
	server.SettingsState
	TemplateState
	FollowerState
	peers.TopologyState
	peers.PAFState
	nodestatus.DelayState
	server.DemotedState
	LeftoverState
	AttributeState
	SubscriptionState
	EncryptionState
	ClientsState
	FlawsState

	CreatedAt time.Time `json:"created,omitzero"` // see state.Store.CreatedAt
}

func createdAt(m *ActionState) *time.Time { return &m.CreatedAt }

// These aliases give distinct names to the embedded fields whose types are all called State.
type (
	ScoreState      = score.State
	ServerState     = server.State
	ReplayState     = replay.State
	PromotionState  = promotion.State
	RecordState     = record.State
	FlawsState      = flaws.State
	JudgeState      = judge.State
	StandbyState    = standby.State
	BallotState     = ballot.State
	VoteState       = vote.State
	NodestatusState = nodestatus.State
	DivergeState    = diverge.State
	CrashState      = crash.State
	RestartState    = restart.State
	ArchiveState    = archive.State
	SyncrepState    = syncrep.State
	OutsiderState   = outsider.State
	SlotsState      = slots.State
	UpstreamState   = upstream.State
	LeftoverState   = leftover.State
	AttributeState  = attribute.State

	SubscriptionState = subscription.State
	EncryptionState   = encryption.State
	ClientsState      = clients.State
	TemplateState     = template.State
	FollowerState     = follower.State
)

// section returns the part of the state file that has the type T.
func section[T any](a *Parts) state.Section[T] { return state.FieldOfType[T](a.State.All()) }

// keptByStart returns the part of the state that survives a start, a stop or a change of role.
func (m ActionState) keptByStart() ActionState {
	return ActionState{
		NodestatusState: m.NodestatusState.KeptByStart(),
		RecordState:     m.RecordState.KeptByStart(),
		StandbyState:    m.StandbyState.KeptByStart(),
		BallotState:     m.BallotState.KeptByStart(),
		SyncrepState:    m.SyncrepState.KeptByStart(),
		SlotsState:      m.SlotsState.KeptByStart(),
		SettingsState:   m.SettingsState,
		FollowerState:   m.FollowerState.KeptByStart(),
		EncryptionState: m.EncryptionState,
		TopologyState:   m.TopologyState,
		PAFState:        m.PAFState,
		HostsState:      m.HostsState,
		ArchiveState:    m.ArchiveState.KeptByStart(),
		AddressesState:  m.AddressesState,
		Inventory:       m.Inventory,
		DelayState:      m.DelayState,
		AttributeState:  m.AttributeState.KeptByStart(),
		CreatedAt:       m.CreatedAt,
	}
}

// lostState returns what a node assumes if it has no state file. After a boot that costs one call of attrd, because
// the start of the instance resets the file.
func lostState() (m ActionState) {
	// n2 has voted unprompted, and streams from n1 again. If that vote stayed, n3 could count it after the loss of n1,
	// and win without the commits that n2 has acknowledged since.
	m.Voted = true

	// The stopped n3 has answered LSN 100, is started, confirms LSN 200, and is stopped again. If the answer stayed, an
	// election that still waits for it would overlook that commit.
	m.OfflineLSNPublished = true

	// A monitor on n1 was killed between ALTER SYSTEM and the reload. If the empty list stayed in the file, its rule
	// would leave the record. After the next reload n1 would commit alone, and n2 could still be promoted.
	m.ListChanging = true

	// n2 could not store the record of the promotion of n3. If n2 trusted its record file, it would resume its WAL
	// receiver beside n1, which has outlived its fencing.
	m.MayBeUnstored = true
	return m
}

// reconcile keeps the later record when two processes have each seen one.
func reconcile(merged *ActionState, before, onDisk, own ActionState) {
	merged.RecordState = merged.WithLaterRecord(before.RecordState, onDisk.RecordState, own.RecordState)
}

// Forget resets the state file after a start, a stop or a demotion.
func (a *Parts) Forget() {
	kept := a.remembered().keptByStart()
	// A demoted instance counts as a standby: no primary goes on alone without telling it.
	if a.Req.Action != metadata.Demote {
		kept.SyncrepState = kept.KeptByStop(a.Req.NoOtherPrimary())
	}
	a.State.Reset(kept)
}

// RememberPromotion resets the state file after a promotion, and notes that promotion for the monitors.
func (a *Parts) RememberPromotion() {
	a.remember(func(m *ActionState) {
		kept := m.keptByStart()
		kept.RecordState, kept.PromotionState = m.RecordState.KeptByPromotion(), m.PromotionState.KeptByPromotion()
		*m = kept
	})
	a.Server.NotePromotion()
	a.Promoter.NoteFork()
	a.Ballots.ScheduleCleanup()
}

// StateFile returns the state file.
func (a *Parts) StateFile() state.File { return a.Dir.File(".json") }

func (a *Parts) remembered() ActionState { return a.State.All().Get() }

func (a *Parts) remember(change func(*ActionState)) { a.State.Update(change) }

// SaveState writes the state file, if anything has changed.
func (a *Parts) SaveState() { a.State.All().FlushOrLog() }

// readLastMonitor reads from the file what the last monitor has left, for the watcher, which outlives many monitors.
func (a *Parts) readLastMonitor() crash.LastMonitor {
	m := a.State.OnDisk()
	return crash.LastMonitor{Parameters: m.CrashState, Scores: m.ScoreState, Record: m.Record, FlushedLSN: m.FlushedLSN}
}
