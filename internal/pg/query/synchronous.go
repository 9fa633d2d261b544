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

const (
	// CommitSetting decides what a commit waits for.
	CommitSetting = "synchronous_commit"

	// CommitHidden stands for the server's value of it if the session's role or database has a default of its own.
	CommitHidden = "hidden"
)

const serverCommitSQL = `(SELECT CASE WHEN source IN ('database', 'user', 'database user') THEN '` + CommitHidden + `'
    ELSE setting END FROM pg_catalog.pg_show_all_settings() WHERE name = '` + CommitSetting + `')`
