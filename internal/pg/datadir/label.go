package datadir

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
)

// BackupLabel reports whether backup_label is there: the directory is a base backup that was never started, or one was
// being taken from it.
func (d *Dir) BackupLabel() (bool, error) {
	return d.FileExists("backup_label")
}

func (d *Dir) readLabel() ([]byte, error) {
	const most = 1 << 16
	return d.ReadFile("backup_label", most)
}

// BackupStart returns where the WAL begins that a backup with this backup_label needs. PostgreSQL reads the same line
// (read_backup_label).
func BackupStart(label []byte) (wal.LSN, error) {
	var start string
	if _, err := fmt.Sscanf(string(label), "START WAL LOCATION: %s", &start); err != nil {
		return 0, fmt.Errorf("backup_label: %w", err)
	}
	return wal.ParseLSN(start)
}

// ReplayStart returns where the next start begins to replay WAL. A base backup has that in backup_label, because its
// pg_control may be from the end of the copy.
func (d *Dir) ReplayStart(ctx context.Context) (wal.LSN, error) {
	switch label, err := d.readLabel(); {
	case err == nil:
		return BackupStart(label)
	case !errors.Is(err, fs.ErrNotExist): // data that were started have none
		return 0, err
	}
	control, err := d.Control(ctx)
	return cmp.Or(control.Redo, control.Checkpoint), err
}

// RejoinLabel is the label of a base backup that a rejoin takes of the cluster's primary, while this node's instance is
// stopped.
const RejoinLabel = OwnLabel + " rejoin"

// OwnLabel begins the label of every base backup that pgsqlms takes. None of them is kept as a backup.
const OwnLabel = "pgsqlms"

// IsUsersBackup reports whether a backup history file in pg_wal is known to be of another program's backup.
func (d *Dir) IsUsersBackup(name string) bool {
	text, err := d.ReadFile("pg_wal/"+name, safefile.MaxSmall)
	return err == nil && !bytes.Contains(text, []byte("\nLABEL: "+OwnLabel))
}

// IsRejoined reports whether backup_label is that of pg_rewind, or of a base backup with RejoinLabel. Such data have
// all that the primary had, unlike a backup that is restored. PostgreSQL reads the same lines (read_backup_label).
func (d *Dir) IsRejoined() bool {
	label, err := d.readLabel()
	return err == nil &&
		(bytes.Contains(label, []byte("\nBACKUP METHOD: pg_rewind\n")) ||
			bytes.Contains(label, []byte("\nLABEL: "+RejoinLabel+"\n")))
}
