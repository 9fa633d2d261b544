package promotion

import (
	"context"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
)

// A diverged instance that somebody starts by hand connects to the primary, and no agent is there to refuse it. Its WAL receiver
// first reports how far it has replayed, which the primary takes for a confirmation. But the primary serves it its old timeline only
// if its log ends in the segment in which the two part. So it cannot confirm a commit of any later segment that way, and a new
// primary goes on to the next one at once.

// forkWait bounds that: PostgreSQL writes the rest of one segment. It goes on with it when nobody waits any more.
const forkWait = time.Second

// NoteHalfSegment records, before a promotion, whether the standby has received only a part of its last segment.
func (pr *Promoter) NoteHalfSegment(status pg.Status) {
	pr.state.Update(func(m *State) { m.AtHalf = status.MayHavePartialRecord() })
}

// NoteFork records, after a promotion, whether the new primary has to begin the next segment.
func (pr *Promoter) NoteFork() {
	pr.state.Update(func(m *State) {
		m.AtFork = m.AtHalf || pr.req.Notify.Present() && pr.req.Transition().Kind.MayFork()
	})
}

// SwitchSegment has a new primary begin the next segment. With AtHalf, the other standbys ask for that one before they stream at all,
// see pg.Status.MayHavePartialRecord. Without a connection, or after a failure, a monitor does it.
func (pr *Promoter) SwitchSegment(ctx context.Context, conn system.Conn) {
	if conn == nil || !pr.state.Get().AtFork {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, forkWait)
	defer cancel()
	leave := conn.SwitchSegmentIfSynchronous
	if pr.state.Get().AtHalf {
		leave = conn.SwitchSegment
	}
	if err := leave(ctx); err != nil {
		pr.log.Infof("the next WAL segment may not have begun: %v", err)
		return
	}
	pr.state.Update(func(m *State) { m.AtFork = false })
}

// SwitchSegmentLate is for a primary's monitor. It tries once: on a slow disk each attempt would cost another segment.
func (pr *Promoter) SwitchSegmentLate(ctx context.Context) {
	if !pr.state.Get().AtFork {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, forkWait)
	defer cancel()
	conn, err := pr.db.Connect(ctx)
	if err != nil {
		return
	}
	defer conn.Close()
	pr.SwitchSegment(ctx, conn)
	pr.state.Update(func(m *State) { m.AtFork = false })
}
