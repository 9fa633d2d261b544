package crm

import (
	"slices"
	"strings"
)

// FencedBy says what has reset a node whose fencing has succeeded.
type FencedBy int

// The answers.
const (
	FencedByUnknown FencedBy = iota
	FencedByDevice
	FencedByWatchdog
)

// FencedBy tells from the fencing history what has carried out the Reboot with this tag. The history names no device,
// and no level that has failed. But when the wait for a watchdog ends, the fencer takes the asking node for the
// delegate (finalize_op), so any other delegate has run a device.
func (s State) FencedBy(tag string) FencedBy {
	if slices.ContainsFunc(s.Fencings, func(f Fencing) bool {
		return strings.Contains(f.Client, tag) && f.Status == "success" && f.Delegate != "" && f.Delegate != f.By
	}) {
		return FencedByDevice
	}
	return FencedByUnknown
}

// FencedByInLog tells the same from Pacemaker's log on the asking node, which alone records the end of a wait for a
// watchdog (remote_op_watchdog_done). That line comes before the one with the result.
func FencedByInLog(log, tag string) FencedBy {
	for line := range strings.Lines(log) {
		switch {
		case !strings.Contains(line, tag):
		case strings.Contains(line, "Self-fencing"):
			return FencedByWatchdog
		case strings.Contains(line, "Operation 'reboot' targeting"):
			return FencedByDevice
		}
	}
	return FencedByUnknown
}
