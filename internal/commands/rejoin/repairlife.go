package rejoin

import (
	"context"
	"strconv"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/runner"
)

// Pacemaker runs no action on a node that is banned, so no agent there notices if the repair process is killed. The
// process therefore changes a private attribute as long as it lives, and the agent on another node has this one probed
// when that ends.

// showLife changes the attribute until stop is called.
func (r *repairer) showLife(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for ctx.Err() == nil {
			r.setLife(ctx, strconv.FormatInt(r.c.Now().Unix(), 10))
			pauses := procedure.Runner{Every: crm.RepairingInterval}
			pauses.Pause(ctx)
		}
	}()
	return func() {
		cancel()
		<-ended
	}
}

// setLife sets the attribute, or deletes it for an empty value. A failure costs no more than a probe.
func (r *repairer) setLife(ctx context.Context, value string) {
	ctx, cancel := runner.WithTimeout(ctx, survey.ToolWait)
	defer cancel()
	if name := crm.RepairingAttribute(r.resource); value == "" {
		_ = r.s.Cluster.DeletePrivate(ctx, r.node, name)
	} else {
		_ = r.s.Cluster.SetPrivate(ctx, r.node, name, value)
	}
}

// The pause between two starts that the process asks for doubles from firstStartPause to longestStartPause. Without a
// primary, when the clients may wait for this node, it ends at longestUrgentPause.
const (
	firstStartPause    = 10 * time.Second
	longestUrgentPause = 20 * time.Second
	longestStartPause  = 30 * time.Minute
)

// startPace says when the process last had the instance started. A change of the primary begins it anew.
type startPace struct {
	source string
	last   time.Time
	pause  time.Duration
}

// startAgain has Pacemaker forget the failures here, unless that was done a short while ago.
func (r *repairer) startAgain(ctx context.Context, found repairSurvey) {
	if r.starts.source != found.Source {
		r.starts = startPace{source: found.Source}
	}
	if r.c.Now().Sub(r.starts.last) < r.starts.pause {
		return
	}
	ctx, cancel := runner.WithTimeout(ctx, cli.ConstraintWait)
	defer cancel()
	if err := r.s.Cluster.Cleanup(ctx, found.Resource.Name, found.Node); err != nil {
		r.log.Infof("repair: the failures here cannot be cleared: %v", err)
		return
	}
	r.log.Infof("repair: the failures here are cleared, so that Pacemaker tries to start PostgreSQL again")
	longest := longestStartPause
	if found.Source == "" {
		longest = longestUrgentPause
	}
	r.starts.last, r.starts.pause = r.c.Now(), min(max(firstStartPause, 2*r.starts.pause), longest)
}

// noteRoom ends the pauses between two starts and between two repairs when pg_wal has shrunk. They may have failed on a
// full disk, which the agent frees once the archive is back.
func (r *repairer) noteRoom(found repairSurvey) {
	if !found.DataDirState.Sized {
		return
	}
	segments := len(found.DataDirState.WAL)
	if segments < r.segments {
		r.starts, r.hasMoreRoom = startPace{}, true
	}
	r.segments = segments
}
