package crm

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"
)

// SBD is the configuration of the daemon that feeds this node's watchdog.
type SBD struct {
	File     string
	Timeout  time.Duration // of the watchdog, unless HasDisk
	HasDisk  bool          // a shared disk, whose header has the timeout
	Devices  string        // SBD_DEVICE, with semicolons between them
	Watchdog string        // SBD_WATCHDOG_DEV
	Changed  bool          // the file was written after the daemon had started

	// SyncUnset means that SBD_SYNC_RESOURCE_STARTUP is left to the defaults of sbd and Pacemaker, which differ on Debian 12.
	SyncUnset bool
}

// ReadSBD reads sbd's file below root, where Debian or the other systems have it. The daemon does not tell its settings.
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
	value := cmp.Or(optionValue(options, "-1"), variables["SBD_WATCHDOG_TIMEOUT"], "5") // main in sbd-inquisitor.c
	timeout, ok := Duration(value)
	if !ok {
		return SBD{}, fmt.Errorf("%s: found the timeout %q, expected a number of seconds", path, value)
	}
	started, err := os.Stat(root + "/run/sbd.pid")
	return SBD{
		File: path, Timeout: timeout.Truncate(time.Second), HasDisk: variables["SBD_DEVICE"]+optionValue(options, "-d") != "",
		Devices: variables["SBD_DEVICE"], Watchdog: variables["SBD_WATCHDOG_DEV"],
		Changed: err == nil && written.ModTime().After(started.ModTime()), SyncUnset: variables["SBD_SYNC_RESOURCE_STARTUP"] == "",
	}, nil
}

// FeedingMargin covers the 4 s for which sbd goes on feeding the watchdog of a node that has lost quorum (timeout_io and
// timeout_loop in sbd-inquisitor.c).
const FeedingMargin = 5 * time.Second

// AdvisedWatchdogWait returns a safe value of stonith-watchdog-timeout for the files below root. It is zero if they do not tell: a
// shared disk has the timeout in its header, a qdevice adds its own, and sbd may run with an earlier one.
func AdvisedWatchdogWait(root string) time.Duration {
	sbd, err := ReadSBD(root)
	if qdevice, unread := HasQdevice(root + CorosyncFile); err != nil || unread != nil || qdevice || sbd.HasDisk || sbd.Changed {
		return 0
	}
	return max(2*sbd.Timeout, sbd.Timeout+FeedingMargin)
}

// optionValue returns the last value of a short option, or "".
func optionValue(options, name string) (value string) {
	words := strings.Fields(options)
	for n, next := range append(words, "")[1:] {
		if joined, found := strings.CutPrefix(words[n], name); found {
			value = cmp.Or(joined, next)
		}
	}
	return value
}
