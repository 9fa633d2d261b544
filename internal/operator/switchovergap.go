package operator

import (
	"context"
	"sync"
	"time"

	"pgsqlms/internal/survey"
)

// primaryProbe asks one instance whether it is a primary.
type primaryProbe func(ctx context.Context) (bool, error)

// primaryProbes returns the probes for the old primary and the target; nil for one that cannot be queried over SQL.
func (m *mover) primaryProbes(ctx context.Context) (probes [2]primaryProbe) {
	if m.found.Instance.Instance == nil { // its parameters are wrong
		return probes
	}
	conninfo, err := survey.Bounded(ctx, survey.LookWait, m.found.Instance.Conninfo)
	for n, node := range []string{m.v.From, m.v.Target} {
		switch {
		case node == m.found.Node:
			probes[n] = func(ctx context.Context) (bool, error) {
				r, err := m.found.Instance.Report(ctx)
				return !r.InRecovery, err
			}
		case err == nil && m.found.Others[node].OK():
			there := conninfo.At(node)
			probes[n] = func(ctx context.Context) (bool, error) {
				a := m.found.Ask(ctx, there)
				return !a.Report.InRecovery, a.Err
			}
		}
	}
	return probes
}

// gap measures how long neither of two instances answered as a primary.
type gap struct {
	mu       sync.Mutex
	lastOld  time.Time // when the old primary was last asked and still was one
	firstNew time.Time // when a primary answered first after that: the target, or the old one again
	running  sync.WaitGroup
}

// startGap runs both probes repeatedly until ctx ends. If one is nil, it runs neither.
func startGap(ctx context.Context, c *call, probes [2]primaryProbe) *gap {
	g := &gap{}
	if probes[0] == nil || probes[1] == nil {
		return g
	}
	for n, ask := range probes {
		g.running.Go(func() {
			defer func() { c.cleanUpAfterPanic(switchoverName, recover()) }()
			for ctx.Err() == nil {
				g.once(ctx, ask, n == 0)
				select {
				case <-ctx.Done():
				case <-time.After(probeInterval):
				}
			}
		})
	}
	return g
}

func (g *gap) once(ctx context.Context, ask primaryProbe, old bool) {
	asked := time.Now()
	primary, err := survey.Bounded(ctx, survey.InstanceWait, ask)
	if err == nil && primary {
		g.note(old, asked, time.Now())
	}
}

// maxAnswerInterval exceeds the time between two answers of an uninterrupted primary. If the old one answers as a primary
// after a longer time, it was promoted again.
const maxAnswerInterval = survey.InstanceWait + probeInterval

// note records an answer. The old primary was one at some moment after it was asked, and the new one at some moment before
// it answered, so the gap is never underestimated.
func (g *gap) note(old bool, asked, answered time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case !old, !g.lastOld.IsZero() && asked.Sub(g.lastOld) > maxAnswerInterval:
		if g.firstNew.IsZero() {
			g.firstNew = answered
		}
	case g.firstNew.IsZero():
		g.lastOld = asked
	}
}

// wait waits for the probes to stop, and returns the length of the gap; 0 if its start or end was not seen.
func (g *gap) wait() time.Duration {
	g.running.Wait()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.lastOld.IsZero() || g.firstNew.IsZero() {
		return 0
	}
	return g.firstNew.Sub(g.lastOld)
}
