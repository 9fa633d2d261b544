package query

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// SizesMajor is the first version in which a standby pauses replay when one of its Sizes is lower than the primary's.
// Resuming shuts the standby down; before 14 it shut down at once (RecoveryRequiresIntParameter in xlogrecovery.c).
const SizesMajor = 14

// SizeNames is the SQL list of the settings that must be at least as high on a standby as on its primary.
const SizeNames = `'max_connections', 'max_worker_processes', 'max_wal_senders', 'max_prepared_transactions', ` +
	`'max_locks_per_transaction'`

// SmallerSettings returns the sorted names of the Sizes that are lower on the standby than on the primary.
func SmallerSettings(standby, primary map[string]int) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(primary)) {
		if size, known := standby[name]; known && size < primary[name] {
			names = append(names, name)
		}
	}
	return names
}

// ParseSizes reads "name=1,name=2".
func ParseSizes(text string) map[string]int {
	if text == "" {
		return nil
	}
	found := map[string]int{}
	for _, one := range SplitList(text) {
		name, value, _ := strings.Cut(one, "=")
		if n, err := strconv.Atoi(value); err == nil {
			found[name] = n
		}
	}
	return found
}
