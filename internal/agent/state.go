package agent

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
		nodestatusState: m.nodestatusState.keptByStart(), standbyState: m.standbyState.keptByStart(), voteState: m.voteState.keptByStart(),
		restartState: m.restartState.keptByStart(), archiveState: m.archiveState.keptByStart(), syncrepState: m.syncrepState.keptByStart(),
	}
}

// reconcile keeps the later record of the cluster, whichever of two processes has seen it.
func reconcile(merged *actionState, onDisk, own actionState) {
	merged.recordState = merged.recordState.withLaterRecord(onDisk.recordState, own.recordState)
}

// forget resets the state file after a start, a stop or a demotion.
func (a *agent) forget() {
	kept := a.remembered().keptByStart()
	kept.syncrepState = kept.syncrepState.keptByStop(a.req.staysInTouch())
	a.memory.reset(kept)
}

// rememberPromotion resets the state file after a promotion, and notes that promotion for the monitors.
func (a *agent) rememberPromotion() {
	a.remember(func(m *actionState) {
		kept := m.keptByStart()
		kept.recordState, kept.promotionState = m.recordState.keptByPromotion(), m.promotionState.keptByPromotion()
		*m = kept
	})
	a.server.notePromotion()
	a.promoter.noteFork()
	a.ballots.scheduleCleanup()
}

func (a *agent) memoryFile() file                      { return a.dir.file(".json") }
func (a *agent) remembered() actionState               { return a.memory.all().get() }
func (a *agent) remember(change func(*actionState))    { a.memory.update(change) }
func (a *agent) rememberNow(change func(*actionState)) { a.memory.all().save(change) }
func (a *agent) keepMemory()                           { a.memory.all().keep() }
func (a *agent) writeMemory() error                    { return a.memory.flush() }
func (a *agent) notStreaming() bool                    { return a.remembered().NotStreaming }
func (a *agent) readLastMonitor() lastMonitor {
	m := a.memory.onDisk()
	return lastMonitor{m.crashState, m.scoreState, m.Record}
}
