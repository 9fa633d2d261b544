package agent

import (
	"slices"

	"pgsqlms/internal/election"
)

// In a transition with a fencing, Pacemaker 2.1.5 names one fenced node to promote as the only one that is stopped. Its
// notifications have them all. If the old primary is left out, its loss looks like a switchover, in which no votes are
// counted. So the notification before a promotion leaves its lists to the candidate.

func (a *agent) stopsFile() file { return file(a.path(".stops")) }

// noteStops is for that notification. It comes before every promotion, so what an earlier one has left is never read.
func (a *agent) noteStops() error {
	l := lists(a.req.Notify)
	if !slices.Contains(l.Promote, a.req.Node()) {
		return nil
	}
	a.stopsFile().remove()
	if len(l.Stop) < 2 {
		return nil
	}
	return a.stopsFile().replace(l)
}

// completeStops gives a promotion the list of stops that its notification had.
func (a *agent) completeStops() {
	told := lists(a.req.Notify)
	var noted election.Lists
	if len(told.Stop) != 1 || a.stopsFile().read(&noted) != nil {
		return
	}
	a.stopsFile().remove()
	if noted.Completes(told) {
		a.req.Notify.Stop = noted.Stop
	}
}
