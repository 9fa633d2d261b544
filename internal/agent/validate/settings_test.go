package validate

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/pg/required"
)

func TestEachRequiredSettingHasAReason(t *testing.T) {
	assert.ElementsMatch(t, required.Names(required.For(required.ForReplication)),
		slices.Collect(maps.Keys(wrongSetting)))
}
