//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestHosts is about the hosts that boot systemd: their isolation, power, BMCs and watchdogs. It needs no cluster.
func TestHosts(t *testing.T) {
	making, cancel := context.WithTimeout(context.Background(), time.Hour)
	defer cancel()
	_, err := HostTrees(making, DefaultSuite(), func(s string) { t.Log(s) })
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "put")
	require.NoError(t, os.WriteFile(file, []byte("text"), 0o644))
	l := upForTest(t, Config{
		Name: "thosts", Nodes: 1, Systemd: HostsBare, Files: []string{file}, FenceReboot: time.Second,
	})

	require.Equal(t, "text", onHost(t, l, Client, "ssh n1 cat put"))
	t.Run("the kernel is out of reach", func(t *testing.T) { testKernelOutOfReach(t, l) })
	t.Run("terminal", func(t *testing.T) { testTerminal(t, l) })
	t.Run("reboot", func(t *testing.T) { testHostReboots(t, l) })
	t.Run("BMC", func(t *testing.T) { testBMC(t, l) })
	t.Run("watchdog", func(t *testing.T) { testWatchdog(t, l) })

	require.NoError(t, cgroup(filepath.Join(l.plan.Cgroup, "powerd")).kill(testContext(t)))
	require.NoError(t, l.Down(testContext(t)))
	require.Empty(t, leftovers(t, "thosts"), "also without the power switch")
}

func onHost(t *testing.T, l *Lab, host, script string) string {
	t.Helper()
	out, err := l.Run(testContext(t), host, "sh", "-ec", script)
	require.NoError(t, err)
	return strings.TrimSpace(out)
}

// testKernelOutOfReach only looks: if a protection were missing, an attempt would reach this machine.
func testKernelOutOfReach(t *testing.T, l *Lab) {
	options := func(path string) []string {
		return strings.Split(onHost(t, l, "n1", "findmnt -n -o VFS-OPTIONS --target "+path+" | tail -n 1"), ",")
	}
	require.Contains(t, options("/sys/kernel"), "ro")
	require.Contains(t, options("/proc/sys/kernel"), "ro")
	require.Contains(t, options("/proc/sys/net/ipv4"), "rw")
	require.Contains(t, options(watchdogDevice), "nodev")
	if exists("/proc/sysrq-trigger") {
		require.Equal(t, "tmpfs", onHost(t, l, "n1", "findmnt -n -o FSTYPE --target /proc/sysrq-trigger"))
	}
	for _, how := range []string{"", "systemd-run --quiet --pipe "} {
		capabilities := onHost(t, l, "n1", how+"setpriv --dump | grep bounding")
		require.Contains(t, capabilities, "sys_boot")
		require.NotRegexp(t, "sys_module|sys_time|sys_rawio|mknod", capabilities)
	}
}

func testTerminal(t *testing.T, l *Lab) {
	answers := []Answer{{"New password:", "one two"}, {"Retype new password:", "one two"}}
	res, err := l.Converse(testContext(t), "n1", ExecOptions{}, answers, "passwd", "nobody")
	require.NoError(t, err)
	require.Zero(t, res.Code)
	require.Contains(t, res.Stdout, "updated successfully")
	require.NotContains(t, res.Stdout, "one two", "it was typed before the echo was off")
	_, err = l.Converse(testContext(t), "n1", ExecOptions{}, answers, "true")
	require.ErrorContains(t, err, `without the prompt "New password:"`)
}

// awaitReset does something that resets n1, and waits until it has booted again.
func awaitReset(t *testing.T, l *Lab, by string, do func()) {
	t.Helper()
	const bootID = "cat /proc/sys/kernel/random/boot_id"
	ctx, boot := testContext(t), onHost(t, l, "n1", bootID)
	before, err := l.Fencings()
	require.NoError(t, err)
	do()
	var now []Fencing
	require.NoError(t, Await(ctx, bound, 50*time.Millisecond, func(context.Context) error {
		if now, err = l.Fencings(); err == nil && len(now) == len(before) {
			return errors.New("n1 was not reset")
		}
		return err
	}))
	require.Equal(t, by, now[len(before)].By)
	require.NoError(t, l.AwaitBoot(ctx, "n1"))
	require.NotEqual(t, boot, onHost(t, l, "n1", bootID))
}

func testHostReboots(t *testing.T, l *Lab) {
	awaitReset(t, l, "n1", func() {
		// which may be killed by what it asks for
		_, err := l.Exec(testContext(t), "n1", ExecOptions{}, "systemctl", "reboot")
		require.NoError(t, err)
	})
	require.Equal(t, "text", onHost(t, l, "n1", "cat /root/put"))
}

func testBMC(t *testing.T, l *Lab) {
	ctx := testContext(t)
	power := fmt.Sprintf("ipmitool -I lanplus -C 3 -H 10.0.0.1 -U %s -P %s power ", BMCUser, BMCPassword)
	awaitReset(t, l, BMC("n1"), func() {
		onHost(t, l, Client, power+"off")
		require.Equal(t, "Chassis Power is off", onHost(t, l, Client, power+"status"))
		onHost(t, l, Client, power+"on")
		require.Equal(t, "Chassis Power is on", onHost(t, l, Client, power+"status"))
	})
	require.NoError(t, l.PullCord(ctx, "n1"))
	_, err := l.Run(ctx, Client, "sh", "-c", power+"status -N 1 -R 1")
	require.ErrorContains(t, err, "Unable to establish")
	_, err = l.Run(ctx, "n1", "true")
	require.ErrorContains(t, err, "no power")
	require.NoError(t, l.PlugCord(ctx, "n1"))
	require.NoError(t, errors.Join(l.AwaitBoot(ctx, "n1"), l.awaitBMC(ctx, l.Nodes()[0])))
}

func testWatchdog(t *testing.T, l *Lab) {
	// with opens the device, sets a timeout of 2 s (WDIOC_SETTIMEOUT), and goes on in Python.
	with := func(more string) string {
		return `python3 -c 'import fcntl, os, struct, time
fd = os.open("/dev/watchdog", os.O_WRONLY)
fcntl.ioctl(fd, 0xc0045706, struct.pack("i", 2))
` + more + `'`
	}
	before, err := l.Fencings()
	require.NoError(t, err)
	onHost(t, l, "n1", with(`for _ in range(30): os.write(fd, b"."); time.sleep(0.1)
os.write(fd, b"V")`))
	require.NoError(t, Pause(testContext(t), 3*time.Second))
	after, err := l.Fencings()
	require.NoError(t, err)
	require.Equal(t, before, after, "it was fed, and then closed with the magic character")

	awaitReset(t, l, ByWatchdog, func() { onHost(t, l, "n1", with("")) })
}
