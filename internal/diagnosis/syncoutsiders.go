package diagnosis

import (
	"errors"
	"slices"
	"strings"

	"pgsqlms/internal/console"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/survey"
	"pgsqlms/metadata"
)

// This file covers the parameters sync_outsiders and permanent_slots.

const outsiderCheck = "outsiders"

var syncOutsiderConditions = []Condition{
	{Code: "outsider-is-node", Check: outsiderCheck, Level: LevelWarning, Shown: InStatus | InCheck,
		Find: func(d *Diagnosis) []Case {
			nodes := slices.DeleteFunc(survey.Parameters(d.Resource).SyncOutsiders, func(name string) bool { return slices.Contains(d.Outsiders(), name) })
			return reportIf(len(nodes) > 0, metadata.SyncOutsiders+" names "+strings.Join(nodes, ", ")+", which has no effect for a node",
				"only standbys outside the cluster", SetParameter(d.Resource, metadata.SyncOutsiders, strings.Join(d.Outsiders(), ",")))
		}},
	{Code: "outsider-unready", Check: outsiderCheck, Level: LevelWarning, Shown: InStatus | InCheck, Find: (*Diagnosis).unreadyOutsiders},
}

// unreadyOutsiders reports the outsiders that could not confirm commits in place of a standby.
func (d *Diagnosis) unreadyOutsiders() (found []Case) {
	if primary := d.ReportOf(d.PromotedNode()); primary == nil || primary.UnprivilegedRole != "" {
		return nil
	}
	for _, name := range d.Outsiders() {
		switch row, _, streams := d.OutsiderRow(name); {
		case !streams:
			found = append(found, report(name+" does not stream from the primary", "a receiver that acknowledges commits while a standby is away",
				"start it; Barman does that within a minute, or says why not: barman check SERVER")...)
		case row.LeavesUnflushed():
			found = append(found, report(name+" does not flush each commit", "pg_receivewal --synchronous: otherwise commits hang while they wait for it",
				"restart it while synchronous_standby_names names it; for Barman: barman receive-wal --stop SERVER; barman cron")...)
		}
	}
	return found
}

// declareOutsiders returns the remedy for names in a list of synchronous standbys that are neither nodes nor declared.
func (d *Diagnosis) declareOutsiders(names []string) string {
	return "if restore_command reaches all WAL of " + strings.Join(names, ", ") + ", as with Barman: " +
		SetParameter(d.Resource, metadata.SyncOutsiders, strings.Join(append(d.Outsiders(), names...), ","))
}

// outsidersWAL checks the declaration on this node: restore_command must deliver what an outsider had confirmed a moment before.
func (j *checker) outsidersWAL() {
	const expected = "all WAL that it has flushed, including the partial segment: otherwise a failover waits, or loses commits"
	const todo = "run restore_command by hand as PostgreSQL's user, for that segment, and with .partial after its name"
	for _, name := range j.Outsiders() {
		tried, asked := j.OutsiderWAL[name]
		if !asked { // other conditions say why
			continue
		}
		row, _, _ := j.OutsiderRow(name)
		what := "the WAL of " + name + " up to " + row.Flush.String()
		switch segment, err := tried.Get(); {
		case pg.IsTimeout(err), errors.Is(err, survey.ErrNotAsked):
			j.unanswered("outsider-wal-unasked", outsiderCheck, "whether restore_command reaches "+what, err, todo)
		case err != nil:
			j.fail("outsider-wal-unreached", outsiderCheck, j.Node, what+": "+console.FirstLine(err), expected, todo)
		case !segment.Reaches(*row.Flush):
			j.fail("outsider-wal-unreached", outsiderCheck, j.Node, what+": "+segment.Name+" from restore_command ends at "+segment.End.String(), expected, todo)
		default:
			j.pass(outsiderCheck, j.Node, "restore_command reaches "+what)
			j.filtersPartial(segment)
		}
	}
}

// filtersPartial checks that no server would take a partial segment for a complete one.
func (j *checker) filtersPartial(segment restored.Segment) {
	for _, node := range j.nodes() {
		if c, answered := j.checkup(node); answered && segment.PassesForComplete() && !restored.IsFilter(c.Settings["restore_command"]) && c.Settings["restore_command"] != "" {
			j.fail("partial-unfiltered", outsiderCheck, node, "restore_command delivers partial segments, and PostgreSQL was not started with the agent's filter",
				"a start after "+metadata.SyncOutsiders+" was set: otherwise such a file may replace WAL that the node has acknowledged", restartOn(node))
		}
	}
}

// isPermanentSlot reports whether the parameter permanent_slots names the slot.
func (d *Diagnosis) isPermanentSlot(slot string) bool {
	return slices.Contains(survey.Parameters(d.Resource).PermanentSlots, slot)
}

// permanentSlots checks that each node has the permanent slots.
func (j *checker) permanentSlots() {
	const check = "kept WAL"
	if survey.Parameters(j.Resource).RemotePrimary != "" { // a standby site has none
		return
	}
	for _, node := range j.nodes() {
		c, answered := j.checkup(node)
		for _, name := range survey.Parameters(j.Resource).PermanentSlots {
			if answered && !hasSlot(c, name) {
				j.warn("permanent-slot-missing", check, node, "no physical slot "+name, "each slot of "+metadata.PermanentSlots+": otherwise its consumer may miss WAL after a failover",
					"wait a minute after this node streams; otherwise the agent's log there says why")
			}
		}
	}
}
