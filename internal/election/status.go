package election

import "strings"

// StatusCode begins the status of a node: the one text in which its agent shows, in crm_mon -A, what is the matter with its
// instance. Agents and commands go by the code. What follows it is for people. The codes are words because people read them,
// too, and they never change: the commands of another release on another node look for the same ones.
type StatusCode string

// The codes that somebody acts on.
const (
	StatusOther           StatusCode = ""
	StatusDiverged        StatusCode = "diverged"
	StatusWaits           StatusCode = "waits for "                  // an election, for somebody's vote
	StatusNoneWithinLimit StatusCode = "no standby is within maxlag" // the only one that could be promoted lags more
	StatusStorageHangs    StatusCode = "storage hangs"
	StatusRepair          StatusCode = "under repair" // without a person, see the parameter repair
)

// Text is a status with this code.
func (c StatusCode) Text(rest string) string { return string(c) + rest }

// StatusCodeOf reads the code of a status.
func StatusCodeOf(status string) StatusCode {
	for _, code := range []StatusCode{StatusDiverged, StatusWaits, StatusNoneWithinLimit, StatusRepair, StatusStorageHangs} {
		if strings.HasPrefix(status, string(code)) {
			return code
		}
	}
	return StatusOther
}
