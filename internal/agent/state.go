package agent

import (
	"pgsqlms/internal/agent/archive"
	"pgsqlms/internal/agent/crash"
	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/agent/judge"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/promotion"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/restart"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/slots"
	"pgsqlms/internal/agent/standby"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/storage"
	"pgsqlms/internal/agent/syncrep"
	"pgsqlms/internal/agent/vote"
	"pgsqlms/internal/agent/vote/ballot"
)

// actionState is the state file: what one action leaves for the next one on this node. Each package owns one part. All of it can be
// lost at any time: it saves questions to the cluster, and decides nothing that could cost data. What must not be lost is in the
// record file. The JSON names are flat and stay, because an older agent on this node reads them.
type actionState struct {
	scoreState
	serverState
	promotionState
	recordState
	judgeState
	storageState
	standbyState
	ballotState
	voteState
	nodestatusState
	divergeState
	crashState
	restartState
	archiveState
	syncrepState
	slotsState
}

// keptByStart returns what still holds when the instance has been stopped, started or promoted.
func (m actionState) keptByStart() actionState {
	return actionState{
		nodestatusState: m.nodestatusState.KeptByStart(), standbyState: m.standbyState.KeptByStart(), voteState: m.voteState.KeptByStart(),
		restartState: m.restartState.KeptByStart(), archiveState: m.archiveState.KeptByStart(), syncrepState: m.syncrepState.KeptByStart(),
	}
}

// reconcile keeps the later record of the cluster, whichever of two processes has seen it.
func reconcile(merged *actionState, onDisk, own actionState) {
	merged.recordState = merged.recordState.WithLaterRecord(onDisk.recordState, own.recordState)
}

// forget resets the state file after a start, a stop or a demotion.
func (a *agent) forget() {
	kept := a.remembered().keptByStart()
	kept.syncrepState = kept.syncrepState.KeptByStop(a.req.StaysInTouch())
	a.memory.Reset(kept)
}

// rememberPromotion resets the state file after a promotion, and notes that promotion for the monitors.
func (a *agent) rememberPromotion() {
	a.remember(func(m *actionState) {
		kept := m.keptByStart()
		kept.recordState, kept.promotionState = m.recordState.KeptByPromotion(), m.promotionState.KeptByPromotion()
		*m = kept
	})
	a.server.NotePromotion()
	a.promoter.NoteFork()
	a.ballots.ScheduleCleanup()
}

func (a *agent) memoryFile() state.File { return a.dir.File(".json") }

func (a *agent) remembered() actionState { return a.memory.All().Get() }

func (a *agent) remember(change func(*actionState)) { a.memory.Update(change) }

func (a *agent) rememberNow(change func(*actionState)) { a.memory.All().Save(change) }

func (a *agent) keepMemory() { a.memory.All().Keep() }

func (a *agent) writeMemory() error { return a.memory.Flush() }

func (a *agent) notStreaming() bool { return a.remembered().NotStreaming }

func (a *agent) readLastMonitor() crash.LastMonitor {
	m := a.memory.OnDisk()
	return crash.LastMonitor{m.crashState, m.scoreState, m.Record}
}

// The parts of the state file. The aliases give the embedded fields their names.
type (
	scoreState      = score.State
	serverState     = server.State
	promotionState  = promotion.State
	recordState     = record.State
	judgeState      = judge.State
	storageState    = storage.State
	standbyState    = standby.State
	ballotState     = ballot.State
	voteState       = vote.State
	nodestatusState = nodestatus.State
	divergeState    = diverge.State
	crashState      = crash.State
	restartState    = restart.State
	archiveState    = archive.State
	syncrepState    = syncrep.State
	slotsState      = slots.State
)
