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
// watchdog (remote_op_watchdog_done). A result without that line is a device's.
func FencedByInLog(log, tag string) (by FencedBy) {
	for line := range strings.Lines(log) {
		switch {
		case !strings.Contains(line, tag):
		case strings.Contains(line, "Self-fencing"):
			return FencedByWatchdog
		case strings.Contains(line, "Operation 'reboot' targeting"): // also that of a device that could not be run
			by = FencedByDevice
		}
	}
	return by
}
