package check

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"
)

const (
	needrestartProgram = "usr/sbin/needrestart"
	needrestartConfig  = "etc/needrestart/needrestart.conf"
	needrestartDropIns = "etc/needrestart/conf.d"

	// The package has this file with this line.
	needrestartFile = "/" + needrestartDropIns + "/10-pgsqlms.conf"
	needrestartLine = "$nrconf{override_rc}{qr(^(corosync|pacemaker|sbd))} = 0;"
)

// restartedServices returns the cluster's services that needrestart may restart; none if it is not installed. Its files
// are Perl, and are not run: a service that one of them names outside a comment counts as left alone. sbd's unit
// refuses a restart by itself.
func restartedServices(root fs.FS) ([]string, error) {
	if _, err := fs.Stat(root, needrestartProgram); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	services := []string{"corosync", "pacemaker"}
	files, err := fs.Glob(root, path.Join(needrestartDropIns, "*.conf"))
	if err != nil {
		return nil, err
	}
	for _, file := range append(files, needrestartConfig) {
		text, err := fs.ReadFile(root, file)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for line := range strings.Lines(string(text)) {
			code, _, _ := strings.Cut(line, "#")
			services = slices.DeleteFunc(services, func(name string) bool { return strings.Contains(code, name) })
		}
	}
	return services, nil
}
