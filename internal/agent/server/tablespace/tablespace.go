// Package tablespace creates the directories of new tablespaces on a standby.
package tablespace

import (
	"context"
	"errors"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/volumes"
)

// searchShare is the part of an action's remaining time that the search of the WAL may take.
const searchShare = 0.25

// Make creates the directories that the replay of a crashed standby needs, and reports whether any was
// missing. CREATE TABLESPACE ends each standby that lacks the directory, and does so again after each start. The only
// error is the refusal for a directory that a person has to provide.
func Make(ctx context.Context, env action.Env) (made bool, err error) {
	reading, cancel := timing.Part(ctx, searchShare)
	defer cancel()
	dirs, err := env.DB.TablespacesToReplay(reading)
	if err != nil {
		env.Log.Infof("it is not known whether the WAL creates further tablespaces: %v", err)
	}
	for _, dir := range dirs {
		created, err := env.DB.MakeTablespace(ctx, dir)
		if unusable, is := errors.AsType[*volumes.TablespaceError](err); is {
			return made, reason.TablespaceDirectory.Because(unusable)
		}
		if created {
			made = true
			env.Log.Warnf("created the directory %s, which the primary has for a new tablespace", dir)
		}
	}
	return made, nil
}
