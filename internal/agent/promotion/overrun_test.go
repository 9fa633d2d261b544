package promotion_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/promotion"
	"pgsqlms/internal/ocf"
)

// An action that times out before PostgreSQL was told to promote has failed.
func TestAPromotionWithoutAnOrderDoesNotGoOn(t *testing.T) {
	a, _ := agenttest.New(nil)
	a.Req.Request = ocf.ParseRequest([]string{"promote"},
		[]string{"OCF_RESKEY_CRM_meta_notify_promote_uname=b"}, time.Now())
	require.True(t, a.Req.Notify.Present())
	_, goesOn := a.Promoter.GoesOn(&promotion.Attempt{}, context.DeadlineExceeded)
	require.False(t, goesOn)
}
