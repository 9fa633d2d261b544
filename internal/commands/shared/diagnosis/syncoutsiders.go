package diagnosis

import (
	"cmp"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// This file covers the parameters sync_outsiders and permanent_slots.

const OutsiderCheck = "outsiders"

var syncOutsiderConditions = []Condition{
	{Code: "outsider-is-node", Check: OutsiderCheck, Level: LevelWarning, Shown: InStatus | InCheck,
		Meaning: "`sync_outsiders` names a node of the cluster. That has no effect, because the parameter is for " +
			"standbys outside the cluster",
		Remedy: "Remove that name",
		Find: func(d *Diagnosis) []Case {
			nodes := slices.DeleteFunc(survey.Parameters(d.Resource).SyncOutsiders, func(name string) bool {
				return slices.Contains(d.Outsiders(), name)
			})
			return ReportIf(len(nodes) > 0, metadata.SyncOutsiders+" names "+strings.Join(nodes, ", ")+
				", which has no effect for a node",
				"only standbys outside the cluster",
				SetParameter(d.Resource, metadata.SyncOutsiders, strings.Join(d.Outsiders(), ",")))
		}},
	{Code: "outsider-unready", Check: OutsiderCheck, Level: LevelWarning, Shown: InStatus | InCheck,
		Meaning: "A receiver in `sync_outsiders` does not stream, or does not flush each commit",
		Remedy: "Start the receiver. If it runs but does not flush, restart it while it is listed in " +
			"`synchronous_standby_names`",
		Find: unreadyOutsiders},
	{Code: "slot-receiver-away", Check: "archiving", Level: LevelWarning, Shown: InStatus | InCheck | InAlerts,
		Meaning: "Nothing streams from a slot of `permanent_slots`, so its archive gets no WAL",
		Remedy: "Start the receiver. After [a restore](restore.md#point-in-time-recovery), Barman needs `barman " +
			"receive-wal --reset`",
		Find: absentReceivers},
}

// barman returns a command of Barman's for the instance. Its name there is known if "pgsqlms config" has set
// restore_command.
func barman(r crm.Resource, command string) string {
	list, _ := settings.Parse(r.Params[metadata.Settings])
	return "barman " + command + " " + shell.Word(cmp.Or(newdata.BarmanServer(list["restore_command"]), "SERVER"))
}

// ResetBarman returns what Barman needs after a restore. It would otherwise ask for WAL beyond the new timeline's
// start.
func ResetBarman(r crm.Resource) string { return barman(r, "receive-wal --reset") }

// StartReceiver returns the remedy for a permanent slot from which nothing streams.
func StartReceiver(r crm.Resource) string {
	return "start its receiver; " + barmanStarts(r) + "; after a restore it needs: " + ResetBarman(r)
}

func barmanStarts(r crm.Resource) string {
	return "Barman does that within a minute, or says why not: " + barman(r, "check")
}

// absentReceivers reports the permanent slots from which nothing streams. Such a slot usually feeds the archive.
func absentReceivers(d *Diagnosis) (found []Case) {
	primary := d.ReportOf(d.PromotedNode())
	if primary == nil || primary.InRecovery {
		return nil
	}
	for _, name := range survey.Parameters(d.Resource).PermanentSlots {
		if !slices.ContainsFunc(primary.Slots, func(s query.Slot) bool { return s.Name == name && s.Active }) {
			found = append(found, Report("nothing receives WAL from the slot "+name+" of "+metadata.PermanentSlots,
				"a receiver: an archive that streams from this slot lacks all WAL since it has left",
				StartReceiver(d.Resource))...)
		}
	}
	return found
}

// unreadyOutsiders reports the outsiders that could not confirm commits in place of a standby.
func unreadyOutsiders(d *Diagnosis) (found []Case) {
	if primary := d.ReportOf(d.PromotedNode()); primary == nil || primary.UnprivilegedRole != "" {
		return nil
	}
	for _, name := range d.Outsiders() {
		switch row, _, streams := d.OutsiderRow(name); {
		case !streams:
			found = append(found, Report(name+" does not stream from the primary",
				"a receiver that acknowledges commits while a standby is away",
				"start it; "+barmanStarts(d.Resource))...)
		case row.LeavesUnflushed():
			found = append(found, Report(name+" does not flush each commit",
				"pg_receivewal --synchronous: otherwise commits hang while they wait for it",
				"restart it while synchronous_standby_names names it; for Barman: "+
					barman(d.Resource, "receive-wal --stop")+"; barman cron")...)
		}
	}
	return found
}

// DeclareOutsiders returns the remedy for names in a list of synchronous standbys that are neither nodes nor declared.
func (d *Diagnosis) DeclareOutsiders(names []string) string {
	return "if restore_command reaches all WAL of " + strings.Join(names, ", ") + ", as with Barman: " +
		SetParameter(d.Resource, metadata.SyncOutsiders, strings.Join(append(d.Outsiders(), names...), ","))
}

// IsPermanentSlot reports whether the parameter permanent_slots names the slot.
func (d *Diagnosis) IsPermanentSlot(slot string) bool {
	return slices.Contains(survey.Parameters(d.Resource).PermanentSlots, slot)
}
