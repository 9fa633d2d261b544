package systemd

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// Mount is a file system that systemd mounts, by a line of fstab or by a mount unit.
type Mount struct {
	Point   string
	Mounted bool
	Awaited bool // Pacemaker starts only after it is mounted
}

// beforePacemaker are Pacemaker's service and the targets that it waits for. A local file system in fstab belongs to
// the first target unless it has the option nofail or noauto; the second is the resource agents' place for such
// dependencies.
var beforePacemaker = []string{Pacemaker, "local-fs.target", "resource-agents-deps.target"}

// MountsOf returns the mounts at or above the given absolute paths, without the root. It leaves out what systemd has no
// configuration for, such as a mount by hand or by a Filesystem resource, since no dependency makes systemd mount that.
func (s Systemctl) MountsOf(ctx context.Context, paths []string) (found []Mount, err error) {
	points := withParents(paths)
	units := slices.Clone(beforePacemaker)
	for _, point := range points {
		units = append(units, escapePath(point)+".mount")
	}
	all, err := s.Show(ctx, units, "FragmentPath", "ActiveState", "After", "Requires", "Wants")
	if err != nil {
		return nil, err
	}
	waiters, mounts := all[:len(beforePacemaker)], all[len(beforePacemaker):]
	for n, point := range points {
		if mounts[n]["FragmentPath"] == "" {
			continue
		}
		awaited := slices.ContainsFunc(waiters, func(p Properties) bool {
			// the first access waits
			return p.waitsFor(escapePath(point)+".mount") || p.waitsFor(escapePath(point)+".automount")
		})
		found = append(found, Mount{Point: point, Mounted: mounts[n]["ActiveState"] == "active", Awaited: awaited})
	}
	return found, nil
}

// waitsFor reports whether the unit has another one started, and is itself started after it. After= alone does not
// start it.
func (p Properties) waitsFor(unit string) bool {
	return slices.Contains(p.List("After"), unit) &&
		slices.Contains(append(p.List("Requires"), p.List("Wants")...), unit)
}

// withParents returns the paths and all directories above them, sorted, and without the root.
func withParents(paths []string) (all []string) {
	for _, path := range paths {
		for path = filepath.Clean(path); filepath.Dir(path) != path; path = filepath.Dir(path) {
			all = append(all, path)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// escapePath returns the name of a path's units without their suffix, as systemd-escape --path does; see
// systemd.unit(5).
func escapePath(path string) string {
	var name strings.Builder
	for n, c := range []byte(strings.Trim(path, "/")) {
		switch {
		case c == '/':
			name.WriteByte('-')
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == ':', c == '_', c == '.' && n > 0:
			name.WriteByte(c)
		default:
			fmt.Fprintf(&name, `\x%02x`, c)
		}
	}
	return name.String()
}
