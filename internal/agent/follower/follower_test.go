package follower_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/pg/follow"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
)

// slowMachine needs two fifths of a monitor's time for its trials.
type slowMachine struct {
	agenttest.FakeInstance
	followed bool
}

const monitorTime = 10 * time.Second

func (*slowMachine) AlteredAt(context.Context) time.Time { return time.Time{} }

func (m *slowMachine) Follow(ctx context.Context, _ follow.Member) (follow.Result, error) {
	err := runner.Pause(ctx, monitorTime*2/5)
	m.followed = err == nil
	return follow.Result{}, err
}

func TestASlowStandbyFollowsInItsSecondMonitor(t *testing.T) {
	for name, receiver := range map[string]*query.Receiver{"it streams": {Status: "streaming"}, "it does not": nil} {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			a, _ := agenttest.New(nil)
			db := &slowMachine{}
			a.DB = db
			a.Wire()
			for _, want := range []bool{false, receiver != nil} {
				a.Req.Deadline = time.Now().Add(monitorTime)
				ctx, cancel := context.WithDeadline(t.Context(), a.Req.Deadline)
				a.Follower.Monitor(ctx, query.Status{InRecovery: true, Receiver: receiver})
				cancel()
				assert.Equal(t, want, db.followed)
			}
		}))
	}
}
