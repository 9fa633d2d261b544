package settings

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestTheDefaultLimitOfTheSlots(t *testing.T) {
	assert.Equal(t, "1GB", slotLimit(0, 0))
	assert.Equal(t, "25GB", slotLimit(100<<30, 16<<20))
	assert.Equal(t, "64GB", slotLimit(1<<50, 0))
	assert.Equal(t, "101GB", slotLimit(0, 100<<30), "a consumer that lags keeps its slot")
}
