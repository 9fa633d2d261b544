package check

import (
	"errors"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// outsidersWAL checks the declaration on this node: restore_command must deliver what an outsider had confirmed a
// moment before.
func (j *checker) outsidersWAL() {
	const expected = "all WAL that it has flushed, including the partial segment: otherwise a failover waits, or " +
		"loses commits"
	const todo = "run restore_command by hand as PostgreSQL's user, for that segment, and with .partial after its name"
	for _, name := range j.Outsiders() {
		tried, asked := j.OutsiderWAL[name]
		if !asked { // other conditions say why
			continue
		}
		row, _, _ := j.OutsiderRow(name)
		what := "the WAL of " + name + " up to " + row.Flush.String()
		switch segment, err := tried.Get(); {
		case query.IsTimeout(err), errors.Is(err, survey.ErrNotAsked):
			j.unanswered("outsider-wal-unasked", diagnosis.OutsiderCheck,
				"whether restore_command reaches "+what, err, todo)
		case err != nil:
			j.Fail("outsider-wal-unreached", diagnosis.OutsiderCheck, j.Node, what+": "+console.FirstLine(err),
				expected, todo)
		case !segment.Reaches(*row.Flush):
			j.Fail("outsider-wal-unreached", diagnosis.OutsiderCheck, j.Node,
				what+": "+segment.Name+" from restore_command ends at "+segment.End.String(), expected, todo)
		default:
			j.Pass(diagnosis.OutsiderCheck, j.Node, "restore_command reaches "+what)
			j.filtersPartial(segment)
		}
	}
}

// filtersPartial checks that no server would take a partial segment for a complete one.
func (j *checker) filtersPartial(segment restored.Segment) {
	for _, node := range j.DatabaseNodes() {
		if c, answered := j.checkup(node); answered && segment.PassesForComplete() &&
			!restored.WithholdsPartial(c.Settings[restored.Setting]) && c.Settings[restored.Setting] != "" {
			j.Fail("partial-unfiltered", diagnosis.OutsiderCheck, node,
				"restore_command delivers partial segments, and PostgreSQL was not started with the agent's filter",
				"a start after "+metadata.SyncOutsiders+
					" was set: otherwise such a file may replace WAL that the node has acknowledged",
				diagnosis.RestartOn(node))
		}
	}
}

// restoreFilter checks that this node's server can run restore_command through the agent.
func (j *checker) restoreFilter() {
	const check = "restore_command"
	const todo = `read the last lines of PostgreSQL's log; with SELinux, also "ausearch -m avc -ts recent"`
	switch filtered, err := j.Filter.Get(); {
	case !j.Local.OK(): // other conditions say why
	case errors.Is(err, restored.ErrFilterFails):
		j.Fail("restore-filter-fails", check, j.Node, err.Error(),
			"a command that PostgreSQL can start: otherwise this node gets no WAL from the archive", todo)
	case err != nil:
		j.unanswered("restore-filter-unasked", check, "whether PostgreSQL can run restore_command", err, todo)
	case filtered:
		j.Pass(check, j.Node, "the agent can run restore_command on PostgreSQL's behalf")
	}
}

// permanentSlots checks that each node has the permanent slots.
func (j *checker) permanentSlots() {
	const check = "kept WAL"
	if survey.Parameters(j.Resource).RemotePrimary != "" { // a standby site has none
		return
	}
	for _, node := range j.DatabaseNodes() {
		c, answered := j.checkup(node)
		for _, name := range survey.Parameters(j.Resource).PermanentSlots {
			if answered && !hasSlot(c, name) {
				j.Warn("permanent-slot-missing", check, node, "no physical slot "+name,
					"each slot of "+metadata.PermanentSlots+": otherwise its consumer may miss WAL after a failover",
					"wait a minute after this node streams; otherwise the agent's log there says why")
			}
		}
	}
}
