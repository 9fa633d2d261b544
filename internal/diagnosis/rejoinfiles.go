package diagnosis

import (
	"fmt"
	"path"
	"slices"

	"pgsqlms/internal/console"
	"pgsqlms/internal/pg/rejoin"
	"pgsqlms/internal/probe"
	"pgsqlms/internal/shell"
)

// filesCheck is the name of the check for files on which pg_rewind or pg_basebackup would fail.
const filesCheck = "files"

// ObstaclesText names the first of the obstacles in a data directory, and counts the others. dir is empty for another node's.
func ObstaclesText(all []rejoin.Obstacle, dir, user string) string {
	text := all[0].Text(dir, user)
	if len(all) > 1 {
		text += fmt.Sprintf(" (and %s)", console.Plural(len(all)-1, "other file"))
	}
	return text
}

// SourceObstaclesText is ObstaclesText for the primary's data directory.
func SourceObstaclesText(all []rejoin.Obstacle, source, user string) string {
	return "in the data directory of " + source + ", " + ObstaclesText(all, "", user)
}

// SourceObstacleToDo returns the remedy for an obstacle on the primary.
func SourceObstacleToDo(o rejoin.Obstacle, source, user string) string {
	return "on " + source + ", " + obstacleToDo(o, user)
}

// obstacleToDo has no command: root's chown follows a link that the system user may have put there.
func obstacleToDo(o rejoin.Obstacle, user string) string {
	name := shell.Word(path.Base(o.Path))
	switch o.Kind {
	case rejoin.Special:
		return "move " + name + " out of the data directory; for PostgreSQL's own socket, change unix_socket_directories"
	case rejoin.Doubtful, rejoin.Unopenable:
		return "move " + name + " out of the data directory"
	case rejoin.Stuck:
		return "let " + user + " change " + name + " (see ls -ld and lsattr -d), or move it away"
	case rejoin.Unreadable, rejoin.ReadOnly:
	}
	return "give " + name + " to " + user + " with the right to read and write, or move it away"
}

// files refuses a repair that would fail halfway, on a file of the primary or of this node.
func (j *rejoinChecker) files() {
	if j.Way == BySweep {
		return
	}
	user := j.Instance.User.Name
	if j.Way == ByRewind || j.Backup == "" {
		j.sourceFiles(user)
	}
	d := j.DataDirState
	if all := slices.DeleteFunc(slices.Clone(d.Files.Obstacles), j.isHarmless); len(all) > 0 {
		j.fail("files-in-the-way", filesCheck, "", ObstaclesText(all, d.DataDir, user), "files that the repair can read, change and remove", obstacleToDo(all[0], user))
	}
}

func (j *rejoinChecker) sourceFiles(user string) {
	all, err := j.SourceFiles.Get()
	if probe.Failure(err) != nil {
		j.fail("source-files-untried", filesCheck, "", "the files of "+j.Source+" could not be tried: "+console.FirstLine(err), "an answer before the first change", "try again")
	}
	if all = rejoin.AgainstClone(all); len(all) > 0 {
		j.fail("source-files-unreadable", filesCheck, "", SourceObstaclesText(all, j.Source, user),
			"files that PostgreSQL can read: pg_rewind and pg_basebackup would fail halfway", SourceObstacleToDo(all[0], j.Source, user))
	}
	if j.BackupErr != nil {
		j.fail("source-gives-no-backup", "connection", "", j.Source+" refuses "+console.FirstLine(j.BackupErr), "two connections and a temporary slot, for pg_basebackup",
			"raise max_wal_senders and max_replication_slots on "+j.Source+", or free one of each")
	}
}

// isHarmless reports whether the planned repair gets past an obstacle in this node's data directory. ownFiles checks that the
// node's own files can be read; pg_rewind never sees those that it could not write over.
func (j *rejoinChecker) isHarmless(o rejoin.Obstacle) bool {
	switch {
	case o.IsLostAndFound():
		return true // see roomInPlace
	case o.Kind == rejoin.Stuck:
		return !j.NoCopy && !j.DropFirst
	case !o.IsData():
		return true
	}
	return j.Way != ByRewind && (!j.WayBack || o.Kind != rejoin.Unreadable)
}

// shownObstacles is how many files check names.
const shownObstacles = 10

// copyableFiles names this node's files on which a repair or a join would fail. Any node may become the source or the target.
func (j *checker) copyableFiles() {
	const todo = "check again; it takes long with very many files"
	found, err := j.Files.Get()
	if j.SpaceErr == nil { // SpaceErr would have the same cause
		j.unanswered("files-unasked", filesCheck, "whether pg_rewind and pg_basebackup can copy all files", err, todo)
	}
	if err != nil {
		return
	}
	user, all := j.Instance.User.Name, found.Obstacles
	if d, err := j.Repair.Layout.Get(); err == nil { // repairLayout names that one
		all = slices.DeleteFunc(slices.Clone(all), func(o rejoin.Obstacle) bool { return path.Join(d.DataDir, o.Path) == d.Unreadable })
	}
	for n, o := range all[:min(len(all), shownObstacles)] {
		text := o.Text(j.Instance.DataDir, user)
		if n == shownObstacles-1 {
			text = ObstaclesText(all[n:], j.Instance.DataDir, user)
		}
		j.warn("file-in-the-way", filesCheck, j.Node, text, obstacleExpected(o), obstacleToDo(o, user))
	}
	switch {
	case !found.Complete:
		j.notAsked("files-not-all-seen", filesCheck, j.Node, "there are too many files to try them all in time", "pgsqlms rejoin --clone --dry-run, on a standby, which tries them all")
	case len(found.Obstacles) == 0:
		j.pass(filesCheck, j.Node, "pg_rewind and pg_basebackup can copy all files")
	}
}

func obstacleExpected(o rejoin.Obstacle) string {
	switch {
	case o.Kind == rejoin.ReadOnly, o.Kind == rejoin.Stuck:
		return "files that a repair of this node can change"
	case o.StopsClone():
		return "files that PostgreSQL can read: otherwise no node can be repaired, or join, while this one is the primary"
	}
	return "files that pg_rewind can copy: otherwise no node can be rewound while this one is the primary"
}
