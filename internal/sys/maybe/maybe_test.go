package maybe

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyAnAnswerComesWithoutAnError(t *testing.T) {
	for name, c := range map[string]struct {
		result       Result[int]
		value        int
		err, failure error
	}{
		"answered":           {Of(7, nil), 7, nil, nil},
		"answered with zero": {Answered(0), 0, nil, nil},
		"half an answer":     {Of(7, context.DeadlineExceeded), 0, context.DeadlineExceeded, context.DeadlineExceeded},
		"not asked":          {Result[int]{}, 0, ErrNotAsked, nil},
		"said to be so":      {Failed[int](ErrNotAsked), 0, ErrNotAsked, nil},
		"without a reason":   {Failed[int](nil), 0, ErrNotAsked, nil},
	} {
		value, err := c.result.Get()
		require.Equal(t, c.value, value, name)
		require.Equal(t, c.err, err, name)
		require.Equal(t, c.failure, c.result.Failure(), name)
	}
}
