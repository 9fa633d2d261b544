package writer

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestACrowdWaitsForAnAnswerWithoutATimeout(t *testing.T) {
	f := startFake(t)
	crowd, err := StartCrowd(f.config(), 3)
	require.NoError(t, err)
	require.NoError(t, crowd.AwaitAcks(soon(t), time.Now()))

	answers := make(chan struct{})
	f.answer(func(int64) []pgproto3.BackendMessage { <-answers; return success() })
	fault := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
	defer cancel()
	require.ErrorContains(t, crowd.AwaitAcks(ctx, fault), "3 of 3 connections")

	close(answers)
	require.NoError(t, crowd.AwaitAcks(soon(t), time.Now()))
	histories := crowd.Stop()
	assert.GreaterOrEqual(t, LongestGap(histories, fault).Length(), 500*time.Millisecond)
	for _, h := range histories {
		for _, a := range h.Attempts[:len(h.Attempts)-1] { // the last one may have been cut short
			assert.Equal(t, Acknowledged, a.Kind)
		}
	}
}
