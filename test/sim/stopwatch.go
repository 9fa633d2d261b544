package sim

import (
	"fmt"
	"slices"
	"time"
)

// A time limit of a check counts only the time that the agent can use. Each reason for a pause has a bound, and no
// pause sets the stopwatch back. So a cluster that goes round in a loop of restarts or of DC elections fails the check.

const (
	// maxPacemakerPause is enough for a fenced node to boot, and to wait dc-deadtime.
	maxPacemakerPause = time.Minute

	// maxDelayPause bounds the injected delay, since a loop of slow calls would add delay for ever.
	maxDelayPause = 3 * time.Minute
)

// stopwatch measures one wait. The zero value is at its beginning.
type stopwatch struct {
	counted                          time.Duration
	pacemaker, replay, delay, misled time.Duration // the pauses so far

	replayNeeded map[*node]time.Duration // the most that each node has had to replay at one time
}

func (s stopwatch) paused() time.Duration { return s.pacemaker + s.replay + s.delay + s.misled }

func (s stopwatch) String() string {
	return fmt.Sprintf(
		"for %.0f s (and pauses: Pacemaker %.0f s, replay %.0f s, delay %.0f s, signs of a primary %.0f s)",
		s.counted.Seconds(), s.pacemaker.Seconds(), s.replay.Seconds(), s.delay.Seconds(), s.misled.Seconds())
}

// spend adds as much of a step to a pause as its bound allows, and returns that part.
func spend(pause *time.Duration, step, bound time.Duration) time.Duration {
	step = min(step, bound-*pause)
	*pause += step
	return step
}

// advance adds the time since the last look at the cluster to a stopwatch, and returns the time that counts.
func (c *cluster) advance(s *stopwatch) time.Duration {
	step := progressEvery
	if c.pacemaker.DC() == nil || c.pacemaker.AwaitsLostFencer() || slices.ContainsFunc(c.nodes, c.isBooting) {
		step -= spend(&s.pacemaker, step, maxPacemakerPause)
	}
	if bound, replays := c.replayBound(s); replays {
		step -= spend(&s.replay, step, bound)
	}
	step -= spend(&s.delay, min(step, c.progress.newDelay), maxDelayPause)
	s.counted += step
	return s.counted
}

// replayBound returns the time in which each node can replay its WAL once, and whether a node replays now.
func (c *cluster) replayBound(s *stopwatch) (bound time.Duration, replays bool) {
	for _, n := range c.nodes {
		if needed := c.postgres.ReplayTime(n.Node); needed > 0 {
			if replays = true; s.replayNeeded == nil {
				s.replayNeeded = map[*node]time.Duration{}
			}
			s.replayNeeded[n] = max(s.replayNeeded[n], needed)
		}
		bound += s.replayNeeded[n]
	}
	return bound, replays
}

// isBooting reports whether Pacemaker is about to run on a node again, without a person.
func (c *cluster) isBooting(n *node) bool {
	return n.heldOff == 0 && !n.On() || c.pacemaker.IsStarting(n.Node)
}
