package workload

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestBalances(t *testing.T) {
	assert.True(t, agree([]string{"-7", "-7", "-7", "-7"}))
	assert.False(t, agree([]string{"-7", "-7", "0", "-7"}))
	assert.False(t, agree([]string{"-7", "-7", "-7"}), "a table without rows has no sum")
}

func TestAnUnloggedTableMayOnlyBeEmptied(t *testing.T) {
	written := []int64{1, 3, 4}
	for _, found := range [][]string{{"1", "2", "3", "4"}, {"4"}, nil} {
		assert.True(t, onlyEmptied(written, missing(written, found)), "%v", found)
	}
	for _, found := range [][]string{{"1", "4"}, {"1", "3"}} {
		assert.False(t, onlyEmptied(written, missing(written, found)), "%v", found)
	}
}
