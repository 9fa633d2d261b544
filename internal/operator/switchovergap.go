package operator

import (
	"context"
	"sync"
	"time"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/survey"
)

// primaryProbe asks one instance for its report.
type primaryProbe func(ctx context.Context) (pg.Report, error)

// remoteProbe returns the probe for the instance on another node.
func remoteProbe(found survey.Survey, at pg.Conninfo) primaryProbe {
	return func(ctx context.Context) (pg.Report, error) {
		a := found.Ask(ctx, at)
		return a.Report, a.Err
	}
}

// primaryProbes returns the probes for the old primary and the target; nil for one that cannot be queried over SQL.
func (m *mover) primaryProbes(ctx context.Context) (probes [2]primaryProbe) {
	if m.found.Instance.Instance == nil { // its parameters are wrong
		return probes
	}
	conninfo, err := survey.Bounded(ctx, survey.LookWait, m.found.Instance.Conninfo)
	for n, node := range []string{m.v.From, m.v.Target} {
		switch {
		case node == m.found.Node:
			probes[n] = m.found.Instance.Report
		case err == nil && m.found.Others[node].OK():
			probes[n] = remoteProbe(m.found, conninfo.At(node))
		}
	}
	return probes
}

// gap measures how long neither of two instances answered as a primary.
type gap struct {
	mu            sync.Mutex
	lastOld       time.Time // when the old primary was last asked and still was one
	firstNew      time.Time // when a primary answered first after that: the target, or the old one again
	firstCommit   time.Time // when the target first had the standbys that its commits wait for
	lacksStandbys bool      // by its last answer as a primary
	running       sync.WaitGroup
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
	report, err := survey.Bounded(ctx, survey.InstanceWait, ask)
	if err != nil || report.InRecovery {
		return
	}
	g.note(old, asked, time.Now())
	if missing, known := missingStandbys(report); known && !old {
		g.noteStandbys(missing > 0, time.Now())
	}
}

func (g *gap) noteStandbys(lacking bool, answered time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.lacksStandbys = lacking; !lacking && g.firstCommit.IsZero() {
		g.firstCommit = answered
	}
}

// commitsWait reports whether the target is a primary whose commits are known to wait for a standby.
func (g *gap) commitsWait() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.lacksStandbys
}

// missingStandbys returns how many more standbys a primary's commits need, and whether its report tells that.
func missingStandbys(r pg.Report) (missing int, known bool) {
	names, err := election.ParseSynchronousStandbyNames(r.SynchronousStandbyNames)
	missing = names.Need
	for _, row := range r.Standbys {
		if row.State == "streaming" && isSynchronous(row.SyncState) {
			missing--
		}
	}
	return missing, err == nil && (names.Need == 0 || r.UnprivilegedRole == "")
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

// withoutCommits returns, after wait, the seconds until a commit was possible; nil if that was not seen. reachable is when clients could
// reach the new primary, if that is known.
func (g *gap) withoutCommits(reachable time.Time) *float64 {
	if g.lastOld.IsZero() || g.firstCommit.IsZero() {
		return nil
	}
	seconds := max(g.firstCommit.Sub(g.lastOld), reachable.Sub(g.lastOld)).Seconds()
	return &seconds
}
