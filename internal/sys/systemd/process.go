package systemd

import (
	"fmt"
	"os"
	"strings"
)

// UnitOf returns the service or scope in which a process runs.
func UnitOf(pid int) (string, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	if err != nil {
		return "", err
	}
	return unitInCgroups(string(text))
}

// unitInCgroups finds the unit in the text of /proc/PID/cgroup, see cgroups(7). It is the first name below the slices,
// in the unified hierarchy or in systemd's own.
func unitInCgroups(text string) (string, error) {
	for line := range strings.Lines(text) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) < 3 || fields[1] != "" && fields[1] != "name=systemd" {
			continue
		}
		for name := range strings.SplitSeq(fields[2], "/") {
			if strings.HasSuffix(name, ".service") || strings.HasSuffix(name, ".scope") {
				return name, nil
			}
		}
	}
	return "", fmt.Errorf("found the control groups %q, expected one of a service or a scope", strings.TrimSpace(text))
}
