package switchover

import (
	"context"
	"slices"
	"sync"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
)

// PrimaryProbe asks one instance for its report.
type PrimaryProbe func(ctx context.Context) (query.Report, error)

// RemoteProbe returns the probe for the instance on another node.
func RemoteProbe(found survey.Survey, at pg.Conninfo) PrimaryProbe {
	return func(ctx context.Context) (query.Report, error) {
		a := found.Ask(ctx, at)
		return a.Report, a.Err
	}
}

// primaryProbes returns the probes for the old primary and the target; nil for one that cannot be queried over SQL.
func (m *mover) primaryProbes(ctx context.Context) (probes [2]PrimaryProbe) {
	if m.found.Instance.Instance == nil { // its parameters are wrong
		return probes
	}
	conninfo, err := survey.QueryFor(ctx, survey.LookWait, m.found.Instance, (*pg.Instance).Conninfo)
	for n, node := range []string{m.v.From, m.v.Target} {
		switch {
		case node == m.found.Node:
			i := m.found.Instance
			probes[n] = func(ctx context.Context) (query.Report, error) {
				return survey.Query(ctx, i, (*pg.Instance).Report)
			}
		case err == nil && m.found.Others[node].OK():
			probes[n] = RemoteProbe(m.found, conninfo.At(node))
		}
	}
	return probes
}

// Gap measures how long neither of two instances answered as a primary.
type Gap struct {
	mu            sync.Mutex
	lastOld       time.Time // when the old primary was last asked and still was one
	firstNew      time.Time // when a primary answered first after that: the target, or the old one again
	firstCommit   time.Time // when the target first had the standbys that its commits wait for
	lacksStandbys bool      // by its last answer as a primary
	target        role      // by its last answer
	running       sync.WaitGroup
}

// role is what an instance has answered.
type role int

const (
	unknownRole role = iota
	standbyRole      // also while it is being promoted
	primaryRole
)

// StartGap runs both probes repeatedly until ctx ends. If one is nil, it runs neither.
func StartGap(ctx context.Context, c *cli.Call, probes [2]PrimaryProbe) *Gap {
	g := &Gap{}
	if probes[0] == nil || probes[1] == nil {
		return g
	}
	for n, ask := range probes {
		g.running.Go(func() {
			defer func() { c.CleanUpAfterPanic(switchoverName, recover()) }()
			for ctx.Err() == nil {
				g.once(ctx, ask, n == 0)
				_ = runner.Pause(ctx, procedure.ProbeInterval)
			}
		})
	}
	return g
}

func (g *Gap) once(ctx context.Context, ask PrimaryProbe, old bool) {
	asked := time.Now()
	report, err := survey.Bounded(ctx, survey.InstanceWait, ask)
	if !old {
		defer g.noteTarget(report, err) // last, so that its standbys are known by then
	}
	if err != nil || report.InRecovery {
		return
	}
	g.note(old, asked, time.Now())
	if missing, known := MissingStandbys(report); known && !old {
		g.noteStandbys(missing > 0, time.Now())
	}
}

func (g *Gap) noteTarget(report query.Report, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case err != nil:
		g.target = unknownRole
	case report.InRecovery:
		g.target = standbyRole
	default:
		g.target = primaryRole
	}
}

func (g *Gap) targetRole() role {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.target
}

func (g *Gap) noteStandbys(lacking bool, answered time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.lacksStandbys = lacking; !lacking && g.firstCommit.IsZero() {
		g.firstCommit = answered
	}
}

// commitsWait reports whether the target is a primary whose commits are known to wait for a standby.
func (g *Gap) commitsWait() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.lacksStandbys
}

// MissingStandbys returns how many more standbys a primary's commits need, and whether its report tells that.
func MissingStandbys(r query.Report) (missing int, known bool) {
	names, err := election.ParseSynchronousStandbyNames(r.SynchronousStandbyNames)
	missing = names.Need
	for _, row := range r.Standbys {
		if row.State == "streaming" && IsSynchronous(row.SyncState) {
			missing--
		}
	}
	return missing, err == nil && (names.Need == 0 || r.UnprivilegedRole == "")
}

// maxAnswerInterval exceeds the time between two answers of an uninterrupted primary. If the old one answers as a
// primary after a longer time, it was promoted again.
const maxAnswerInterval = survey.InstanceWait + procedure.ProbeInterval

// note records an answer. The old primary was one at some moment after it was asked, and the new one at some moment
// before it answered, so the gap is never underestimated.
func (g *Gap) note(old bool, asked, answered time.Time) {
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

// Wait waits for the probes to stop, and returns the length of the gap; 0 if its start or end was not seen.
func (g *Gap) Wait() time.Duration {
	g.running.Wait()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.lastOld.IsZero() || g.firstNew.IsZero() {
		return 0
	}
	return g.firstNew.Sub(g.lastOld)
}

// WithoutCommits returns, after wait, the seconds until a commit was possible; nil if that was not seen. reachable is
// when clients could reach the new primary, if that is known.
func (g *Gap) WithoutCommits(reachable time.Time) *float64 {
	if g.lastOld.IsZero() || g.firstCommit.IsZero() {
		return nil
	}
	seconds := max(g.firstCommit.Sub(g.lastOld), reachable.Sub(g.lastOld)).Seconds()
	return &seconds
}

// IsSynchronous reports whether commits may wait for a standby with this sync_state.
func IsSynchronous(state string) bool {
	return slices.Contains([]string{"sync", "quorum", "potential"}, state)
}
