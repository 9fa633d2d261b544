package operator

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// fakeTools is a directory of scripts that stand in for Pacemaker's and PostgreSQL's programs, and of the files that they
// print. The scripts have it in $d, and log their calls.
type fakeTools struct {
	t   *testing.T
	dir string
}

func (w fakeTools) write(name, text string) {
	require.NoError(w.t, os.WriteFile(filepath.Join(w.dir, name), []byte(text), 0o600))
}

func (w fakeTools) tool(name, script string) {
	text := fmt.Sprintf("#!/bin/sh\nd='%s'\necho %s \"$@\" >> \"$d/calls\"\n%s\n", w.dir, name, script)
	require.NoError(w.t, writeProgram(filepath.Join(w.dir, name), []byte(text), 0o700))
}

// writeProgram is os.WriteFile for a file that is executed later. A process that a parallel test forks meanwhile would
// inherit the open file for a moment, and executing it would fail with ETXTBSY.
func writeProgram(path string, text []byte, mode os.FileMode) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	return os.WriteFile(path, text, mode)
}

func (w fakeTools) calls() string {
	text, err := os.ReadFile(filepath.Join(w.dir, "calls"))
	require.NoError(w.t, err)
	return string(text)
}
