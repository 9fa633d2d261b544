package faults

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/internal/commands/status"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// Every cluster archives its WAL in the directory that its nodes share. Every play begins with a backup, and ends with
// its restore.

// Names in that directory.
const (
	archiveName = "archive"
	backupName  = "backup"
	hangsName   = "archive-hangs" // archive_command waits while this file exists
	awayName    = "archive-away"  // archive_command and restore_command fail while this file exists
	restoreLog  = "restore.log"

	archiveDir = lab.SharedInNode + "/" + archiveName
	backupDir  = lab.SharedInNode + "/" + backupName
)

// The commands follow docs/backups.md: no file is overwritten, and none has its name before it is complete. The unused
// rest of a segment takes no space.
const (
	archiveCommand = "while test -e " + lab.SharedInNode + "/" + hangsName + "; do sleep 1; done; " +
		"a=" + archiveDir + "; " + unlessAway +
		"test ! -e $a/%f && t=$(mktemp $a/.XXXXXX) && cp --sparse=always %p $t && ln $t $a/%f && rm $t"
	restoreCommand = unlessAway + "cp " + archiveDir + "/%f %p"
	unlessAway     = "test ! -e " + lab.SharedInNode + "/" + awayName + " && "
)

func archiveSettings() map[string]string {
	return map[string]string{"archive_mode": "on", "archive_command": archiveCommand, "restore_command": restoreCommand}
}

// hangArchive has archive_command wait on all nodes, until releaseArchive.
func hangArchive(l *lab.Lab) error {
	return os.WriteFile(filepath.Join(l.SharedDir(), hangsName), nil, 0o644)
}

func releaseArchive(l *lab.Lab) error { return os.RemoveAll(filepath.Join(l.SharedDir(), hangsName)) }

// removeArchive has archive_command and restore_command fail on all nodes, until returnArchive.
func removeArchive(l *lab.Lab) error {
	return os.WriteFile(filepath.Join(l.SharedDir(), awayName), nil, 0o644)
}

func returnArchive(l *lab.Lab) error { return os.RemoveAll(filepath.Join(l.SharedDir(), awayName)) }

// backUp replaces the last backup by one of the primary, and removes the segments from before the last one. A backup
// has no WAL of its own, so all of that has to come from the archive.
func (p *Play) backUp(ctx context.Context) error {
	if _, err := p.Lab.SQL(ctx, p.Primary, "set synchronous_commit = local; drop table if exists fill"); err != nil {
		// see writeWAL
		return err
	}
	script := fmt.Sprintf(`for label in %[2]s/backup_label*; do # its restore has renamed it
	! test -e $label || %[1]s/pg_archivecleanup %[3]s "$(sed -n 's/^START WAL LOCATION.*(file \(.*\))$/\1/p' $label)"
done
rm -rf %[2]s
%[1]s/pg_basebackup --pgdata %[2]s --wal-method none --checkpoint fast --no-sync`, p.Lab.PGBin(), backupDir, archiveDir)
	ctx, cancel := context.WithTimeout(ctx, archiveBound)
	defer cancel()
	result, err := p.Lab.Exec(ctx, p.Primary, lab.ExecOptions{User: "postgres"}, "sh", "-ec", script)
	if err != nil || result.Code != 0 {
		return errors.Join(fmt.Errorf("the backup of %s: %s", p.Primary, result.Stderr), err)
	}
	return nil
}

const (
	// archiveBound is how long the last segment may take to reach the archive. After a failure PostgreSQL tries again
	// in a minute.
	archiveBound = 90 * time.Second
	restoreBound = 15 * time.Minute
)

// Restored is what a restore without options has come to.
type Restored struct {
	Rows      map[int64]struct{} // the ids in the writers' table
	Err       error              // why there are none
	Lacks     error              // what had not reached the archive in time
	Gaps      []string           // what pgsqlms status said of a gap afterwards; asked only after an outage
	Histories []string           // the timelines whose history files the archive has
}

// restore has the primary archive its last WAL, and restores the backup on a machine that has nothing but the archive.
func (p *Play) restore(ctx context.Context, primary string) *Restored {
	ctx, cancel := context.WithTimeout(ctx, restoreBound)
	defer cancel()
	began := time.Now()
	r := &Restored{Lacks: p.archiveAll(ctx, primary)}
	r.Rows, r.Err = p.recoverBackup(ctx)
	if p.outage {
		r.Gaps = p.reportedGaps(ctx)
	}
	files, _ := filepath.Glob(filepath.Join(p.Lab.SharedDir(), archiveName, "*.history")) // the pattern is valid
	for _, file := range files {
		r.Histories = append(r.Histories, strings.TrimLeft(strings.TrimSuffix(filepath.Base(file), ".history"), "0"))
	}
	p.note("the restore took %.1f s", time.Since(began).Seconds())
	return r
}

// archiveAll ends the primary's segment, and waits until the archive has all segments from the backup up to that one,
// and all history files. They do not arrive in order: a new primary archives what its predecessors have left beside its
// own WAL.
func (p *Play) archiveAll(ctx context.Context, primary string) error {
	ctx, cancel := context.WithTimeout(ctx, archiveBound)
	defer cancel()
	if err := errors.Join(releaseArchive(p.Lab), returnArchive(p.Lab)); err != nil {
		return err
	}
	last, err := p.Lab.SQL(ctx, primary, "select pg_walfile_name(pg_switch_wal())")
	if err != nil {
		return err
	}
	return lab.Await(ctx, archiveBound, 100*time.Millisecond, func(context.Context) error {
		if _, err := os.Stat(filepath.Join(p.Lab.SharedDir(), archiveName, last)); err != nil {
			return fmt.Errorf("%s has not archived its segment %s", primary, last)
		}
		return errors.Join(checkHistories(p.Lab.SharedDir(), last), checkNoGap(p.Lab.SharedDir(), last))
	})
}

// checkHistories returns an error if a timeline up to that of the segment last has no history file in the archive.
func checkHistories(shared, last string) error {
	t, err := wal.TimelineOfSegment(last)
	for ; err == nil && t > 1; t-- {
		_, err = os.Stat(filepath.Join(shared, archiveName, t.HistoryFile()))
	}
	return err
}

// checkNoGap returns an error if a segment between the backup's start and last is not archived on any timeline.
func checkNoGap(shared, last string) error {
	const segment = 16 << 20
	label, err := os.ReadFile(filepath.Join(shared, backupName, "backup_label"))
	if err != nil {
		return err
	}
	at, err := datadir.BackupStart(label)
	for ; err == nil && wal.SegmentSuffix(at, segment) < last[8:]; at += segment {
		pattern := filepath.Join(shared, archiveName, "????????"+wal.SegmentSuffix(at, segment))
		if files, _ := filepath.Glob(pattern); len(files) == 0 { // the pattern is valid
			return fmt.Errorf("the archive lacks the segment with %s", at)
		}
	}
	return err
}

// reportedGaps asks every node whether the archive has a gap. A node that cannot tell counts, too.
func (p *Play) reportedGaps(ctx context.Context) (gaps []string) {
	for _, node := range p.nodes() {
		view, err := p.status(ctx, node)
		if err != nil {
			gaps = append(gaps, fmt.Sprintf("on %s: %v", node, err))
		}
		for _, text := range gapsIn(view) {
			gaps = append(gaps, "on "+node+": "+text)
		}
	}
	return gaps
}

func gapsIn(view status.View) (texts []string) {
	for _, remark := range slices.Concat(view.Problems, view.Notices, view.Unknown) {
		if remark.Code == "archive-gap" || remark.Code == "cib-unknown" {
			texts = append(texts, remark.Text)
		}
	}
	return texts
}

// recoveryScript sets no recovery target and no timeline. It prints the ids.
const recoveryScript = `cd ` + backupDir + `
touch recovery.signal
mkdir -m 0700 ` + tablespaceDir + ` # as whoever restores a database with that tablespace would
echo 'local all all trust' >pg_hba.conf
cat >postgresql.conf <<END
restore_command = '` + restoreCommand + `'
hot_standby = off
max_prepared_transactions = 10
fsync = off
listen_addresses = ''
END
"$1/postgres" -D . >../` + restoreLog + ` 2>&1 &
until "$1/pg_isready" -q; do
	kill -0 $! 2>/dev/null ||
		{ grep -E 'FATAL|PANIC' ../` + restoreLog + ` | grep -v 'the database system is' >&2; exit 1; }
	sleep 0.2
done
"$1/psql" -XAt -c 'select id from ` + table + `'`

func (p *Play) recoverBackup(ctx context.Context) (map[int64]struct{}, error) {
	var ids, said bytes.Buffer
	machine := lab.Sandbox{
		Suite: p.Lab.Config().Suite,
		Binds: []lab.Bind{{Host: p.Lab.SharedDir(), Inside: lab.SharedInNode, Write: true}}, Stdout: &ids,
		Stderr: &said,
	}
	code, err := lab.RunInTree(ctx, machine, "setpriv", "--reuid", "postgres", "--regid", "postgres", "--init-groups",
		"sh", "-ec", recoveryScript, "sh", p.Lab.PGBin())
	if err != nil || code != 0 {
		return nil, errors.Join(fmt.Errorf("exit code %d: %s", code, strings.TrimSpace(said.String())), err)
	}
	rows := map[int64]struct{}{}
	for text := range strings.FieldsSeq(ids.String()) {
		id, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return nil, err
		}
		rows[id] = struct{}{}
	}
	return rows, nil
}

// saveArchive keeps the restore's log, the history files, and the names of the archive's other files.
func saveArchive(l *lab.Lab, dir string) error {
	var list bytes.Buffer
	files, err := os.ReadDir(filepath.Join(l.SharedDir(), archiveName))
	for _, file := range files {
		if info, err := file.Info(); err == nil { // else it was a temporary one
			fmt.Fprintln(&list, clock(info.ModTime()), file.Name())
		}
		if strings.HasSuffix(file.Name(), ".history") {
			text, readErr := os.ReadFile(filepath.Join(l.SharedDir(), archiveName, file.Name()))
			list.Write(text)
			err = errors.Join(err, readErr)
		}
	}
	if log, readErr := os.ReadFile(filepath.Join(l.SharedDir(), restoreLog)); readErr == nil {
		// else there was no restore
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, restoreLog), log, 0o644))
	}
	return errors.Join(err, os.WriteFile(filepath.Join(dir, "archive.txt"), list.Bytes(), 0o644))
}

// allRestored is I9: of the ledger's rows, the restore has those that the primary has. What that has lost is for I1 to
// judge. A row in doubt may have been committed after the primary was read.
func allRestored(e Evidence, _ Allowance, f *Finding) {
	r := e.Restored
	if r == nil { // there was no primary to compare with, which other breaches say
		f.Figure = "not restored"
		return
	}
	archive := "the archive has the history files [" + strings.Join(r.Histories, " ") + "]"
	if r.Lacks != nil {
		f.breach("the archive is not complete: %v", r.Lacks)
	}
	if len(r.Gaps) > 0 {
		f.breach("pgsqlms status does not rule out a gap: %s", strings.Join(r.Gaps, "; "))
	}
	if r.Err != nil {
		f.Figure = "not restored"
		f.breach("a restore without options has failed: %v; %s", r.Err, archive)
		return
	}
	var missing, foreign []int64
	stored := 0
	for _, a := range e.All.Attempts {
		_, has := e.Stored[a.ID]
		_, restored := r.Rows[a.ID]
		if has {
			stored++
		}
		switch {
		case has && !restored:
			missing = append(missing, a.ID)
		case !has && restored && a.Kind != writer.InDoubt:
			foreign = append(foreign, a.ID)
		}
	}
	f.Figure = fmt.Sprintf("%d of %d rows restored", stored-len(missing), stored)
	if len(missing) > 0 {
		f.breach("a restore without options lacks %d of %d rows: %s; %s", len(missing), stored,
			scenario.Some(missing), archive)
	}
	if len(foreign) > 0 {
		f.breach("a restore without options has %d rows that the primary has not: %s; %s", len(foreign),
			scenario.Some(foreign), archive)
	}
}
