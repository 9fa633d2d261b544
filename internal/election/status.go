package election

import (
	"slices"
	"strings"
)

// StatusCode is the prefix of a node's status, the one text in which its agent reports a problem with the instance
// (shown by crm_mon -A). Agents and commands act on the code; the rest of the text is for people. The codes are words
// because people read them too. They never change: see docs/dev/upgrade.md.
type StatusCode string

// The codes that an agent or a command acts on.
const (
	StatusOther           StatusCode = ""
	StatusDiverged        StatusCode = "diverged"
	StatusWaits           StatusCode = "waits for "            // an election waits for a vote
	StatusNoneWithinLimit StatusCode = "no standby is current" // see Nomination.MayLackWAL
	StatusStorageHangs    StatusCode = "storage hangs"
	StatusClosed          StatusCode = "accepts no connections" // a standby that waits for the end of a transaction
	StatusInconsistent    StatusCode = "is not consistent"      // a standby that needs WAL from a primary
	StatusRepair          StatusCode = "under repair"           // automatic repair, see the parameter repair
)

// Text returns a status that consists of this code and rest.
func (c StatusCode) Text(rest string) string { return string(c) + rest }

// IsClosed reports whether the code marks a standby that needs a primary in order to accept connections.
func (c StatusCode) IsClosed() bool { return c == StatusClosed || c == StatusInconsistent }

// NotPromoted begins the exit reason of a promotion that the election does not allow. The election's status follows.
const NotPromoted = "not promoted: "

// IsAwaitedPromotion reports whether an exit reason is that of a promotion which waits for an election.
func IsAwaitedPromotion(reason string) bool {
	return strings.HasPrefix(reason, NotPromoted+string(StatusWaits))
}

// catchUpStatus begins the status of a candidate whose catch-up has failed. Its code is StatusWaits.
const catchUpStatus = string(StatusWaits) + "WAL: "

// CatchUpFailed returns the status of a candidate that could not fetch or replay WAL.
func CatchUpFailed(why string) string { return catchUpStatus + why }

// IsCatchUpFailure reports whether a status is from CatchUpFailed.
func IsCatchUpFailure(status string) bool { return strings.HasPrefix(status, catchUpStatus) }

// noStreaming begins the status of a standby that has not streamed for some time.
const noStreaming = "does not stream"

// ShowsNoStreaming reports whether a status says that a standby has not streamed for some time. "does not stream yet"
// does not count: that standby still replays the WAL that it was started with.
func ShowsNoStreaming(status string) bool {
	return strings.HasPrefix(status, noStreaming) && !strings.HasPrefix(status, noStreaming+" yet")
}

// closedSourceStatus is part of the status of an election that lacks the WAL of a closed standby. The node's name
// follows.
const closedSourceStatus = "no WAL can be fetched from a standby that accepts no connections " +
	"and may not be the primary: "

// AwaitsClosedStandby reports whether a status says that the election lacks WAL which only a closed standby is known to
// have.
func AwaitsClosedStandby(status string) bool { return strings.Contains(status, closedSourceStatus) }

// StatusCodeOf returns the code with which a status begins. For "waits for n1 or n3" that is StatusWaits.
func StatusCodeOf(status string) StatusCode {
	for _, code := range []StatusCode{
		StatusDiverged, StatusWaits, StatusNoneWithinLimit, StatusRepair,
		StatusStorageHangs, StatusClosed, StatusInconsistent,
	} {
		if strings.HasPrefix(status, string(code)) {
			return code
		}
	}
	return StatusOther
}

// AwaitedNodes returns the nodes whose votes an election waits for, sorted.
func AwaitedNodes(awaits []Wait) (nodes []string) {
	for _, w := range awaits {
		nodes = append(nodes, w.Of...)
		if w.Primary != "" {
			nodes = append(nodes, w.Primary)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}
