package follower_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg/follow"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/sys/runner"
)

// machine needs some time for its trials.
type machine struct {
	agenttest.FakeInstance
	needs time.Duration
}

func (*machine) AlteredAt(context.Context) time.Time { return time.Time{} }

func (m *machine) Follow(ctx context.Context, _ follow.Member) (follow.Result, error) {
	return follow.Result{}, runner.Pause(ctx, m.needs)
}

// launching is a host that notes which processes it is to start.
type launching struct {
	system.Host
	started []background.Name
}

func (l *launching) Start(_ context.Context, name background.Name, _ []string) error {
	l.started = append(l.started, name)
	return nil
}

func TestOnlyASlowMachineLeavesItsTrialsToAProcess(t *testing.T) {
	for needs, want := range map[time.Duration][]background.Name{
		time.Second: nil, time.Minute: {background.TryChanges},
	} {
		t.Run(needs.String(), agenttest.InBubble(func(t *testing.T) {
			a, _ := agenttest.New(nil)
			host := &launching{Host: a.Host}
			a.UseRunDir(t.TempDir())
			a.DB, a.Host = &machine{needs: needs}, host
			a.Assemble()
			a.Req.Deadline = time.Now().Add(10 * time.Second)
			a.Follower.Monitor(t.Context(), query.Status{InRecovery: true})
			assert.Equal(t, want, host.started)
		}))
	}
}
