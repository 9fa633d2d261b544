package vote_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
)

// decide decides without a record, as before the first promotion by this agent.
func decide(a *agenttest.Agent, t election.Transition) error {
	_, err := a.Voter.Decide(context.Background(), candidate, nil, t, a.Voter.Gather(context.Background(), "b", t))
	return err
}

var (
	candidate  = election.Vote{Node: "b", Position: wal.Position{Timeline: 2, LSN: 500}}
	failover   = election.Transition{Kind: election.Failover, Candidate: "b", Voters: []string{"b", "c"}}
	switchover = election.Transition{
		Kind: election.Switchover, Candidate: "b", OldPrimary: "a", Voters: []string{"b", "a", "c"},
	}
	handover = election.Transition{
		Kind: election.Handover, Candidate: "b", OldPrimary: "a", Voters: []string{"b", "c"},
	}
)

func TestAttrdDownRefusesAPromotion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, transition := range []election.Transition{switchover, failover} {
			a, cluster := agenttest.New(nil)
			cluster.Failing = errors.New("could not connect to attrd")
			assert.ErrorContains(t, decide(a, transition), "could not connect to attrd", transition.Kind)
		}
	})
}

func TestAttrdHangingRefusesAPromotion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, transition := range []election.Transition{switchover, failover} {
			a, cluster := agenttest.New(nil)
			cluster.Hanging = true
			assert.Error(t, decide(a, transition), transition.Kind)
		}
	})
}
