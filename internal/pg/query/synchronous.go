package query

import "slices"

// Synchronous returns the names of the connected standbys that a commit may wait for.
func (s Status) Synchronous() (names []string) {
	for _, row := range s.Standbys {
		if row.SyncState != "async" && !slices.Contains(names, row.ApplicationName) {
			names = append(names, row.ApplicationName)
		}
	}
	return names
}
