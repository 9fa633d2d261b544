package hold_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/remote"
)

// lagsByAPromotion is a standby on timeline 1. Its primary_conninfo leads to n1 at first, and then to n2.
type lagsByAPromotion struct {
	system.Postgres
	movesAt time.Time
}

func (l lagsByAPromotion) AwaitPrimary(context.Context, string) (remote.Upstream, bool, error) {
	if time.Now().Before(l.movesAt) {
		return remote.Upstream{Address: "n1", Timeline: 2}, true, nil
	}
	return remote.Upstream{Address: "n2", Timeline: 3}, true, nil
}

// n1 has begun timeline 2, which n3 has not reached yet. n1 is wrongly reported as fenced, and n3 votes for n2. If n3
// resumed its WAL receiver for any later timeline, it would acknowledge commits to n1 that n2 lacks.
func TestALaggingVoterWaitsForTheSuccessorOfTheReplacedPrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _, _ := agenttest.MonitoredWith(t, "n3", "serial=5 timeline=2 node=n1 from=1@0/200 sync=n1:1:n2,n3", nil)
		voters := []string{"n2", "n3"}
		a.Req.Notify = ocf.Notification{Active: voters, Unpromoted: voters, Promote: []string{"n2"}}
		a.DB = lagsByAPromotion{a.DB, time.Now().Add(5 * time.Second)}
		a.Wire()
		assert.Equal(t, "n2", (<-a.Receiver.AwaitPrimary(t.Context())).Address)
	})
}
