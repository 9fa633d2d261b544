package lab

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAwait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		missing := errors.New("missing")
		n := 0
		require.NoError(t, Await(t.Context(), time.Minute, time.Millisecond, func(context.Context) error {
			if n++; n < 3 {
				return missing
			}
			return nil
		}))
		always := func(context.Context) error { return missing }
		err := Await(t.Context(), 5*time.Millisecond, time.Millisecond, always)
		require.ErrorIs(t, err, missing)
		require.ErrorContains(t, err, "not within 5ms")
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		err = Await(ended, time.Minute, time.Millisecond, always)
		require.ErrorIs(t, err, missing)
		require.ErrorIs(t, err, context.Canceled)
	})
}
