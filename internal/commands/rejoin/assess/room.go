package assess

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// tools refuses a connection that cannot be passed to pg_rewind or pg_basebackup, and a backup that cannot be found.
func (j *checker) tools() {
	if j.options.Backup {
		found, err := newdata.BackupOf(j.Restore)
		j.FromBackup, j.Backup = found, found.Tool
		j.must("backup-unknown", "backup", err == nil, "restore_command: "+
			cmp.Or(console.FirstLine(err), "of "+j.Backup), newdata.BackupCommands,
			newdata.NoBackupToDo)
	}
	if err := j.From.Withheld(); err != nil {
		j.Fail("connection-withheld", "connection", "", console.FirstLine(err), "a primary_conninfo without it",
			"correct primary_conninfo; a client key must have no passphrase, and be readable for "+j.Instance.User.Name+
				" only; or rejoin by hand (docs/recovery.md)")
	}
}

// leftovers refuses leftovers that cannot or must not be removed: a volume that is mounted there would be emptied down
// to its mount point.
func (j *checker) leftovers() {
	d := j.DataDirState
	if j.OnlyRelease {
		return
	}
	if d.OwnApart != "" {
		j.Warn("own-files-aside", "own files", "", "an interrupted rejoin has put this node's own files into "+
			d.OwnApart+", and this one takes them from there",
			"no later change to these files in "+d.DataDir, "repeat a later change in "+d.OwnApart)
	}
	for _, point := range d.MountedWork {
		j.Fail("mounted-left-over", "directory", "", point+" is a mount point",
			"no file system in "+d.Work+", which is removed", "umount "+shell.Word(point))
	}
	if d.StuckInWork != "" {
		j.Fail("left-over-stuck", "directory", "", d.StuckInWork+" cannot be emptied by "+j.Instance.User.Name,
			"the right to do so: the directory is removed", changeOfOwner(j.Instance.User.Name, d.StuckInWork))
	}
}

// room checks that there is space for the new data, and for the old data that are kept.
func (j *checker) room() {
	if !j.directoryKnown() {
		j.Fail("directory-unseen", "directory", "", console.FirstLine(j.DataDirStateErr),
			"a data directory that can be looked at", "repair that, and try again; what is mounted: findmnt")
		return
	}
	if j.InPlace {
		j.roomInPlace()
		return
	}
	j.roomBeside()
}

// roomBeside is room for new data that are made beside the data directory.
func (j *checker) roomBeside() {
	d := j.DataDirState
	const check = "directory"
	j.must("directory-unwritable", check, d.Writable, ParentOf(d.DataDir)+" "+
		map[bool]string{true: "can", false: "cannot"}[d.Writable]+" be written to by "+j.Instance.User.Name,
		"the right to write: the new data are made in "+d.Work, j.inPlaceCommand())
	j.mounted()
	j.ownFiles()
	j.volume()
	j.Keep = !j.options.Discard && d.Exists
	j.NoCopy = j.Way == ByRewind && j.options.Discard
	j.NoClone = j.cloneObstacle()
	j.DeltaRestore = j.Backup != "" && j.Way == ByClone && j.options.Discard && d.Exists && !d.Empty
	switch {
	case j.NoCopy:
		j.roomForFallback()
		if d.Relative != "" {
			j.Fail("directory-link-relative", check, "", d.DataDir+"/"+d.Relative+" is a relative link",
				"an absolute one: the data directory is moved for the rewind",
				shell.As(j.Instance.User.Name, "ln", "-sfn", "TARGET", d.DataDir+"/"+d.Relative))
		}
	case j.Way == ByRewind && DataOutside(d.Elsewhere) != "":
		j.Fail("data-elsewhere", check, "", DataOutside(d.Elsewhere), "all data in the data directory",
			j.inPlaceCommand())
	case j.Way == ByClone && j.NoClone != "":
		j.Fail("copy-impossible", check, "", j.NoClone, "all data in the data directory", j.inPlaceCommand())
	case !j.DeltaRestore:
		j.space()
	}
}

// directoryKnown reports whether the contents of the data directory's path are known, except for single files that
// could not be read.
func (j *checker) directoryKnown() bool {
	var unreadable *fs.PathError
	err := j.DataDirStateErr
	return j.DataDirState.DataDir != "" &&
		(err == nil || errors.As(err, &unreadable) && !errors.Is(err, newdata.ErrMountsUnknown))
}

// ownFiles refuses this node's own files that the system user could not copy, or not remove.
func (j *checker) ownFiles() {
	d := j.DataDirState
	if d.OwnErr != nil {
		j.Fail("own-files-unreadable", "own files", "", console.FirstLine(d.OwnErr),
			"this node's own files in the data directory, which "+j.Instance.User.Name+" can read",
			"give them to "+j.Instance.User.Name+", or move them away")
	}
	if (j.options.Discard || j.InPlace) && d.Unremovable != "" {
		j.Fail("own-files-stuck", "own files", "", d.Unremovable+" cannot be emptied by "+j.Instance.User.Name,
			"directories that can be emptied, since the old data are not kept",
			changeOfOwner(j.Instance.User.Name, d.Unremovable))
	}
}

// mounted refuses a data directory that is a mount point, which cannot be renamed, or that contains one. The kernel
// moves a mount with its directory, so the volume would go with the old data, and at the next boot would hide what is
// in its place.
func (j *checker) mounted() {
	const check = "directory"
	d := j.DataDirState
	if len(d.Mounted) == 0 {
		j.Pass(check, "", d.DataDir+" can be renamed")
	}
	for _, point := range d.Mounted {
		expected := "no mount point in the data directory: the volume would stay with the old data"
		if point == d.DataDir {
			expected = "a directory below the mount point: a mount point cannot be renamed"
		}
		j.Fail("directory-mounted", check, "", point+" is a file system of its own", expected, j.inPlaceCommand())
	}
}

// volume refuses to create data in the place of a volume that is not mounted. It warns if the data are gone without a
// trace, as they would be from an empty mount point.
func (j *checker) volume() {
	d := j.DataDirState
	gone := !d.Exists && !d.Unfinished || d.Exists && d.Empty
	missing := false
	for _, point := range d.Unmounted {
		if gone || j.Damaged() || strings.HasPrefix(point, d.DataDir+"/") {
			missing = true
			j.notMounted(point, "the volume: its data may be whole, and would hide new data after the next boot")
		}
	}
	if !gone || missing {
		return
	}
	found := d.DataDir + " is empty"
	if !d.Exists {
		found = "there is no " + d.DataDir
	}
	j.Warn("volume-doubtful", "volume", "", found, "data of PostgreSQL, unless the disk is a new one",
		"check whether a volume with whole data should be mounted there or above")
}

// cloneObstacle returns why pg_basebackup cannot create a directory to replace this one, or "" if it can.
func (j *checker) cloneObstacle() string {
	if j.SQLErr == nil && j.UpstreamSQL.Tablespaces > 0 {
		return fmt.Sprintf("the primary has %s, for which pg_basebackup would need empty directories here",
			console.Plural(j.UpstreamSQL.Tablespaces, "tablespace"))
	}
	return DataOutside(j.DataDirState.Elsewhere)
}

// DataOutside describes the part of the data that is outside the data directory, or returns "".
func DataOutside(d newdata.Elsewhere) string {
	switch {
	case d.WALLink != "":
		return "pg_wal is a link to " + d.WALLink
	case d.Tablespaces > 0:
		return console.Plural(d.Tablespaces, "tablespace") + " outside of the data directory"
	}
	return ""
}

// Slack is the space that a copy needs beyond the measured size: the WAL that is written meanwhile, and what a rewind
// fetches.
const Slack = 256 << 20

// roomForFallback checks that there is space for the new copy that replaces a failed rewind in place.
func (j *checker) roomForFallback() {
	d := j.DataDirState
	if j.NoClone != "" || !d.Sized {
		return
	}
	size, _ := j.copySize()
	need, free := size+2*d.Own+Slack, d.Free+d.Left
	if j.NoRoom = free < need; j.NoRoom && free+d.Size < need {
		j.NoClone = fmt.Sprintf("%s would be free without the old data, and about %s are needed",
			console.Bytes(free+d.Size), console.Bytes(need))
		j.Warn("no-room-instead", "space", "", j.NoClone+" for a new copy", "room for a new copy, if pg_rewind fails",
			"free disk space")
	}
}

// copySize returns the size of a new copy in bytes. If the primary's size is unknown, it uses that of the local data.
func (j *checker) copySize() (size uint64, known bool) {
	j.BySize = true
	if j.UpstreamSize > 0 {
		return j.UpstreamSize, true
	}
	return j.DataDirState.Size, j.DataDirState.Sized && j.DataDirState.Exists
}

func (j *checker) space() {
	d := j.DataDirState
	j.Bytes = d.Size
	sized := d.Sized && d.Exists
	if j.Way == ByClone {
		j.Bytes, sized = j.copySize()
	}
	todo := "free disk space"
	if d.Unfinished && !d.Exists {
		todo += ", but leave " + d.Work + "/own, this node's own files"
	}
	if !j.options.Discard && d.Exists {
		todo += ", or: " + j.inPlaceCommand()
	}
	need, free := j.Bytes+2*d.Own+Slack, d.Free+d.Left // this node's own files are saved, and copied back from there
	if !sized {
		j.Bytes = 0
		j.Warn("room-unknown", "space", "", console.Bytes(free)+" are free; how much is needed is not known",
			"enough: on a full disk the copy fails, and nothing is changed", "")
		return
	}
	if j.NoRoom = j.options.Discard && free < need; j.NoRoom {
		j.DropFirst, free = j.Way == ByClone, free+d.Size
	}
	if j.DropFirst && d.Exists && j.SQLErr != nil {
		todo := "pgsqlms check; pg_hba.conf on " + j.Source + "; or free disk space"
		if j.mayAnswer() {
			todo = "try again; or free disk space"
		}
		j.Fail("tablespaces-unknown", "tablespaces", "", j.Source+" does not say whether it has any: "+
			console.FirstLine(j.SQLErr),
			"an answer before the old data are removed: pg_basebackup would fail with tablespaces", todo)
	}
	j.must("no-room", "space", free >= need, console.Bytes(free)+" are free",
		"about "+console.Bytes(need)+" in "+ParentOf(d.DataDir), todo)
}

func ParentOf(path string) string {
	if n := strings.LastIndexByte(path, '/'); n > 0 {
		return path[:n]
	}
	return "/"
}

// notMounted refuses the rejoin for a volume of /etc/fstab that is missing.
func (j *checker) notMounted(point, expected string) {
	j.Fail("volume-not-mounted", "volume", "", point+" is in /etc/fstab, and nothing is mounted there", expected,
		"mount "+shell.Word(point)+"; or, if the volume no longer exists, remove its line from /etc/fstab")
}
