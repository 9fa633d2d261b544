package restart

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A request is valid for one run of the server, and for a few minutes.
func TestWhichRestartRequestsAreValid(t *testing.T) {
	started, now := time.UnixMicro(1795269808250001), time.Unix(1795270000, 0)
	for request, want := range map[string]bool{
		"1795269808250001@1795269990": true,
		"1795269808250001@1795270010": true,
		"1795269808250001@1795269600": false,
		"1795269808250002@1795269990": false,
		"1795269808250001":            false,
		"":                            false,
	} {
		require.Equal(t, want, isValidRequest(request, started, now), "%q", request)
	}
}
