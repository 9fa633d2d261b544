package crm

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/ocf"
)

// SBD is the configuration of the daemon that feeds this node's watchdog.
type SBD struct {
	File     string
	Timeout  time.Duration // of the watchdog, unless HasDisk
	Delay    time.Duration // of each start
	Devices  []string      // the shared disks
	Watchdog string        // SBD_WATCHDOG_DEV
	Changed  bool          // the file was written after the daemon had started

	// SyncUnset means that SBD_SYNC_RESOURCE_STARTUP is left to the defaults of sbd and Pacemaker, which differ on
	// Debian 12. Without SBD_PACEMAKER, sbd refuses that setting.
	SyncUnset bool
}

// SBDSync is the setting by which Pacemaker tells sbd of a clean stop.
const SBDSync = "SBD_SYNC_RESOURCE_STARTUP"

// RestartWithSBD restarts the cluster on a node. Unlike pcs, systemd stops sbd right after Pacemaker, so this is safe
// before SBDSync is in effect.
const RestartWithSBD = "systemctl stop corosync && pcs cluster start"

// ReadSBD reads sbd's file below root, where Debian or the other systems have it. The daemon does not tell its
// settings.
func ReadSBD(root string) (SBD, error) {
	path := root + "/etc/default/sbd"
	written, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		path = root + "/etc/sysconfig/sbd"
		written, err = os.Stat(path)
	}
	text, readErr := os.ReadFile(path)
	if err = cmp.Or(err, readErr); err != nil {
		return SBD{}, err
	}
	variables := map[string]string{}
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(line, "=")
		variables[strings.TrimSpace(name)] = strings.Trim(value, "\"' \t\r\n")
	}
	options := variables["SBD_OPTS"]
	value := cmp.Or(variables["SBD_WATCHDOG_TIMEOUT"], "5") // main in sbd-inquisitor.c
	if given := optionValues(options, "-1"); len(given) > 0 {
		value = cmp.Or(given[len(given)-1], value)
	}
	devices := strings.FieldsFunc(variables["SBD_DEVICE"], func(r rune) bool { return r == ';' || r == ' ' })
	timeout, ok := Duration(value)
	if !ok {
		return SBD{}, fmt.Errorf("%s: found the timeout %q, expected a number of seconds", path, value)
	}
	started, err := os.Stat(root + "/run/sbd.pid")
	return SBD{
		File: path, Timeout: timeout.Truncate(time.Second),
		Devices: slices.Concat(devices, optionValues(options, "-d")), Watchdog: variables["SBD_WATCHDOG_DEV"],
		Changed:   err == nil && written.ModTime().After(started.ModTime()),
		SyncUnset: variables[SBDSync] == "" && ocf.IsTrue(cmp.Or(variables["SBD_PACEMAKER"], "yes")),
		Delay:     startDelay(variables["SBD_DELAY_START"], timeout),
	}, nil
}

// startDelay reads SBD_DELAY_START, where 1 means yes (main in sbd-inquisitor.c). With a disk, yes means the msgwait in
// its header, which is usually twice the watchdog's timeout, too.
func startDelay(value string, watchdog time.Duration) time.Duration {
	if ocf.IsTrue(value) {
		return 2 * watchdog
	}
	delay, _ := Duration(value)
	return delay.Truncate(time.Second)
}

// HasDisk reports whether sbd uses a shared disk, whose header has the watchdog's timeout.
func (s SBD) HasDisk() bool { return len(s.Devices) > 0 }

// WatchdogWaits returns the lowest safe value of stonith-watchdog-timeout, and the advised one. With a qdevice, a node
// that is cut off may learn up to its sync_timeout later that it has no quorum.
func (s SBD) WatchdogWaits(qdeviceSync time.Duration) (least, advised time.Duration) {
	least = s.Timeout + FeedingMargin + qdeviceSync.Round(time.Second)
	return least, max(least, 2*s.Timeout)
}

// FeedingMargin covers the 4 s for which sbd goes on feeding the watchdog of a node that has lost quorum (timeout_io
// and timeout_loop in sbd-inquisitor.c).
const FeedingMargin = 5 * time.Second

// AdvisedWatchdogWait returns a safe value of stonith-watchdog-timeout for the files below root. It is zero if they do
// not tell: a shared disk has the timeout in its header, a qdevice adds its own, and sbd may run with an earlier one.
func AdvisedWatchdogWait(root string) time.Duration {
	sbd, err := ReadSBD(root)
	if qdevice, unread := HasQdevice(root + CorosyncFile); err != nil || unread != nil || qdevice || sbd.HasDisk() ||
		sbd.Changed {
		return 0
	}
	_, advised := sbd.WatchdogWaits(0)
	return advised
}

// optionValues returns the values of a short option, in their order.
func optionValues(options, name string) (values []string) {
	words := strings.Fields(options)
	for n, next := range append(words, "")[1:] {
		if joined, found := strings.CutPrefix(words[n], name); found {
			values = append(values, cmp.Or(joined, next))
		}
	}
	return values
}
