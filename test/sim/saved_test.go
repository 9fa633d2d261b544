package sim

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestSavedPlans plays the plans in testdata, each of which once ended with a violation.
func TestSavedPlans(t *testing.T) {
	files, err := filepath.Glob("testdata/*.json")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".json"), func(t *testing.T) {
			plan, err := ReadPlan(file)
			require.NoError(t, err)
			r := Play(t, plan, Brief)
			require.Nil(t, r.Violation, r.Report(reportLines))
			assert.Equal(t, len(plan.Faults), r.Injected)
		})
	}
}
