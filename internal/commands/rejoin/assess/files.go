package assess

import (
	"slices"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// FilesCheck is the name of the check for files on which pg_rewind or pg_basebackup would fail.
const FilesCheck = "files"

// files refuses a repair that would fail halfway, on a file of the primary or of this node.
func (j *checker) files() {
	if j.Way == BySweep {
		return
	}
	user := j.Instance.User.Name
	if j.Way == ByRewind || j.Backup == "" {
		j.sourceFiles(user)
	}
	d := j.DataDirState
	if all := slices.DeleteFunc(slices.Clone(d.Files.Obstacles), j.isHarmless); len(all) > 0 {
		j.Fail("files-in-the-way", FilesCheck, "", diagnosis.ObstaclesText(all, d.DataDir, user),
			"files that the repair can read, change and remove", diagnosis.ObstacleToDo(all[0], user))
	}
}

func (j *checker) sourceFiles(user string) {
	all, err := j.SourceFiles.Get()
	if maybe.Failure(err) != nil {
		j.Fail("source-files-untried", FilesCheck, "", "the files of "+j.Source+" could not be tried: "+
			console.FirstLine(err), "an answer before the first change", "try again")
	}
	if all = newdata.AgainstClone(all); len(all) > 0 {
		j.Fail("source-files-unreadable", FilesCheck, "", diagnosis.SourceObstaclesText(all, j.Source, user),
			"files that PostgreSQL can read: pg_rewind and pg_basebackup would fail halfway",
			diagnosis.SourceObstacleToDo(all[0], j.Source, user))
	}
	if j.BackupErr != nil {
		j.Fail("source-gives-no-backup", "connection", "", j.Source+" refuses "+console.FirstLine(j.BackupErr),
			"two connections and a temporary slot, for pg_basebackup",
			"raise max_wal_senders and max_replication_slots on "+j.Source+", or free one of each")
	}
}

// isHarmless reports whether the planned repair gets past an obstacle in this node's data directory. ownFiles checks
// that the node's own files can be read; pg_rewind never sees those that it could not write over.
func (j *checker) isHarmless(o newdata.Obstacle) bool {
	switch {
	case o.IsLostAndFound():
		return true // see roomInPlace
	case o.Kind == newdata.Stuck:
		return !j.NoCopy && !j.DropFirst
	case !o.IsData():
		return true
	}
	return j.Way != ByRewind && (!j.SafetyCopy || o.Kind != newdata.Unreadable)
}

func UnreadableText(user, path string) string {
	return path + " cannot be read by " + user
}

func GiveToUser(user, path string) string {
	return "on every node, " + changeOfOwner(user, path)
}

// changeOfOwner returns the remedy for a path in the instance's directories that another user owns. It has no chown to
// paste: the system user can turn any part of such a path into a link to a directory of the system.
func changeOfOwner(user, path string) string {
	return "move it out of the instance's directories; or make " + user +
		" its owner, if it is the instance's and no link leads elsewhere: namei -l " + shell.Word(path)
}
