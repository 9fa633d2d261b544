package wal

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestPlaceholdersOfAllReleasesAreRecognized(t *testing.T) {
	for text, want := range map[string]bool{
		Placeholder: true, "# a comment\n": true, "": true, "1\t0/3000000\tx\n": false,
	} {
		h, err := ParseHistory(3, text)
		require.NoError(t, err)
		assert.Equal(t, want, h.IsPlaceholder(), "%q", text)
	}
	assert.False(t, History{Timeline: 1}.IsPlaceholder())
}

func TestSkippedNumbers(t *testing.T) {
	assert.Equal(t, []Timeline{8, 7, 3, 2},
		History{Timeline: 9, Ancestors: []Ancestor{{1, 100}, {4, 200}, {5, 300}, {6, 400}}}.Skipped())
	assert.Empty(t, History{Timeline: 2, Ancestors: []Ancestor{{1, 100}}}.Skipped())
	assert.Empty(t, History{Timeline: 9}.Skipped(), "without its file, nothing is known of a history")
}
