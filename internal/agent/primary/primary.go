package primary

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/syncrep"
	"pgsqlms/internal/agent/vote/ballot"
)

// Monitor keeps the scores and the record up to date, and shuts down a primary that has been replaced.
type Monitor struct {
	action.Env
	Server  *server.View
	Scores  *score.Scorer
	Records *record.Recorder
	List    *syncrep.Changer
	Ballots *ballot.Box
}
