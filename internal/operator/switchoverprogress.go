package operator

import (
	"context"
	"slices"
	"sync"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/survey"
)

// progress tracks a switchover through Pacemaker's states. It does no I/O.
type progress struct {
	resource, from, target string
	found                  survey.Survey // from before the switchover
	followers              []string
	before                 []crm.Failure // the failures from before the switchover

	printed     []string  // the steps that were already printed
	lastPrimary time.Time // when a primary was last seen before the gap
	demoted     bool      // a state without a primary was seen
	nextPrimary time.Time // when a primary was first seen after the gap
}

// advance takes the next state, and returns the steps to print that are new in it.
func (p *progress) advance(s crm.State, now time.Time) (lines []string) {
	say := func(is bool, line string) {
		if is && !slices.Contains(p.printed, line) {
			p.printed = append(p.printed, line)
			lines = append(lines, line)
		}
	}
	switch {
	case len(s.Primaries(p.resource)) == 0:
		p.demoted = true
	case !p.demoted:
		p.lastPrimary = now
	case p.nextPrimary.IsZero():
		p.nextPrimary = now
	}
	from, _ := s.On(p.resource, p.from)
	target, _ := s.On(p.resource, p.target)
	away := from.Role != crm.RolePromoted
	say(from.Pending == "Demoting", p.from+" is being demoted")
	say(away, p.from+" is demoted")
	say(target.Pending == "Promoting", p.target+" is being promoted")
	if reason, refused := p.promotionFailed(s); refused {
		say(true, "the promotion of "+p.target+" failed: "+reason)
	}
	say(target.Role == crm.RolePromoted && !target.Failed, p.target+" is promoted")
	say(slices.Contains(p.printed, p.from+" is demoted") && !away, p.from+" is promoted again")
	for _, name := range p.followers {
		say(p.started(s, name), name+" is started on "+p.target)
	}
	return lines
}

func (p *progress) started(s crm.State, name string) bool {
	i, found := s.On(name, p.target)
	return found && i.Role != crm.RoleStopped && i.Pending == "" && !i.Failed
}

// promotionFailed reports whether the target's promotion has failed since the start, with the agent's exit reason.
func (p *progress) promotionFailed(s crm.State) (reason string, is bool) {
	for _, f := range s.Failures {
		if f.Resource() == p.resource && f.Node == p.target && f.Task == "promote" && !slices.Contains(p.before, f) {
			if f.Reason == "" {
				return f.Text, true
			}
			return f.Reason, true
		}
	}
	return "", false
}

// moved reports whether the target is the only promoted node.
func (p *progress) moved(s crm.State) bool {
	i, found := s.On(p.resource, p.target)
	return found && i.Role == crm.RolePromoted && !i.Failed && len(s.Promoted(p.resource)) == 1
}

// missing returns the colocated resources that do not run on the target.
func (p *progress) missing(s crm.State) (names []string) {
	for _, name := range p.followers {
		if !p.started(s, name) {
			names = append(names, name)
		}
	}
	return names
}

// thirdPrimary returns a promoted node that is neither the old primary nor the target; empty for none. It was promoted after
// a failure, and keeps the role.
func (p *progress) thirdPrimary(s crm.State) string {
	for _, node := range s.Primaries(p.resource) {
		if node != p.from && node != p.target {
			return node
		}
	}
	return ""
}

// targetLost reports whether the target can no longer be promoted, or the old primary is promoted again, and why. Waiting
// longer would only pin the role to a node that may come back later.
func (p *progress) targetLost(s crm.State) (reason string, is bool) {
	if why := diagnosis.Of(p.found.ByPacemaker(s)).WhyUnfit(p.target); why != "" {
		return why, true
	}
	if slices.Contains(p.printed, p.from+" is demoted") && slices.Equal(s.Primaries(p.resource), []string{p.from}) && !p.busy(s) {
		return p.from + " was promoted again", true
	}
	return "", false
}

// busy reports whether an action other than a monitor is pending on the resource.
func (p *progress) busy(s crm.State) bool {
	return slices.ContainsFunc(s.Instances, func(i crm.Instance) bool {
		return i.Resource == p.resource && i.UnderWay()
	})
}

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

// withFollowerFailure prefixes a reason with the new failure of a colocated resource on the target, if there is one. If such
// a resource cannot start, Pacemaker takes the role away again.
func (p *progress) withFollowerFailure(s crm.State, outcome string) string {
	for _, f := range s.Failures {
		if f.Node != p.target || !slices.Contains(p.followers, f.Resource()) || slices.Contains(p.before, f) {
			continue
		}
		why := f.Text
		if f.Reason != "" {
			why = f.Reason
		}
		return f.Resource() + " failed on " + p.target + " (" + f.Task + ": " + why + "), and " + outcome
	}
	return outcome
}
