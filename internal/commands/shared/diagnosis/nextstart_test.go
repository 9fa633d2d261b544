package diagnosis_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/sys/maybe"
)

func TestAnInstanceThatCouldNotStartAgainIsNotRestarted(t *testing.T) {
	for says, trial := range map[string]pg.StartTrial{
		"shared_bufers":          {Settings: `unrecognized configuration parameter "shared_bufers"`},
		"application_name=node2": {Named: true, ApplicationName: "node2"},
	} {
		f := healthy(t)
		f.Start = maybe.Answered(trial)
		found := refusals(f)
		require.Len(t, found, 1, says)
		assert.Contains(t, found[0].Found, says)
	}
	f := healthy(t)
	f.Start = maybe.Answered(pg.StartTrial{Named: true, ApplicationName: "n2"})
	assert.Empty(t, refusals(f))
}
