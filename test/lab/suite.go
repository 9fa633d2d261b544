package lab

import (
	"cmp"
	"os"
	"regexp"
)

// DefaultSuite is the Debian release of the nodes unless told: PGSQLMS_SUITE, or that of this machine, or Debian 12 on
// a machine that is no Debian.
func DefaultSuite() string { return cmp.Or(os.Getenv("PGSQLMS_SUITE"), hostSuite(), "bookworm") }

// hostSuite is empty unless this machine is a Debian.
func hostSuite() string {
	osRelease, _ := os.ReadFile("/etc/os-release") // without the file it is none
	return suiteIn(string(osRelease))
}

func suiteIn(osRelease string) string {
	name := regexp.MustCompile(`(?m)^VERSION_CODENAME="?(\w+)"?$`).FindStringSubmatch(osRelease)
	if name == nil || !regexp.MustCompile(`(?m)^ID="?debian"?$`).MatchString(osRelease) {
		return ""
	}
	return name[1]
}
