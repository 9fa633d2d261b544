package systemd

import (
	"strconv"

	"pgsqlms/internal/text/pattern"
)

// DebianConfigs is where Debian's packages keep the configuration of their instances, in MAJOR/NAME.
const DebianConfigs = "/etc/postgresql"

// debianName matches an instance's name in the two paths where Debian's packages have it: /etc/postgresql/MAJOR/NAME
// and /var/lib/postgresql/MAJOR/NAME.
var debianName = pattern.New(`/postgresql/(\d+)/([\w.-]+)(?:/|$)`)

// DebianInstance returns the NAME of an instance's unit postgresql@MAJOR-NAME.service. It comes from the first of
// places that contains the path of the configuration or the data, and defaults to main.
func DebianInstance(major int, places ...string) string {
	for _, place := range places {
		if m := debianName.FindStringSubmatch(place); m != nil && m[1] == strconv.Itoa(major) {
			return m[2]
		}
	}
	return "main"
}
