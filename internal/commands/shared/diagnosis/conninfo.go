package diagnosis

import (
	"maps"
	"slices"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/text/console"
)

// conninfoConditions check primary_conninfo. A primary does not use it, so a mistake would otherwise show only after a
// switchover.
var conninfoConditions = []Condition{
	{Code: "conninfo-refused", Check: "primary_conninfo", Level: LevelError, Shown: InStatus | InCheck,
		Blocks:  BlocksMoveFrom,
		Meaning: "libpq would refuse `primary_conninfo`, so the node cannot stream",
		Remedy:  "Correct the setting, or the file that the setting names, and reload",
		Find: func(d *Diagnosis) []Case {
			err := refusedConninfo(d)
			if err == nil {
				return nil
			}
			found := ReportOn(d.Node, Report(console.FirstLine(err),
				"settings that libpq accepts: otherwise this node cannot stream as a standby",
				"correct primary_conninfo, or the file that it leads to; then "+
					Psql(d.Resource, d.Node, "select pg_reload_conf()")))
			found[0].cuts = []stream{{standby: d.Node}}
			return found
		}},
}

// refusedConninfo returns why libpq rejects this node's primary_conninfo, or nil if it is not known to. The queries of
// the other nodes use it, so their errors count too.
func refusedConninfo(d *Diagnosis) error {
	errs := []error{d.Details.ConninfoErr, d.ByAddress.Err}
	for _, node := range slices.Sorted(maps.Keys(d.Others)) {
		errs = append(errs, d.Others[node].Err)
	}
	if n := slices.IndexFunc(errs, pg.IsConninfoRefused); n >= 0 {
		return errs[n]
	}
	return nil
}
