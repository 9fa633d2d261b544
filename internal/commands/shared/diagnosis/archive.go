package diagnosis

import (
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

const (
	// archiveBehind is how long a file may wait for archive_command before the archiver counts as stuck.
	archiveBehind = 10 * time.Second

	// archiveLate is longer than any burst of writes. WAL that has waited this long is missing from a restore, and
	// fills the disk.
	archiveLate = 5 * time.Minute
)

const (
	// UnarchivedNotOnTarget is the code of a standby whose promotion would leave a gap in the archive.
	UnarchivedNotOnTarget Code = "unarchived-not-on-target"

	ArchivingFails Code = "archiving-fails"
)

var archiveConditions = []Condition{
	{Code: "archiving-stuck", Check: "archiving", Level: LevelWarning, Shown: InStatus | InCheck,
		Blocks: WarnsSwitchover,
		Meaning: "WAL has waited for the archiver for over 10 s. This is a notice at first, and a problem after 5 " +
			"minutes",
		Remedy: "Check with `ps` which child process of the archiver hangs",
		OfNode: func(d *Diagnosis, v *Node) []Case { return archiving(d, v, false) }},
	{Code: ArchivingFails, Check: "archiving", Level: LevelWarning, Shown: InStatus | InCheck, Blocks: WarnsSwitchover,
		Meaning: "`archive_command` fails, and WAL piles up. This is a notice at first, and a problem after 5 " +
			"minutes",
		Remedy: "Read the primary's log, and repair the archive",
		OfNode: func(d *Diagnosis, v *Node) []Case { return archiving(d, v, true) }},
	{Code: "unarchived-not-kept", Check: "archiving", Level: LevelWarning, Shown: InStatus | InCheck | InAlerts,
		Blocks:  WarnsSwitchover,
		Meaning: "The archive fails or hangs, and no standby keeps the WAL that waits for it",
		Remedy:  "Repair the archive at once. Until then, free disk space on the standbys",
		OfNode:  unarchivedNotKept},
	{Code: UnarchivedNotOnTarget, Check: "archiving", Level: LevelWarning, Blocks: BlocksMoveTo,
		OfNode: unarchivedNotOnTarget},
	{Code: "archive-gap", Check: "archiving", Level: LevelWarning, Shown: InStatus | InCheck | InAlerts,
		Meaning: "Some WAL is not known to be archived, and the primary does not have it. A restore from an older " +
			"backup stops at that gap",
		Remedy: "Repair the archive, and start all nodes. If the gap stays, take a new backup from the primary",
		Find:   archiveGaps},
	{Code: "streamed-archive-gap", Check: "archiving", Level: LevelWarning, Shown: InStatus | InCheck | InAlerts,
		Meaning: "Barman or `pg_receivewal` gets the WAL only by streaming, and so lacks the history file of a " +
			"skipped timeline number. A restore from an older backup stops at that number",
		Remedy: "Take a new backup, and [complete the archive](backups.md#complete-a-streamed-archive)",
		Find:   func(d *Diagnosis) []Case { return streamedArchive(d, true) }},
	{Code: "streamed-archive-only", Check: "archiving", Level: LevelWarning, Shown: InCheck,
		Find: func(d *Diagnosis) []Case { return streamedArchive(d, false) }},
}

// archiving reports WAL that the primary has not archived yet. fails selects a failing archiver, or a hanging one.
func archiving(d *Diagnosis, v *Node, fails bool) []Case {
	if v.Name != d.Primary || v.report == nil {
		return nil
	}
	b, err := v.report.Backlog.Get()
	waited := max(b.Since, b.Age)
	// An archiver that does not fail may just have been given old files by a promotion.
	if err != nil || b.Fails != fails || b.Files == 0 || waited <= archiveBehind || !fails && b.Since <= archiveBehind {
		return nil
	}
	text := fmt.Sprintf("%s not archived, the first for %s", console.Plural(b.Files, "file"), console.Duration(waited))
	todo := "read PostgreSQL's log on " + v.Name + ", and check with ps there what hangs below its archiver"
	switch {
	case b.Empty:
		text, todo = text+": archive_command is empty",
			"set archive_command, or turn archive_mode off and run pgsqlms restart --pending"
	case fails:
		text, todo = text+": archive_command fails", repairArchive(d)
	}
	found := Report(text, "all WAL archived: no restore has it until then, and it fills the disks", todo)
	if waited > archiveLate {
		found[0].Level = LevelError
	}
	return found
}

// walArchivers are the application names with which Barman and pg_receivewal stream, unless they are given others.
var walArchivers = []string{"barman_receive_wal", "pg_receivewal"}

// streamedArchive reports an archive that gets its WAL only by streaming. pg_receivewal fetches the history files of
// the timelines that it streams, so those of skipped numbers reach its archive only by archive_command. hasSkipped
// selects a cluster that has skipped a number, or one that has not yet.
func streamedArchive(d *Diagnosis, hasSkipped bool) (found []Case) {
	if d.upstream == nil {
		return nil
	}
	skipped := d.Record.History.Skipped() // other conditions report an unreadable record
	if b, err := d.upstream.Backlog.Get(); err != nil || !b.Off || hasSkipped != (len(skipped) > 0) {
		return nil
	}
	text, todo := "a failover may skip a timeline number, whose history file it does not fetch",
		"set archive_command as in docs/backups.md#complete-a-streamed-archive"
	if hasSkipped {
		text, todo = fmt.Sprintf("timeline %d was skipped, whose history file it does not fetch", skipped[0]),
			"take a new backup, and "+todo
	}
	names := slices.Concat(walArchivers, d.Outsiders())
	for _, s := range d.upstream.Standbys {
		if slices.Contains(names, s.ApplicationName) {
			found = append(found, Report(s.ApplicationName+" streams the WAL, and archive_mode is off: "+text,
				"every history file in its archive: a restore from an older backup stops at a missing one, and "+
					"reports success", todo)...)
		}
	}
	return found
}

// heldUp returns the primary's backlog, and whether segments wait for an archive that fails or hangs.
func heldUp(d *Diagnosis) (b query.Backlog, yes bool) {
	if d.upstream == nil {
		return b, false
	}
	b, err := d.upstream.Backlog.Get() // another condition reports the error
	return b, err == nil && b.Oldest != "" && (b.Fails || b.Since > archiveBehind)
}

// keepsBacklog reports whether a standby is known to keep all that WAL. A slot that has passed its limit is lost at the
// next restartpoint. With archive_mode=always, a standby archives for itself.
func keepsBacklog(v *Node, b query.Backlog) bool {
	if v.Role != RoleStandby || v.report == nil {
		return false
	}
	return b.Always || slices.ContainsFunc(v.report.Slots, func(s query.Slot) bool {
		return s.Name == query.ArchiveSlot && s.Keeps(b.OldestEnd)
	})
}

func repairArchive(d *Diagnosis) string {
	return "repair archiving on " + d.Primary + "; PostgreSQL's log there says what fails"
}

// unarchivedNotKept reports unarchived WAL that is at risk, because it would be lost with the primary's disk.
func unarchivedNotKept(d *Diagnosis, v *Node) []Case {
	b, yes := heldUp(d)
	if !yes || v.Name != d.Primary {
		return nil
	}
	for n := range d.Nodes {
		if keepsBacklog(&d.Nodes[n], b) {
			return nil
		}
	}
	return Report("the WAL from "+b.Oldest+" on is not archived, and no standby is known to keep it",
		"a second copy, as the parameter "+metadata.Slots+" keeps up to "+query.SlotLimitSetting+
			": if the disk of "+d.Primary+
			" is lost, the archive has a gap", repairArchive(d))
}

// unarchivedNotOnTarget reports a standby whose promotion would leave a gap in the archive. A former primary archives
// what its successor lacks, but it cannot call an archive_library.
func unarchivedNotOnTarget(d *Diagnosis, v *Node) []Case {
	b, yes := heldUp(d)
	return ReportIf(yes && b.Library && v.Role == RoleStandby && !keepsBacklog(v, b),
		d.Primary+" has not archived WAL from "+b.Oldest+" on, and "+v.Name+" is not known to keep it",
		"all unarchived WAL also on "+v.Name+": with archive_library, only the primary can archive", repairArchive(d))
}

// archiveGaps reports the gaps that primaries have noted, unless the cluster is known not to archive any more.
func archiveGaps(d *Diagnosis) (found []Case) {
	if d.upstream != nil {
		if b, err := d.upstream.Backlog.Get(); err == nil && b.Off {
			return nil
		}
	}
	for _, g := range d.CIB.ArchiveGaps(d.Resource.Name) {
		found = append(found, Report("the archive has a gap from "+g.From+" to before "+g.To+
			", at which a restore from an older backup ends",
			"no gap: this WAL is not known to be archived, and the primary does not have it",
			"make sure that archiving works, and start all nodes, since one may have this WAL; if the gap stays, "+
				"take a new backup, and after one from a standby also run "+
				shell.Line(g.CloseCommand(d.Resource.Name)...))...)
	}
	return found
}
