package operator

import (
	"bytes"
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

// fakeCluster is a healthy cluster of fake tools, and a command's call on its node n1. The tools print now.mon and now.cib.
type fakeCluster struct {
	fakeTools
	out  bytes.Buffer
	call *call
}

func newFakeCluster(t *testing.T) *fakeCluster {
	t.Helper()
	w := &fakeCluster{fakeTools: fakeTools{t: t, dir: t.TempDir()}}
	w.write("now.mon", capture(t, "healthy.mon.xml"))
	w.write("now.cib", capture(t, "healthy.cib.xml"))
	w.tool("attrd_updater", "")
	w.tool("crm_mon", `cat "$d/now.mon"`)
	w.tool("crm_node", "echo n1")
	w.tool("cibadmin", `cat "$d/now.cib"`)
	w.call = newCall(Process{Environ: []string{"HA_SBIN_DIR=" + w.dir}, Stdout: &w.out, Stderr: &w.out})
	return w
}

// capture returns one of the outputs of Pacemaker that were captured in the lab.
func capture(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(capturePath(name))
	require.NoError(t, err)
	return string(text)
}

// capturePath returns where that file is.
func capturePath(name string) string { return fromOperator("../crm/testdata/" + name) }

// fromOperator resolves a path that is relative to package operator, for a test there or in a command's package.
func fromOperator(path string) string {
	if fileExists("operator.go") {
		return path
	}
	return "../" + path
}
