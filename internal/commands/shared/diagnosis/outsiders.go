package diagnosis

import (
	"cmp"
	"fmt"
	"time"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// This file covers what is not part of the cluster but can still delay a change of the primary: a WAL receiver that
// does not read, a slow restore_command, and queries on a standby.

var outsiderConditions = []Condition{
	{Code: "receiver-silent", Check: "receivers", Level: LevelWarning, Shown: InCheck, Blocks: WarnsSwitchover,
		OfNode: func(d *Diagnosis, v *Node) (found []Case) {
			waits, err := d.Waits[v.Name].Get()
			if err != nil || v.Name != d.Primary {
				return nil
			}
			for _, l := range waits.Silent {
				found = append(found,
					Report(fmt.Sprintf("%s (user %s, from %s) is connected to receive WAL, and does not read it",
						l.Name, l.User, cmp.Or(l.Address, v.Name)),
						"a client that reads: a shutdown waits for it for some seconds",
						"check that client; process "+fmt.Sprint(l.PID)+" on "+v.Name+" serves it")...)
			}
			return found
		}},
	{Code: "restore-slow", Check: "archiving", Level: LevelWarning, Shown: InCheck, Blocks: WarnsSwitchover,
		Find: func(d *Diagnosis) []Case { // the nodes share one archive, so this concerns any target
			waits, err := d.Waits[d.Node].Get()
			if err != nil {
				return nil
			}
			took, err := waits.RestoreTime.Get()
			limit := pg.RestoreTimeout
			todo := "check whether the archive can be reached: run restore_command by hand there, as PostgreSQL's user"
			if !survey.Parameters(d.Resource).PauseRestoreCommand {
				limit = time.Second // a promotion then waits for about ten calls, and not for one
				todo += "; if it is only slow: " + SetParameter(d.Resource, metadata.PauseRestoreCommand, "true") +
					", then pgsqlms restart"
			}
			return ReportIf(err == nil && took >= limit, "restore_command on "+d.Node+" has not answered within "+
				console.Duration(limit),
				"a quick answer: a promotion waits for it, and does without it after some seconds", todo)
		}},
	{Code: "query-holds-replay", Check: "queries", Level: LevelWarning, Shown: InCheck, Blocks: WarnsSwitchover,
		OfNode: func(d *Diagnosis, v *Node) []Case {
			waits, err := d.Waits[v.Name].Get()
			if err != nil || v.Name == d.Primary || len(waits.Queries) == 0 {
				return nil
			}
			q := waits.Queries[0]
			return Report(fmt.Sprintf(
				"a reader holds up replay; found %s, the oldest from %s (user %s, on %s), %s old",
				console.Plural(len(waits.Queries), "open transaction"), console.OrUnset(q.Name), q.User,
				cmp.Or(q.Address, v.Name), console.Duration(q.Since)),
				"none: as soon as clients wait for this replay, the agent ends all those sessions",
				"wait, or end the readers, the oldest first: "+
					Psql(d.Resource, v.Name, fmt.Sprintf("select pg_terminate_backend(%d)", q.PID)))
		}},
}
