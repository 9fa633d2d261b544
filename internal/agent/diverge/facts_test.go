package diverge

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/remote"
)

func TestTheSecondQuestionGivesALostServerNoMoreTime(t *testing.T) {
	var dialTimeouts []time.Duration
	AskPatiently(t.Context(), time.Second, func(ctx context.Context) (remote.Upstream, error) {
		timeout, _ := remote.DialTimeout(ctx)
		dialTimeouts = append(dialTimeouts, timeout)
		return remote.Upstream{}, context.DeadlineExceeded
	})
	require.Equal(t, []time.Duration{0, time.Second}, dialTimeouts)
}
