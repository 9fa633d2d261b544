package claim

import "pgsqlms/internal/sys/background"

// State says who handles the postmaster's death.
type State int

// The states of the claim.
const (
	Unclaimed     State = iota // no death is known, or it has been dealt with
	Restarting                 // the watcher may still start the server, so actions wait
	Reported                   // the watcher reports to Pacemaker, so a monitor need not
	LeftToMonitor              // the watcher starts nothing more, and a monitor reports what it finds
	TakenByAction              // an action has found the server dead, or stops it
	Unreadable                 // the death file cannot be read; no event leads here
)

// event is what a process does about the postmaster's death.
type event int

const (
	watcherClaims      event = iota // before it decides how to recover; also before a restart on request
	watcherCannotClaim              // there is no room for its claim, so all it may do is report
	restartEnds                     // the server has been launched, or none will be
	watcherReports                  // by a failure or by a constraint
	watcherDeclines                 // it leaves the report to the next monitor
	actionFindsDead                 // a monitor or a start finds no postmaster; also the first step of a takeover
	actionTakesOver                 // a stop or a demote is about to end the server
	released                        // the server runs again, or the death is not the watcher's to handle
)

// precondition names the states in which an event has an effect.
type precondition int

const (
	always precondition = iota
	ifUnclaimed
	ifClaimed
)

// transition leads to a state if its precondition holds. Otherwise the state stays as it is.
type transition struct {
	when precondition
	to   State
}

// next returns the transition for an event. It returns a precondition instead of taking the current state, because
// processes race for the claim: only the kernel can test the state and change it in one step.
func next(e event) transition {
	switch e {
	case watcherClaims:
		return transition{ifUnclaimed, Restarting}
	case watcherCannotClaim:
		return transition{ifUnclaimed, Reported}
	case actionFindsDead:
		return transition{ifUnclaimed, TakenByAction}
	case restartEnds:
		return transition{ifClaimed, LeftToMonitor}
	case watcherReports:
		return transition{always, Reported}
	case watcherDeclines:
		return transition{always, LeftToMonitor}
	case actionTakesOver:
		return transition{always, TakenByAction}
	case released:
	}
	return transition{always, Unclaimed}
}

// rulesOutRestart reports whether the state proves that the watcher will not start the server any more.
func (s State) rulesOutRestart() bool {
	return s == Reported || s == LeftToMonitor || s == TakenByAction
}

// The contents of the death file. It is empty for LeftToMonitor, and holds the action's name for TakenByAction.
const (
	restartingText = "restart"
	reportedText   = string(background.WatchPostmaster)
)

// encode returns the content of the death file for a state that has one.
func encode(s State, action string) []byte {
	switch s {
	case Restarting:
		return []byte(restartingText)
	case Reported:
		return []byte(reportedText)
	case TakenByAction:
		return []byte(action)
	default:
		return nil
	}
}

// decode returns the state for the content of the death file.
func decode(content []byte) State {
	switch string(content) {
	case restartingText:
		return Restarting
	case reportedText:
		return Reported
	case "":
		return LeftToMonitor
	}
	return TakenByAction
}
