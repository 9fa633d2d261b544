package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/console"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/shell"
	"pgsqlms/internal/survey"
	"pgsqlms/metadata"
)

// This file covers what is not part of the cluster but can still delay a change of the primary: the archiver, a WAL
// receiver that does not read, and queries on a standby.

const (
	// archiveBehind is how long a file may wait for archive_command before a shutdown is expected to wait for it, too.
	archiveBehind = 10 * time.Second

	// archiveLate is longer than any burst of writes. WAL that has waited this long is missing from a restore, and
	// fills the disk.
	archiveLate = 5 * time.Minute
)

const (
	// ArchivingStuck is the code of an archiver for which a shutdown would wait.
	ArchivingStuck Code = "archiving-stuck"

	// UnarchivedNotKept is the code of a standby that lacks WAL which the primary has not archived.
	UnarchivedNotKept Code = "unarchived-not-kept"

	ArchivingFails Code = "archiving-fails"
)

var outsiderConditions = []Condition{
	{Code: ArchivingStuck, Check: "archiving", Level: LevelWarning, Shown: InStatus | InCheck, Blocks: BlocksMoveFrom,
		OfNode: func(d *Diagnosis, v *Node) []Case { return archiving(d, v, false) }},
	{Code: ArchivingFails, Check: "archiving", Level: LevelWarning, Shown: InStatus | InCheck, Blocks: WarnsSwitchover,
		OfNode: func(d *Diagnosis, v *Node) []Case { return archiving(d, v, true) }},
	{Code: UnarchivedNotKept, Check: "archiving", Level: LevelWarning, Shown: InCheck, Blocks: BlocksMoveTo,
		OfNode: unarchivedNotKept},
	{Code: "archive-gap", Check: "archiving", Level: LevelWarning, Shown: InStatus | InCheck | InAlerts,
		OfNode: func(d *Diagnosis, v *Node) []Case {
			gaps, err := d.ArchiveGaps.Get()
			from, to, _ := strings.Cut(gaps[v.Name], " ")
			return ReportIf(err == nil && gaps[v.Name] != "", "the archive lacks WAL from "+from+" to before "+to+
				", which the last primary had not archived",
				"no gap: no restore from an older backup gets past it",
				"take a new backup; after one from a standby also: attrd_updater -p -D -n "+
					shell.Word(crm.ArchiveGapAttribute(d.Resource.Name))+" -N "+shell.Word(v.Name))
		}},
	{Code: "streamed-archive-gap", Check: "archiving", Level: LevelWarning, Shown: InStatus | InCheck | InAlerts,
		Find: func(d *Diagnosis) []Case { return streamedArchive(d, true) }},
	{Code: "streamed-archive-only", Check: "archiving", Level: LevelWarning, Shown: InCheck,
		Find: func(d *Diagnosis) []Case { return streamedArchive(d, false) }},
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

// archiving reports WAL that the primary has not archived yet. fails selects a failing archiver, which a shutdown
// abandons, or a hanging one, for which a shutdown waits.
func archiving(d *Diagnosis, v *Node, fails bool) []Case {
	if v.Name != d.Primary || v.report == nil {
		return nil
	}
	b, err := v.report.Backlog.Get()
	if err != nil || b.Fails != fails || b.Files == 0 || b.Since <= archiveBehind {
		return nil
	}
	text := fmt.Sprintf("%s not archived, the first for %s", console.Plural(b.Files, "file"), console.Duration(b.Since))
	todo := "read PostgreSQL's log on " + v.Name + ", and check with ps there what hangs below its archiver"
	switch {
	case b.Empty:
		text, todo = text+": archive_command is empty",
			"set archive_command, or turn archive_mode off and run pgsqlms restart --pending"
	case fails:
		text += ": archive_command fails"
	}
	found := Report(text, "all WAL archived: a shutdown waits for it, and if this node is lost, the archive may lack "+
		"what no standby has kept",
		todo)
	if b.Since > archiveLate {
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

// unarchivedNotKept reports a standby whose promotion would leave a gap in the archive: it cannot archive WAL that it
// lacks, and the old primary removes that WAL once it is a standby. An archiver that keeps up finishes its files during
// the shutdown.
func unarchivedNotKept(d *Diagnosis, v *Node) []Case {
	if v.Role != RoleStandby || d.upstream == nil {
		return nil
	}
	b, err := d.upstream.Backlog.Get()
	if err != nil || b.Oldest == "" || !b.Fails && b.Since <= archiveBehind {
		return nil
	}
	found := fmt.Sprintf("%s has not archived WAL from %s on, and ", d.Primary, b.Oldest)
	expected := "all WAL that is not archived also on " + v.Name +
		": otherwise its promotion leaves a gap in the archive"
	todo := "repair archiving on " + d.Primary +
		" (PostgreSQL's log there says what fails), and wait until the archive has caught up"
	from, err := keepsFrom(d, v.Name)
	if err != nil {
		return Report(found+"whether "+v.Name+" has that WAL is not known: "+console.FirstLine(err), expected, todo)
	}
	return ReportIf(query.LacksSegment(from, b.Oldest), found+v.Name+" has WAL only from "+from+" on", expected, todo)
}

func keepsFrom(d *Diagnosis, node string) (string, error) {
	waits, err := d.Waits[node].Get()
	if err != nil {
		return "", err
	}
	return waits.KeepsFrom.Get()
}
