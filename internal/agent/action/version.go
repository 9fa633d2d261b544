package action

import (
	"strconv"
	"strings"
)

// VersionAtLeast reports whether a dotted version is lowest or higher.
func VersionAtLeast(version string, lowest []int) bool {
	parts := strings.Split(version, ".")
	for i, want := range lowest {
		if i >= len(parts) {
			return false
		}
		got, err := strconv.Atoi(parts[i])
		if err != nil || got < want {
			return false
		}
		if got > want {
			return true
		}
	}
	return true
}
