package diagnosis_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/metadata"
)

// An object store takes about a second, and the daily check must not alert on what costs a failover one call.
func TestAnArchiveOfASecondIsSlowOnlyWithoutThePause(t *testing.T) {
	for pause, slow := range map[string]bool{"false": true, "true": false} {
		f := healthy(t)
		f.Resource.Params[metadata.PauseRestoreCommand] = pause
		f.waits(f.Node, query.Waits{RestoreTime: maybe.Answered(1200 * time.Millisecond)})
		found := diagnosis.Of(f.Survey).Select(func(c diagnosis.Case) bool { return c.Code == "restore-slow" })
		assert.Equal(t, slow, len(found) > 0, pause)
	}
}
