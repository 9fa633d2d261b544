package procedure

import (
	"context"
	"fmt"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// minIdleWait is the wait for Pacemaker's pending actions, unless their timeouts are longer. Right after a failure
// Pacemaker is always busy for some seconds.
const minIdleWait = 30 * time.Second

// stateReader is what an IdleWait needs of Pacemaker.
type stateReader interface {
	State(ctx context.Context) (crm.State, error)
}

// IdleWait is one command's wait for Pacemaker's pending actions. A nil IdleWait does not wait.
type IdleWait struct {
	Cluster      stateReader
	AllResources bool // wait for all actions in a survey, and for a standby that begins or ceases to stream
	Say          func(string)
	until        time.Time // the deadline; zero until the first wait
}

// Retry calls once again each time the pending actions have finished, as long as the command would refuse. One deadline
// covers all rounds, because Pacemaker looks idle between two actions.
func (w *IdleWait) Retry(ctx context.Context, once func() (found survey.Survey, refused bool)) {
	for {
		if found, refused := once(); !refused || w == nil || !w.Wait(ctx, found) {
			return
		}
	}
}

// Wait waits for the pending actions. It returns false if there were none, or the deadline had passed.
func (w *IdleWait) Wait(ctx context.Context, found survey.Survey) bool {
	resource := found.Resource.Name
	if w.AllResources {
		resource = ""
	}
	busy := found.State.UnderWay(resource)
	awaited := crm.Actions(busy)
	if found.PrimaryAwaitingMonitor() != "" || w.AllResources && diagnosis.Of(found).StreamingHasChanged() {
		awaited = append(awaited, "the primary's next monitor")
	}
	if len(awaited) == 0 {
		return false
	}
	if w.until.IsZero() {
		wait := idleBound(found.Resource, busy)
		w.until = time.Now().Add(wait)
		w.Say(fmt.Sprintf("waits for Pacemaker, for %s at most: %s", console.Duration(wait),
			strings.Join(awaited, ", ")))
	}
	ctx, cancel := context.WithDeadline(ctx, w.until)
	defer cancel()
	if ctx.Err() != nil {
		return false
	}
	r := Runner{Every: PollInterval, eager: time.Now()}
	r.Pause(ctx)
	_, _ = r.Poll(ctx, func(ctx context.Context) (missing, fatal error) { // the caller looks again in any case
		state, err := survey.Bounded(ctx, survey.ToolWait, w.Cluster.State)
		if err != nil || len(found.Own(state).UnderWay(resource)) > 0 {
			return ErrNotYet, nil
		}
		return nil, nil
	})
	return true
}

// idleBound returns how long the pending actions may take.
func idleBound(r crm.Resource, busy []crm.Instance) time.Duration {
	wait := minIdleWait
	tasks := map[string]string{
		crm.Starting: metadata.Start, crm.Stopping: metadata.Stop, crm.Promoting: metadata.Promote,
		crm.Demoting: metadata.Demote,
	}
	for _, i := range busy {
		if task, known := tasks[i.Pending]; known && i.Resource == r.Name {
			wait = max(wait, TimeoutOf(r, task))
		}
	}
	return wait
}
