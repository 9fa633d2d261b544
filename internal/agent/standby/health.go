package standby

import (
	"time"

	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/resource/nodereport"
)

var (
	// lastPrimaryWait is how long a standby without a primary waits for the last primary, and for the votes of all
	// nodes that are up. After that, the election is among the nodes that have voted.
	lastPrimaryWait = timing.Debounce{Monitors: 3, Span: 30 * time.Second}

	// unreachable is how long a primary must be unreachable before that is shown. It is longer than timing.Settled,
	// because there is no primary during a failover.
	unreachable = timing.Debounce{Monitors: 5, Span: time.Minute}

	// doubted is how long it must be unreachable before all scores are doubted. The promotion that follows has to fit
	// into the minute of the second guarantee.
	doubted = timing.Debounce{Monitors: 5, Span: 30 * time.Second}
)

// Health is the state of a standby, as the last monitors have found it.
type Health int

const (
	Streaming    Health = iota // it streams, or no monitor has found otherwise
	Disconnected               // it does not stream, and the reason is not known yet
	NoPrimary                  // an election waits
	// a node has a promotion score, but no server at the primary's address lets the standby in
	PrimaryUnreachable
	// the primary answers, and would not let the standby stream, or the standby awaits its delay
	PrimaryRefuses
	PrimaryAccepts // the primary would let the standby stream
)

// Health returns the state that the counters express.
func (s State) Health() Health {
	switch {
	case !s.NotStreaming:
		return Streaming
	case s.NoPrimaryCount > 0:
		return NoPrimary
	case s.NotStreamingCount == 0:
		return Disconnected
	case s.PrimaryUnreachableCount > 0:
		return PrimaryUnreachable
	case s.PrimaryAcceptsCount > 0:
		return PrimaryAccepts
	}
	return PrimaryRefuses
}

// Event is something that an action has found out.
type Event int

const (
	Streams        Event = iota // the WAL receiver streams, and is not halted
	DoesNotStream               // it does not, or that is unknown
	Started                     // a start has left a standby that does not stream yet
	ElectionFailed              // the result of Elect: it is not known whether a node should be promoted
	ElectionWaits               // the result of Elect: there is no primary, and no node can be elected yet
	// the result of Elect: this node has just voted, and a background process awaits the new primary
	JustVoted
	PrimaryExpected  // the result of Elect: a node has a promotion score
	PrimaryAsked     // the result of AskPrimary
	RestartRequested // the monitor restarts the instance, or fails so that Pacemaker does
)

// Observation is an event with its details.
type Observation struct {
	Event     Event
	Interval  time.Duration // of the monitor
	Recurring bool          // the action is a recurring monitor

	// AgentRefused means that PostgreSQL refuses the agent, so it is unknown whether the standby streams.
	AgentRefused bool

	Leftovers    bool              // with Streams: a vote, or a status other than a warning, is still published
	ScoreRenewed bool              // with the results of Elect: this node has set its score again, to get a transition
	Awaited      nodestatus.Notice // with ElectionWaits
	Replay       *wal.LSN          // with PrimaryExpected: the replay position, if it is known
	Answer       diverge.Answer    // with PrimaryAsked and RestartRequested
	Archive      ArchiveUse        // with PrimaryAsked, if the primary has removed the standby's WAL
}

// ArchiveUse is what tells an archive that lacks a standby's next WAL from one that has not had its chance.
type ArchiveUse struct {
	// Prevented means that the replay cannot ask restore_command: it is halted or paused, it waits for a reader, or the
	// agent has it do without the archive. It is also set if that is not known.
	Prevented bool

	// Absent means that there is no restore_command.
	Absent bool

	// AttemptAge is the age of a running restore_command, or of a WAL receiver, whose end the next call waits for.
	AttemptAge time.Duration

	// Segments changes with each segment that arrives. The replay position may not: from PostgreSQL 15 on, the replay
	// reads ahead by dozens of records, and so by as many segments as archive_timeout has left nearly empty.
	Segments int
}

// Action is what the driver does next.
type Action int

const (
	Nothing     Action = iota
	Clear              // withdraw the node's status and its vote
	Elect              // find out whether there is a primary, and take part in an election if not
	ShowAwaited        // show what the election waits for
	AskPrimary         // ask the primary what a WAL receiver would ask
	Remedy             // act on the primary's answer
)

// Decision is an action with its details.
type Decision struct {
	Action   Action
	Timeout  time.Duration // of Elect and AskPrimary; zero leaves the caller's deadline
	Election Election      // with Elect
	Remedies Remedies      // with Remedy

	DialTimeout time.Duration // with AskPrimary: the part of Timeout for each server to accept; zero for no limit
}

// Election is how a monitor takes part in an election.
type Election struct {
	WaitForLastPrimary bool // see lastPrimaryWait
	VerifyScores       bool // check that the promotion scores are in the CIB
	DoubtStopped       bool // the primary is unreachable, so the score of a stopped instance may be left over
	// the primary has long been unreachable, so a score proves a primary only if Pacemaker agrees
	DoubtScores bool
}

// Remedies are what a monitor may try for a standby that does not stream, in this order.
type Remedies struct {
	UseArchive    bool // the primary has removed WAL: run with restore_command again
	CannotStream  bool // that has lasted: commits need not wait
	Repair        bool // the archive lacks that WAL, too: start a repair
	BypassArchive bool // do without restore_command, if commits wait for it
	Restart       bool // the replay waits for WAL that will never come: have the instance restarted
	// the primary would have let it stream for a while: commits need not wait, with sync=prefer
	StepAside   bool
	Reconnect   bool              // restart the WAL receiver
	CheckRecord bool              // compare the local WAL with the record, if the primary has sent no history
	Notice      nodestatus.Notice // the reason to show; without a text if it is too early
}

// Step returns the state after an observation, and what to do next.
func Step(s State, o Observation) (State, Decision) {
	if o.AgentRefused {
		return stepRefused(s, o)
	}
	switch o.Event {
	case Streams:
		if s.Health() == Streaming && !o.Leftovers && s.RestartWanted == 0 {
			return s, Decision{}
		}
		return s.cleared(), Decision{Action: Clear}
	case DoesNotStream:
		return stepDoesNotStream(s, o)
	case Started:
		s.NotStreaming = true
	case ElectionFailed, ElectionWaits, JustVoted, PrimaryExpected:
		return stepElection(s, o)
	case PrimaryAsked:
		up := o.Answer.Upstream
		s.PrimaryUnreachableCount = timing.CountIf(o.Answer.Err != nil || up.RefusedConnection(),
			s.PrimaryUnreachableCount)
		s.PrimaryAcceptsCount = timing.CountIf(o.Answer.Err == nil && up.LetsStream() && !up.Delayed,
			s.PrimaryAcceptsCount)
		s = s.withArchive(o)
		return s, Decision{Action: Remedy, Remedies: s.remedies(o)}
	case RestartRequested:
		s.RestartWanted = o.Answer.Upstream.Timeline
	}
	return s, Decision{}
}

// stepDoesNotStream lets the first monitor pass: the standby may have just been started, or have just lost its primary.
func stepDoesNotStream(s State, o Observation) (State, Decision) {
	switch {
	case !o.Recurring:
		return s, Decision{}
	case s.Health() == Streaming:
		s.NotStreaming = true
		return s, Decision{}
	}
	election := s.election(o)
	election.DoubtStopped = s.PrimaryUnreachableCount >= timing.Settled.MonitorsAt(o.Interval)
	election.DoubtScores = s.PrimaryUnreachableCount >= doubted.MonitorsAt(o.Interval)

	// The timeout doubles after each failure, or no node would be promoted for as long as the machine is overloaded.
	return s, Decision{Action: Elect, Election: election, Timeout: timing.StandbyQueryTimeout << min(s.Undecided, 4)}
}

// stepElection handles the results of Elect.
func stepElection(s State, o Observation) (State, Decision) {
	if o.ScoreRenewed {
		s.PrimaryUnreachableCount = 0
	}
	s.Undecided = timing.CountIf(o.Event == ElectionFailed, s.Undecided)
	switch o.Event {
	case ElectionWaits:
		s.NoPrimaryCount, s.NotStreamingCount, s.OutOfWALCount = s.NoPrimaryCount+1, 0, 0
		return s.withReplay(nil), s.showAwaited(o.Interval)
	case PrimaryExpected:
		s.NoPrimaryCount, s.NotStreamingCount = 0, s.NotStreamingCount+1
		return s.withReplay(o.Replay), s.ask(o.Interval)
	default:
		return s, Decision{}
	}
}

// stepRefused is Step while PostgreSQL refuses the agent. The standby may well be streaming, so it only votes if no
// node has a promotion score. Only NoPrimaryCount changes: neither NotStreaming nor Undecided does.
func stepRefused(s State, o Observation) (State, Decision) {
	switch o.Event {
	case DoesNotStream:
		return s, Decision{Action: Elect, Election: s.election(o)}
	case ElectionWaits, PrimaryExpected:
		s.NoPrimaryCount = timing.CountIf(o.Event == ElectionWaits, s.NoPrimaryCount)
		return s, s.showAwaited(o.Interval)
	default:
		return s, Decision{}
	}
}

// cleared returns the state of a standby that streams again. Undecided and Restarted stay.
func (s State) cleared() State {
	s.NotStreaming, s.RestartWanted, s.OutOfWALCount, s.LastSegments = false, 0, 0, 0
	s.NoPrimaryCount, s.NotStreamingCount, s.PrimaryUnreachableCount, s.PrimaryAcceptsCount = 0, 0, 0, 0
	return s.withReplay(nil)
}

// withReplay counts the consecutive monitors that have found the same replay position. nil resets the count.
func (s State) withReplay(replay *wal.LSN) State {
	switch {
	case replay == nil:
		s.LastReplayLSN, s.SameReplayCount = 0, 0
	case s.SameReplayCount > 0 && *replay == s.LastReplayLSN:
		s.SameReplayCount++
	default:
		s.LastReplayLSN, s.SameReplayCount = *replay, 1
	}
	return s
}

// withArchive counts the consecutive monitors that have found the standby's WAL removed, and no progress although its
// replay was free to ask the archive.
func (s State) withArchive(o Observation) State {
	if moved := s.SameReplayCount == 1 || o.Archive.Segments != s.LastSegments; moved {
		s.OutOfWALCount, s.LastSegments = 0, o.Archive.Segments
	}
	up := o.Answer.Upstream
	s.OutOfWALCount = timing.CountIf(up.Cause.Removed() && !up.Replaying && !o.Archive.Prevented, s.OutOfWALCount)
	return s
}

// election returns how this monitor takes part in an election.
func (s State) election(o Observation) Election {
	return Election{
		WaitForLastPrimary: s.NoPrimaryCount+1 < lastPrimaryWait.MonitorsAt(o.Interval),
		VerifyScores:       o.Recurring && s.scoresDue(o.Interval),
	}
}

// scoresDue reports whether a recurring monitor checks that the promotion scores are in the CIB. A standby that does
// not stream does so periodically, because no primary may be left to do it.
func (s State) scoresDue(interval time.Duration) bool {
	return s.NotStreamingCount > 0 && s.NotStreamingCount%period(interval) == 0
}

// showAwaited shows what an election waits for once that has lasted.
func (s State) showAwaited(interval time.Duration) Decision {
	if hasSettled(s.NoPrimaryCount, interval) {
		return Decision{Action: ShowAwaited}
	}
	return Decision{}
}

// quickQuestions is the number of questions to the primary that may fall into a failover.
const quickQuestions = 3

// askTimeout returns how long the primary gets to answer. One that was unreachable gets a short timeout. It gets the
// full one after the quickQuestions, and then once in each period, because some networks take longer.
func (s State) askTimeout(interval time.Duration) time.Duration {
	if s.PrimaryUnreachableCount == 0 || (s.NotStreamingCount-quickQuestions-1)%period(interval) == 0 {
		return timing.StandbyQueryTimeout
	}
	return timing.SilentPrimaryTimeout
}

// ask returns the decision to ask the primary. A standby that has just lost its stream has most likely lost its
// primary, and the failover waits for this monitor. So at first a server has only a short time to accept the
// connection, unless the next monitor is far away.
func (s State) ask(interval time.Duration) Decision {
	d := Decision{Action: AskPrimary, Timeout: s.askTimeout(interval)}
	if s.NotStreamingCount == 1 && period(interval) > quickQuestions {
		d.DialTimeout = timing.SilentPrimaryTimeout
	}
	return d
}

// isBeyondHelp reports whether neither the primary nor the archive has the standby's next WAL: its replay has stood
// still for a while, although it was free to ask the archive. An attempt that has taken most of that time may be the
// first, and the archive may yet deliver.
//
// It proves nothing that the replay has run out of WAL once. Example: n3 catches up from the archive, and a failover
// pauses its restore_command for some seconds.
//
// Without an archive there is nothing to wait for but a second monitor that agrees. Commits may hang meanwhile.
func (s State) isBeyondHelp(o Observation) bool {
	if o.Archive.Absent {
		return s.OutOfWALCount >= timing.Settled.Monitors
	}
	stood := time.Duration(s.OutOfWALCount-1) * o.Interval
	return hasSettled(s.OutOfWALCount, o.Interval) && o.Archive.AttemptAge <= stood/2
}

// remedies returns what to try after the primary's answer has been counted.
func (s State) remedies(o Observation) Remedies {
	up, interval := o.Answer.Upstream, o.Interval
	settled := hasSettled(s.NotStreamingCount, interval)
	r := Remedies{
		UseArchive: up.Cause.Removed(), CannotStream: up.Cause.Removed() && settled, Repair: s.isBeyondHelp(o),
		CheckRecord: settled, Notice: s.notice(o),
	}
	if s.Health() != PrimaryAccepts {
		return r
	}
	r.BypassArchive = true

	// The replay waits for a timeline that is not the cluster's. It is restarted once for each timeline of the primary:
	// if an archive restores the history file at every start, the age of that file proves nothing.
	stuck := up.StaleTargetTimeline != 0 && hasSettled(s.SameReplayCount, interval)
	r.Restart = stuck && s.Restarted != up.Timeline

	// PostgreSQL starts a WAL receiver only when it has replayed all WAL that it has, or gets from the archive.
	r.StepAside = hasSettled(s.PrimaryAcceptsCount, interval)

	// With a short interval, the first monitor may have come while the WAL receiver was connecting. So the second one
	// restarts it, and then one in each period: otherwise a slow connection would never be established.
	every := period(interval)
	r.Reconnect = every == 1 || s.PrimaryAcceptsCount >= 2 && (s.PrimaryAcceptsCount-2)%every == 0
	return r
}

// notice returns why the standby does not stream, once that has lasted. The primary reads these texts with
// election.ShowsNoStreaming.
func (s State) notice(o Observation) (why nodestatus.Notice) {
	a, interval := o.Answer, o.Interval
	switch up := a.Upstream; {
	case a.Err != nil && s.hasLasted(a.Err, interval):
		why = notStreaming(a, a.Err.Error())
	case up.Cause.Removed() && !o.Archive.Absent && !s.isBeyondHelp(o): // at once, since no failover explains it
		why.Text = "does not stream: it is behind the primary's oldest WAL, and needs the archive to catch up" +
			ocf.HelpMark + "wait; without progress it needs a re-clone, which is automatic by default"
	case s.isBeyondHelp(o):
		why = notStreaming(a, up.Refusal)
	case a.Err != nil || !hasSettled(s.NotStreamingCount, interval):
	case up.Refusal != "":
		why = notStreaming(a, up.Refusal)
	case up.Divergence != nil && up.Divergence.Unread:
		why.Text = "does not stream: its last WAL was not read in time, and may not be the primary's; run pgsqlms " +
			"rejoin here"
	case up.Delayed: // by design
	case up.Replaying:
		why.Text = "does not stream yet: it replays the WAL that it was started with"
	case s.PrimaryAcceptsCount == 1: // the obstacle has just gone, and the standby may be connecting
	default:
		why.Text = "does not stream, though the primary would let it" + ocf.HelpMark +
			"wait while it replays its own WAL and the archive's; otherwise check its readers and PostgreSQL's log"
	}
	return why
}

// hasLasted reports whether it is time to show why the primary could not be asked. A mistake in primary_conninfo does
// not pass by itself, and a failover does not explain an unknown name.
func (s State) hasLasted(err error, interval time.Duration) bool {
	return pg.IsConninfoRefused(err) || query.IsUnknownHost(err) && hasSettled(s.NotStreamingCount, interval) ||
		s.NotStreamingCount >= unreachable.MonitorsAt(interval)
}

// notStreaming returns the notice for a message of the primary or the operating system. A resolver's names a new port
// each time.
func notStreaming(a diverge.Answer, message string) nodestatus.Notice {
	n := nodestatus.Notice{
		Subject: string(a.Upstream.Cause), Text: "does not stream: " + message,
		Code: nodereport.CodeOfAnswer(a.Upstream, a.Err), Message: message,
	}
	if n.Code == nodereport.UnknownHost {
		n.Subject = string(n.Code)
	}
	return n
}

// hasSettled reports whether so many consecutive monitors span timing.Settled.
func hasSettled(count int, interval time.Duration) bool {
	return count >= timing.Settled.MonitorsAt(interval)
}

// period returns the number of monitor intervals in timing.Settled. It is at least 1.
func period(interval time.Duration) int { return timing.Settled.MonitorsAt(interval) - 1 }
