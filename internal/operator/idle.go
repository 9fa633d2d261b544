package operator

import (
	"context"
	"fmt"
	"strings"
	"time"

	"pgsqlms/internal/console"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/survey"
	"pgsqlms/metadata"
)

// minIdleWait is the wait for Pacemaker's pending actions, unless their timeouts are longer. Right after a failure Pacemaker
// is always busy for some seconds.
const minIdleWait = 30 * time.Second

// stateReader is what an idleWait needs of Pacemaker.
type stateReader interface {
	State(ctx context.Context) (crm.State, error)
}

// idleWait is one command's wait for Pacemaker's pending actions. A nil idleWait does not wait.
type idleWait struct {
	cluster      stateReader
	allResources bool // wait for the actions of all resources, and for the score of a standby that has begun to stream
	say          func(string)
	until        time.Time // the deadline; zero until the first wait
}

// retry calls once again each time the pending actions have finished, as long as the command would refuse. One deadline
// covers all rounds, because Pacemaker looks idle between two actions.
func (w *idleWait) retry(ctx context.Context, once func() (found survey.Survey, refused bool)) {
	for {
		if found, refused := once(); !refused || w == nil || !w.wait(ctx, found) {
			return
		}
	}
}

// wait waits for the pending actions. It returns false if there were none, or the deadline had passed.
func (w *idleWait) wait(ctx context.Context, found survey.Survey) bool {
	resource := found.Resource.Name
	if w.allResources {
		resource = ""
	}
	busy := found.State.UnderWay(resource)
	awaited := crm.Actions(busy)
	if w.allResources && diagnosis.Of(found).Has(diagnosis.ScoreOutdated) {
		awaited = append(awaited, "the primary's next monitor")
	}
	if len(awaited) == 0 {
		return false
	}
	if w.until.IsZero() {
		wait := idleBound(found.Resource, busy)
		w.until = time.Now().Add(wait)
		w.say(fmt.Sprintf("waits for Pacemaker, for %s at most: %s", console.Duration(wait), strings.Join(awaited, ", ")))
	}
	ctx, cancel := context.WithDeadline(ctx, w.until)
	defer cancel()
	if ctx.Err() != nil {
		return false
	}
	r := runner{every: pollInterval, eager: time.Now()}
	r.pause(ctx)
	_, _ = r.poll(ctx, func(ctx context.Context) (missing, fatal error) { // the caller looks again in any case
		state, err := survey.Bounded(ctx, survey.ToolWait, w.cluster.State)
		if err != nil || len(state.UnderWay(resource)) > 0 {
			return errNotYet, nil
		}
		return nil, nil
	})
	return true
}

// idleBound returns how long the pending actions may take.
func idleBound(r crm.Resource, busy []crm.Instance) time.Duration {
	wait := minIdleWait
	tasks := map[string]string{crm.Starting: metadata.Start, crm.Stopping: metadata.Stop, crm.Promoting: metadata.Promote, crm.Demoting: metadata.Demote}
	for _, i := range busy {
		if task, known := tasks[i.Pending]; known && i.Resource == r.Name {
			wait = max(wait, timeoutOf(r, task))
		}
	}
	return wait
}
