package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// An hour is too late to find that there is nowhere to write to.
func TestFilesAreTriedFirst(t *testing.T) {
	dir := t.TempDir()
	var out, errs bytes.Buffer
	assert.Equal(t, 2, run(t.Context(), []string{"bench", "-agents", "paf", "-svg", dir}, &out, &errs))
	assert.Contains(t, errs.String(), "found a directory")
	assert.Empty(t, out.String())
}

func TestThisMachine(t *testing.T) {
	m := thisMachine()
	assert.Positive(t, m.CPUs)
	assert.Greater(t, m.MemoryMB, 100)
	assert.NotEmpty(t, m.Kernel)
}

func TestVersionsTellBuildsApart(t *testing.T) {
	this, err := os.Executable()
	require.NoError(t, err)
	assert.Regexp(t, `, sha256 [0-9a-f]{12}$`, versionOf(this))
	script := filepath.Join(t.TempDir(), "agent")
	require.NoError(t, os.WriteFile(script, []byte("#!/bin/sh\n"), 0o755))
	assert.Regexp(t, `^unknown, sha256 [0-9a-f]{12}$`, versionOf(script))
	assert.NotEqual(t, versionOf(this), versionOf(script))
	assert.Equal(t, "unknown", versionOf("/nonexistent"))
}

func TestEither(t *testing.T) {
	assert.Equal(t, "a", either("", "a"))
	assert.Equal(t, "a", either("a", ""))
	assert.Equal(t, "a or b", either("a or b", "b"))
	assert.Equal(t, "a or b or c", either("a or b", "c or a"))
}
