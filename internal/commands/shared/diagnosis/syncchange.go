package diagnosis

import (
	"fmt"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/resource/topology"
	"pgsqlms/metadata"
)

// SyncChange says how sync=auto changes when the number of database nodes does. It is empty if nothing changes.
func SyncChange(r crm.Resource, before, after int) string {
	mode := topology.AutoSyncWith(after)
	if survey.Parameters(r).Sync != metadata.SyncAuto || mode == topology.AutoSyncWith(before) {
		return ""
	}
	if mode == metadata.SyncStrict {
		return fmt.Sprintf("with %d database nodes, commits wait for a standby even if none is left; to let the "+
			"primary go on alone as before: %s", after, SetParameter(r, metadata.Sync, metadata.SyncPrefer))
	}
	return fmt.Sprintf("with %d database nodes, the primary goes on alone when its standby is lost; to let commits "+
		"wait as before: %s", after, SetParameter(r, metadata.Sync, metadata.SyncStrict))
}
