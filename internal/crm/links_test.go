package crm

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTheRunningCorosyncHasTheAddressesOfNames(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755))
	}
	write("corosync.conf", `
node {
  ring0_addr: 192.0.2.1
  name: n1
  nodeid: 1
}
node {
  ring0_addr: n2
  ring1_addr: n2-second
  name: n2
  nodeid: 2
}
node {
  ring0_addr: n3
  name: n3
  nodeid: 3
}`)
	write("corosync-cmapctl", `#!/bin/sh
echo 'runtime.members.2.config_version (u64) = 0'
echo 'runtime.members.2.ip (str) = r(0) ip(192.0.2.2) r(1) ip(2001:db8::2) '
`)
	c := New(dir, nil)
	c.corosyncFile = filepath.Join(dir, "corosync.conf")
	assert.Equal(t, "map[n1:[192.0.2.1] n2:[192.0.2.2 2001:db8::2] n3:[invalid IP]]",
		fmt.Sprint(c.nodeLinks(t.Context(), time.Minute)))
}
