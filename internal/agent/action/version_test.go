package action

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestVersionAtLeast(t *testing.T) {
	lowest := []int{3, 0, 10}
	for _, ok := range []string{"3.0.10", "3.0.14", "3.1.0", "3.16.1", "4.0.0"} {
		assert.True(t, VersionAtLeast(ok, lowest), ok)
	}
	for _, bad := range []string{"", "3", "3.0", "3.0.9", "2.9.99", "x.y.z", "3.0.", "-3.1.1"} {
		assert.False(t, VersionAtLeast(bad, lowest), bad)
	}
}
