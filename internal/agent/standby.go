package agent

import (
	"cmp"
	"context"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

const (

	// electionPart is the part of a monitor's time that these questions get at most while there is no primary.
	electionPart = 0.7
)

// watch looks after a standby that is up. One that streams costs nothing. One that does
// not is asked why: there may be no primary, or it cannot follow the one there is. A
// diverged one is an error: it serves what never was in the cluster's database, and
// will not get better by waiting.
func (sb *standbyMonitor) watch(ctx context.Context, status pg.Status) error {
	sb.followRecord(ctx, status)
	if err := sb.receiver.refuseHalted(ctx); err != nil {
		return err
	}
	if status.Streams() && !sb.receiver.staysHalted() {
		sb.clearTrouble(ctx)
		sb.status.publishVersion(ctx)
		sb.list.prepareStandby(ctx, status)
		sb.list.noteContact()
		sb.restarts.monitor(ctx)
		sb.slots.monitor(ctx, sb.slots.ofStandby)
		return nil
	}
	if !sb.req.Recurring() {
		return nil
	}
	if !sb.state.get().NotStreaming { // the monitor of a standby that has just been started, or has just lost its primary
		sb.state.update(func(m *standbyState) { m.NotStreaming = true })
		return nil
	}
	wait, cancel := sb.electionWait(ctx)
	defer cancel()
	result, err := sb.voter.nominate(wait, occasion{patient: sb.isPatient(), verifyScores: sb.scoresDue(), abandoned: func() bool { return sb.abandoned(ctx) }})
	waiting := result.waiting
	if result.renewed {
		sb.state.update(func(m *standbyState) { m.PrimaryUnreachableCount = 0 })
	}
	sb.countUndecided(err)
	if err != nil {
		sb.log.Warnf("it is not known whether a node should be promoted: %v", err)
		return nil
	}
	if waiting.text == "" {
		if sb.receiver.hasJustVoted() {
			return nil
		}
		sb.state.update(func(m *standbyState) {
			m.NoPrimaryCount, m.NotStreamingCount = 0, m.NotStreamingCount+1
			m.countSameReplay(status.Replay)
		})
		return sb.diagnoseStandby(ctx)
	}
	sb.state.update(func(m *standbyState) {
		m.NoPrimaryCount, m.NotStreamingCount = m.NoPrimaryCount+1, 0
		m.countSameReplay(nil)
	})
	if sb.state.get().NoPrimaryCount >= sb.req.monitorsFor(settled) {
		sb.status.show(ctx, waiting)
	}
	return nil
}

// electionWait is standbyQueryTimeout, and twice as long after each monitor for which that was too short: on a starved machine nobody
// would be promoted for as long as it is starved.
func (sb *standbyMonitor) electionWait(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancelPart := part(ctx, electionPart)
	ctx, cancel := context.WithTimeout(ctx, standbyQueryTimeout<<min(sb.state.get().Undecided, 4))
	return ctx, func() { cancel(); cancelPart() }
}

// countUndecided counts the monitors in a row that could not find out whom to promote.
func (sb *standbyMonitor) countUndecided(err error) {
	sb.state.update(func(m *standbyState) {
		if m.Undecided++; err == nil {
			m.Undecided = 0
		}
	})
}

// countSameReplay counts the monitors in a row that found the replay at the same place.
func (m *standbyState) countSameReplay(replay *wal.LSN) {
	switch {
	case replay == nil:
		m.LastReplayLSN, m.SameReplayCount = 0, 0
	case m.SameReplayCount > 0 && *replay == m.LastReplayLSN:
		m.SameReplayCount++
	default:
		m.LastReplayLSN, m.SameReplayCount = *replay, 1
	}
}

// abandoned says whether the promotion scores that there are may be those of a cluster
// which has no primary: nobody has answered where it should be for some monitors, and
// Pacemaker holds nobody for promoted. One that merely cannot be reached from this node
// goes on acknowledging, and a vote that is given meanwhile says less and less of what
// this node holds. Where Pacemaker does not say, there is one.
func (sb *standbyMonitor) abandoned(ctx context.Context) bool {
	if sb.state.get().PrimaryUnreachableCount < sb.req.monitorsFor(unreachable) {
		return false
	}
	promoted, told := sb.peers.promoted(ctx, standbyQueryTimeout)
	return told && len(promoted) == 0
}

// promoted are the nodes whose instance is promoted, by Pacemaker's word; told is false if it did not answer in time.
func (pv *peerView) promoted(ctx context.Context, wait time.Duration) (nodes []string, told bool) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	nodes, err := pv.crm.Promoted(ctx, pv.req.Instance)
	if err != nil {
		pv.log.Infof("Pacemaker does not say which node it has promoted: %v", err)
	}
	return nodes, err == nil
}

// clearTrouble is for a standby that streams again: it forgets what was the matter, and takes back the
// vote given while there was no primary, since from now on the standby receives more than that vote says.
func (sb *standbyMonitor) clearTrouble(ctx context.Context) {
	if !sb.state.get().NotStreaming && !sb.voter.isSeeking() && !sb.status.showsMoreThanWarning() {
		return
	}
	if sb.status.showsMoreThanWarning() {
		sb.status.showText(ctx, "")
	}
	sb.voter.stopSeeking(ctx)
	sb.state.update(func(m *standbyState) {
		m.NotStreaming = false
		m.NoPrimaryCount, m.NotStreamingCount, m.PrimaryUnreachableCount, m.PrimaryAcceptsCount = 0, 0, 0, 0
		m.countSameReplay(nil)
	})
}

// notice is what is the matter with this node's instance. The subject stays the same while only numbers in the text change.
// Without one, the text itself is the subject.
type notice struct{ subject, text string }

// showText shows a text as it is.
func (ns *statusReporter) showText(ctx context.Context, text string) {
	ns.show(ctx, notice{text: text})
}

// show shows in crm_mon -A what is the matter with this node's instance; nothing
// when the text is empty. A change of its numbers alone is not written often: Pacemaker
// computes a transition. What has not changed is written again now and then, which
// costs none: the attribute ends with Pacemaker, and what is remembered of it does not.
func (ns *statusReporter) show(ctx context.Context, n notice) {
	if n.text == "" {
		n = notice{text: cmp.Or(ns.storageWarning, ns.warning)}
	}
	n.subject = cmp.Or(n.subject, n.text)
	text, m := n.text, ns.state.get()
	same := m.Trouble == text
	if same && text == "" || text != "" && m.Subject == n.subject && system.Within(ns.host, m.Shown, shownFor) {
		return
	}
	ctx, cancel := ns.req.finalContext(ctx)
	defer cancel()
	self, err := ns.req.nodeName(ctx)
	if err == nil {
		err = ns.crm.SetStatus(ctx, self, ns.req.Instance, text)
	}
	if err != nil {
		ns.log.Warnf("the node's status cannot be shown (%s): %v", text, err)
		return
	}
	if text != "" && !same {
		ns.log.Warnf("%s", text)
	}
	ns.state.update(func(m *nodestatusState) { m.Trouble, m.Subject, m.Shown = text, n.subject, ns.host.Now() })
}

// finalContext is a context for writing to the cluster's attributes at the end of an action, when the
// action's own context may have ended.
func (rq *request) finalContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), min(monitorQueryTimeout, time.Until(rq.Deadline)))
}

// diagnoseStandby finds out why a standby does not stream, by asking the primary what PostgreSQL's
// WAL receiver asks it.
func (sb *standbyMonitor) diagnoseStandby(ctx context.Context) error {
	wait, cancel := context.WithTimeout(ctx, sb.askWait())
	defer cancel()
	up, err := sb.db.AskPrimary(wait)
	willing := err == nil && up.LetsStream()
	sb.countAnswers(err == nil, willing)
	m := sb.state.get()
	if sb.divergence.hasDiverged(ctx, up) {
		return sb.divergence.report(ctx, *up.Divergence)
	}
	if record := sb.records.stored().Record; up.Timeline != 0 && record.HasLeft(up.Timeline) {
		if _, reason := sb.divergence.oldPrimaryAnswers(ctx, record); reason != nil {
			sb.status.showText(ctx, ocf.Explain(reason))
			return nil
		}
	}
	if sb.slots.leaveSlot(ctx, up.Cause) {
		return nil
	}
	if up.Cause.Removed() {
		if err := sb.useArchive(ctx); err != nil {
			return err
		}
		if m.NotStreamingCount >= sb.req.monitorsFor(settled) {
			sb.divergence.repairLost(ctx)
		}
	}
	if willing {
		if err := sb.helpToStream(ctx, up, m); err != nil {
			return err
		}
	}
	if m.NotStreamingCount >= sb.req.monitorsFor(settled) && !compared(up, err) {
		if d := sb.divergence.leftRecord(ctx); d != nil {
			return sb.divergence.report(ctx, *d)
		}
	}
	if why := sb.whyNotStreaming(up, err, m.NotStreamingCount); why.text != "" {
		sb.status.show(ctx, why)
	}
	return nil
}

// helpToStream is for a standby that the primary would let stream, and that does not.
func (sb *standbyMonitor) helpToStream(ctx context.Context, up pg.Upstream, m standbyState) error {
	if err := sb.passArchive(ctx); err != nil {
		return err
	}
	if m.SameReplayCount >= sb.req.monitorsFor(settled) && sb.restartHelps(ctx, up) {
		if up.AtHalf {
			return reasonHalfSegment.With(up.Timeline, sb.conf.DataDir)
		}
		return reasonAstray.With(up.Astray, up.Timeline, sb.conf.DataDir)
	}
	if sb.mayReconnect(m.PrimaryAcceptsCount) && sb.db.RestoreHangs(0) == "" { // its end would have the archive asked from the beginning
		sb.reconnect(ctx, up.Address)
	}
	return nil
}

// whyNotStreaming is why a standby does not stream, once that has lasted for so many monitors.
func (sb *standbyMonitor) whyNotStreaming(up pg.Upstream, asked error, times int) (why notice) {
	switch {
	case asked != nil && times >= sb.req.monitorsFor(unreachable), pg.IsConninfoRefused(asked): // which does not pass by itself
		why.text = "does not stream: " + asked.Error()
	case asked != nil || times < sb.req.monitorsFor(settled):
	case up.Refusal != "":
		why = notice{string(up.Cause), "does not stream: " + up.Refusal}
	case up.Divergence != nil && up.Divergence.Unread:
		why.text = "does not stream: its last WAL was not read in time, and may not be the primary's; run pgsqlms rejoin here"
	case up.Replaying:
		why.text = "does not stream yet: it replays the WAL that it was started with"
	default:
		why.text = "does not stream, though the primary would let it"
	}
	return why
}

// compared says whether the primary's history was held against what is here, or there is
// nothing to compare: one that refuses the connection tells nothing of it.
func compared(up pg.Upstream, err error) bool {
	return err == nil && (up.History.Timeline != 0 || up.Foreign)
}

// restartHelps says whether the instance waits for a timeline that is not the cluster's, or for the end of a record that is lost.
// It is asked for once for each timeline of the primary's: where an archive brings its
// history file at every start, the file's age proves nothing.
func (sb *standbyMonitor) restartHelps(ctx context.Context, up pg.Upstream) bool {
	if up.Astray == 0 && !up.AtHalf || sb.state.get().Restarted == up.Timeline {
		return false
	}
	record, err := sb.records.readBriefly(ctx)
	if err != nil || record != nil && !record.IsOf(up.History) {
		return false // it may be somebody's who was promoted by hand
	}
	sb.state.update(func(m *standbyState) { m.Restarted = up.Timeline })
	return true
}

// askWait is standbyQueryTimeout for the first monitor that asks and once in settled's time, as there
// are networks on which an answer takes longer than silentPrimaryTimeout.
func (sb *standbyMonitor) askWait() time.Duration {
	if m := sb.state.get(); m.PrimaryUnreachableCount == 0 || (m.NotStreamingCount-1)%sb.req.monitorsPerSettled() == 0 {
		return standbyQueryTimeout
	}
	return silentPrimaryTimeout
}

// countAnswers counts the monitors in a row in which nobody answered where the primary should
// be, and those in which somebody did who would let this standby stream. After some of the
// former, a promotion score that somebody still has proves no primary.
func (sb *standbyMonitor) countAnswers(answered, willing bool) {
	sb.state.update(func(m *standbyState) {
		m.PrimaryUnreachableCount++
		if answered {
			m.PrimaryUnreachableCount = 0
		}
		m.PrimaryAcceptsCount++
		if !willing {
			m.PrimaryAcceptsCount = 0
		}
	})
}

// monitorsPerSettled is how many monitors there are in settled's time.
func (rq *request) monitorsPerSettled() int { return rq.monitorsFor(settled) - 1 }

// readBriefly reads the cluster's record within what a monitor asks of the cluster.
func (rec *recordKeeper) readBriefly(ctx context.Context) (*election.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, standbyQueryTimeout)
	defer cancel()
	return rec.read(ctx)
}

// mayReconnect says whether the WAL receiver is to be ended that found nobody so far, given
// the monitors in a row that found a primary which would have this standby. Where they come
// often it is the second, as the first may have come while the connection was being made,
// and then one in settled's time: one that takes long would never come about.
func (sb *standbyMonitor) mayReconnect(willing int) bool {
	every := sb.req.monitorsPerSettled()
	return every == 1 || willing >= 2 && (willing-2)%every == 0
}

// reconnect helps a WAL receiver on that waits for a primary which is no longer there,
// or not yet.
func (sb *standbyMonitor) reconnect(ctx context.Context, address string) {
	restarted, err := sb.db.RestartReceiver(ctx)
	switch {
	case err != nil:
		sb.log.Warnf("the WAL receiver cannot be started again: %v", err)
	case restarted:
		sb.log.Infof("the primary at %s would let this standby stream: the WAL receiver, which waits for something else, was told to start again", address)
	}
}

// primaryStays says whether there is a primary, and is not soon to be another one, by what
// Pacemaker tells of the transition.
func (rq *request) primaryStays() bool {
	n := rq.Notify
	return len(n.Promoted) > 0 && len(n.Promote) == 0 && len(n.Demote) == 0
}

// monitor is a monitor's result for an instance in recovery.
func (sb *standbyMonitor) monitor(ctx context.Context, status pg.Status) (ocf.ExitCode, error) {
	sb.voter.allowPromotion(ctx)
	sb.cutCascade(ctx, status)
	if err := sb.watch(ctx, status); err != nil {
		return refuse(err)
	}
	return ocf.Success, nil
}

// standbyState is what the last monitors found of a standby.
type standbyState struct {
	// The last switchover to another node, and the nodes that ran an instance then; see cutCascade.
	Switched time.Time `json:"switched,omitzero"`
	Peers    []string  `json:"peers,omitempty"`

	// Of a standby that does not stream. Each count is of monitors in a row.
	NotStreaming            bool    `json:"lonely,omitempty"`    // the last monitor did not find it streaming
	NoPrimaryCount          int     `json:"alone,omitempty"`     // there was no primary
	Undecided               int     `json:"undecided,omitempty"` // the cluster did not answer in time whom to promote
	NotStreamingCount       int     `json:"mute,omitempty"`      // there was a primary, and it did not stream from it
	LastReplayLSN           wal.LSN `json:"stood,omitempty"`     // how far it had replayed then
	SameReplayCount         int     `json:"stands,omitempty"`    // it had replayed no further than that
	PrimaryUnreachableCount int     `json:"silent,omitempty"`    // nobody answered at the primary's address
	PrimaryAcceptsCount     int     `json:"willing,omitempty"`   // the primary would have let it stream

	// The primary's timeline for which this instance was to be started again; see
	// restartHelps.
	Restarted wal.Timeline `json:"restarted,omitempty"`
}

func (m standbyState) keptByStart() standbyState { return standbyState{Restarted: m.Restarted} }

// noteNotStreaming makes the next monitor that finds the standby not streaming look for a primary at once.
func (sb *standbyMonitor) noteNotStreaming() {
	sb.state.update(func(m *standbyState) { m.NotStreaming = true })
}

// scoresDue reports whether this monitor is to look whether the scores stand in the CIB. A standby that has not streamed for a
// while does so now and then: no primary may be left to look after them.
func (sb *standbyMonitor) scoresDue() bool {
	looks := sb.state.get().NotStreamingCount
	return sb.req.Recurring() && looks > 0 && looks%sb.req.monitorsPerSettled() == 0
}

// nodestatusState is what this node shows to the cluster.
type nodestatusState struct {
	// What this node's status in the cluster says of its instance, and when that was written.
	Trouble string    `json:"trouble,omitempty"`
	Subject string    `json:"subject,omitempty"` // of notice
	Shown   time.Time `json:"shown,omitzero"`

	// The reason that a monitor has given for the result "degraded", see degrade.
	Degraded string `json:"degraded,omitempty"`

	// The version of this program that the other nodes were told.
	Version string `json:"version,omitempty"`
}

func (s nodestatusState) keptByStart() nodestatusState {
	s.Degraded = ""
	return s
}

// setWarning sets what is shown when nothing worse is: what is wrong with the agent's connection, or with its disk.
func (ns *statusReporter) setWarning(text string) { ns.warning = text }

// setStorageWarning sets what is shown of a primary's storage that hangs. It outranks setWarning.
func (ns *statusReporter) setStorageWarning(text string) { ns.storageWarning = text }

// showsMoreThanWarning reports whether the node's status says anything but what setWarning has set.
func (ns *statusReporter) showsMoreThanWarning() bool { return ns.state.get().Trouble != ns.warning }

// shownFor is how long a node's status stays while nothing but its numbers changes:
// positions and counts of bytes move between any two monitors.
const shownFor = time.Minute
