package nodestatus

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/follow"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/readiness"
	"pgsqlms/internal/pg/volumes"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/resource/topology"
	"pgsqlms/internal/sys/runner"
)

// SelfTester publishes what the commands on other nodes cannot ask for: this node's disk space, its libraries, and
// whether it could log in at the other nodes. No failure here fails an action.
type SelfTester struct {
	action.Env
	Attributes *attribute.Publisher

	// Unfollowed is that of package follower, which stands above this one.
	Unfollowed func() []follow.Problem

	// KeepsHosts is CanLead of package upstream, for the same reason.
	KeepsHosts func(context.Context) bool
}

const (
	// selfTestInterval is the time between two tests. Each costs three local connections, and one to each other node.
	selfTestInterval = 10 * time.Second
	// selfTestTimeout bounds a test, which uses it up if a node is down. No notification begins on this node meanwhile.
	selfTestTimeout = 700 * time.Millisecond
)

// Monitor runs the test if it is due, with a login at each node that may be the primary. It starts no process unless
// the result has changed. It returns the result, or nil if there is no new one.
func (t *SelfTester) Monitor(ctx context.Context, status query.Status, all topology.Topology) *nodereport.SelfTest {
	if !t.Req.Recurring() || t.Req.Node() == "" || !t.Attributes.Due(attribute.SelfTest, selfTestInterval) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timing.MonitorQueryTimeout)
	defer cancel()
	nodes := all.Successors(t.Req.Node())
	if status.InRecovery && !status.Streams() { // a lost node would hold up this monitor during a failover
		nodes = nil
	}
	// After a timeout, the last result stays.
	if found, err := t.run(ctx, nodes); !query.IsTimeout(err) && !errors.Is(err, runner.ErrGivenUp) {
		report := nodereport.SelfTest{SelfTest: found, Unfollowed: t.Unfollowed()}
		if keeps := t.KeepsHosts(ctx); ctx.Err() == nil {
			report.KeepsHosts = &keeps
		}
		if err := t.Attributes.Publish(ctx, attribute.SelfTest, report.String()); err != nil {
			t.Log.Debugf("the result of the self-test is not published: %v", err)
		}
		return &report
	}
	return nil
}

// AfterFailure publishes why an action has failed, and the disk space, which may be the cause. Perhaps no monitor
// follows.
func (t *SelfTester) AfterFailure(ctx context.Context, why error) {
	if why == nil || t.Req.Node() == "" {
		return
	}
	ctx, cancel := t.Req.FinalContext(ctx)
	defer cancel()
	failure := nodereport.Failure{Text: why.Error()}
	if refusal, ok := errors.AsType[*ocf.Error](why); ok {
		failure.Reason, failure.ToDo = refusal.Name, ocf.Fill(refusal.Help, t.Req.Instance, t.Req.Node())
	}
	if unusable, ok := errors.AsType[*volumes.TablespaceError](why); ok {
		failure.Tablespace = unusable.Dir
	}
	found, _ := t.run(ctx, nil) // the server is probably down
	t.publishUntilMonitor(ctx, nodereport.SelfTest{SelfTest: found, Failure: failure})
}

// walEndTimeout bounds the search for the end of the WAL. A delayed standby may have too much to read, and then
// publishes none.
const walEndTimeout = 2 * time.Second

// AfterStop publishes where the WAL ends if Pacemaker stops all instances, as when the resource is disabled. pgsqlms
// adopt can then tell which nodes hold commits that it gives up. No other stop pays for this, because a failover may
// wait for it.
func (t *SelfTester) AfterStop(ctx context.Context) {
	if n := t.Req.Notify; len(n.Stop) == 0 || len(n.Start) > 0 || len(action.Without(n.Active, n.Stop...)) > 0 {
		return
	}
	if published, at := t.Attributes.Last(attribute.SelfTest); published != "" && at.IsZero() {
		return // no monitor has replaced the report of AfterFailure, which says more
	}
	ctx, cancel := timing.Part(ctx, timing.AnswerShare)
	defer cancel()
	reading, cancel := context.WithTimeout(ctx, walEndTimeout)
	defer cancel()
	var report nodereport.SelfTest
	found, err := runner.Within(reading, 0, func() (datadir.WALPosition, error) {
		return t.DB.WALPositionOnDisk(reading)
	})
	if err == nil && found.Read {
		report.WALEnd = found.End.String()
	}
	t.publishUntilMonitor(ctx, report)
}

// publishUntilMonitor publishes a report that the next monitor is to replace, without waiting for selfTestInterval.
func (t *SelfTester) publishUntilMonitor(ctx context.Context, report nodereport.SelfTest) {
	if err := t.Attributes.Write(ctx, attribute.SelfTest, report.String()); err != nil {
		t.Log.Debugf("the result of the self-test is not published: %v", err)
	}
	t.Attributes.MakeDue(attribute.SelfTest)
}

func (t *SelfTester) run(ctx context.Context, nodes []string) (readiness.SelfTest, error) {
	ctx, cancel := context.WithTimeout(ctx, selfTestTimeout)
	defer cancel()
	found, err := t.DB.SelfTest(ctx, nodes)
	if err != nil {
		t.Log.Debugf("the self-test is incomplete: %v", err)
	}
	return found, err
}
