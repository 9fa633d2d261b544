package ocf

import "strconv"

// ExitCode is the exit code of an action. Pacemaker treats anything other than 0 to 9, 190 and 191 as 1.
type ExitCode int

// The exit codes of the OCF resource agent API 1.1, with Pacemaker's reaction. "Hard" bans the resource from this node,
// "fatal" from all nodes.
const (
	Success          ExitCode = 0 // done; for a monitor: running, unpromoted
	ErrGeneric       ExitCode = 1 // soft: recovery is tried
	ErrArgs          ExitCode = 2 // hard: the configuration is wrong on this node
	ErrUnimplemented ExitCode = 3 // hard: no such action
	ErrPerm          ExitCode = 4 // hard: permissions
	ErrInstalled     ExitCode = 5 // hard: something is not installed here
	ErrConfigured    ExitCode = 6 // fatal: the configuration is wrong everywhere
	NotRunning       ExitCode = 7 // cleanly stopped
	RunningPromoted  ExitCode = 8 // running, promoted
	FailedPromoted   ExitCode = 9 // soft: promoted, and failed

	// Like Success and RunningPromoted for a monitor, but an administrator should take a look. Pacemaker knows them
	// since 2.0.5.
	Degraded         ExitCode = 190
	DegradedPromoted ExitCode = 191
)

var exitCodeNames = map[ExitCode]string{
	Success:          "OCF_SUCCESS",
	ErrGeneric:       "OCF_ERR_GENERIC",
	ErrArgs:          "OCF_ERR_ARGS",
	ErrUnimplemented: "OCF_ERR_UNIMPLEMENTED",
	ErrPerm:          "OCF_ERR_PERM",
	ErrInstalled:     "OCF_ERR_INSTALLED",
	ErrConfigured:    "OCF_ERR_CONFIGURED",
	NotRunning:       "OCF_NOT_RUNNING",
	RunningPromoted:  "OCF_RUNNING_PROMOTED",
	FailedPromoted:   "OCF_FAILED_PROMOTED",
	Degraded:         "OCF_DEGRADED",
	DegradedPromoted: "OCF_DEGRADED_PROMOTED",
}

// String returns the code's name in the OCF API.
func (c ExitCode) String() string {
	if name, ok := exitCodeNames[c]; ok {
		return name
	}
	return "exit code " + strconv.Itoa(int(c))
}
