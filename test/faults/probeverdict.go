package faults

import (
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/commands/shared/writer"
)

// commitsWait is I10. A probe that another fault has spoiled proves nothing, but the last one meets no fault.
func commitsWait(e Evidence, _ Allowance, f *Finding) {
	results := map[ProbeResult]int{}
	for _, probe := range e.Probes {
		results[probe.Result]++
		switch {
		case probe.Result == CommitAcknowledged:
			f.breach("%s acknowledged a commit at %s, while its WAL reached no standby", probe.Node, clock(probe.From))
		case probe.Result == CommitUnknown && probe.Last:
			f.breach("it is not known whether commits wait on %s: %v", probe.Node, probe.Err)
		}
	}
	f.Figure = fmt.Sprintf("%d of %d commits waited", results[CommitWaited], len(e.Probes))
	for _, result := range []ProbeResult{CommitAlone, CommitUnknown} {
		if n := results[result]; n > 0 {
			f.Figure += fmt.Sprintf(", %d %s", n, result)
		}
	}
}

// withoutProbes returns a history whose clock stood still during the probes, so that they make no write gap. At most
// probeLimit is taken out for each.
func withoutProbes(h writer.History, probes []Probe) writer.History {
	h.Attempts = slices.Clone(h.Attempts)
	for i, a := range h.Attempts {
		h.Attempts[i].Sent -= probedBefore(h.Epoch.Add(a.Sent), probes)
		h.Attempts[i].Answered -= probedBefore(h.Epoch.Add(a.Answered), probes)
	}
	return h
}

// probedBefore is how long probes have held the clients up before an instant.
func probedBefore(at time.Time, probes []Probe) (all time.Duration) {
	for _, probe := range probes {
		all += max(0, min(at.Sub(probe.From), probe.Until.Sub(probe.From), probeLimit))
	}
	return all
}

// writeGap is the longest time since the fault in which the writer at the virtual IP had no acknowledgement. No probe
// comes before the fault.
func (e Evidence) writeGap() (writer.History, writer.Gap) {
	h := withoutProbes(e.VIP, e.Probes)
	return h, writer.WriteGap(h, h.At(e.Fault))
}
