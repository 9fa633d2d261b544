package agent

import (
	"context"

	"pgsqlms/internal/agent/pacemaker"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// meantBy returns the commands that a person who has typed an action was probably looking for, the most harmless first.
func meantBy(ctx context.Context, client pacemaker.Client, action string) string {
	switch action {
	case metadata.Start:
		return "pgsqlms status says why PostgreSQL is stopped, and how to start it"
	case metadata.Stop:
		meant := "pgsqlms restart restarts PostgreSQL; pcs node standby stops it on this node"
		if cib, err := client.CIB(ctx); err == nil && len(cib.Resources) == 1 && cib.Resources[0].Clone != "" {
			meant += "; pcs resource disable " + shell.Word(cib.Resources[0].Clone) + " stops it on all nodes"
		}
		return meant
	case metadata.Reload:
		return "pgsqlms config set changes a setting, and reloads all nodes; after editing a file, run " +
			"select pg_reload_conf() on that node"
	case metadata.Promote, metadata.Demote:
		return "pgsqlms switchover makes a standby the primary; if there is no primary, pgsqlms explain says why"
	case metadata.Monitor:
		return "pgsqlms status"
	case metadata.ValidateAll:
		return "pgsqlms check"
	}
	return "pgsqlms --help"
}
