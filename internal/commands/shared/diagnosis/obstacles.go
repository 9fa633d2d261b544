package diagnosis

import (
	"fmt"
	"path"

	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// ObstaclesText names the first of the obstacles in a data directory, and counts the others. dir is empty for another
// node's.
func ObstaclesText(all []newdata.Obstacle, dir, user string) string {
	text := all[0].Text(dir, user)
	if len(all) > 1 {
		text += fmt.Sprintf(" (and %s)", console.Plural(len(all)-1, "other file"))
	}
	return text
}

// SourceObstaclesText is ObstaclesText for the primary's data directory.
func SourceObstaclesText(all []newdata.Obstacle, source, user string) string {
	return "in the data directory of " + source + ", " + ObstaclesText(all, "", user)
}

// SourceObstacleToDo returns the remedy for an obstacle on the primary.
func SourceObstacleToDo(o newdata.Obstacle, source, user string) string {
	return "on " + source + ", " + ObstacleToDo(o, user)
}

// ObstacleToDo has no command: root's chown follows a link that the system user may have put there.
func ObstacleToDo(o newdata.Obstacle, user string) string {
	name := shell.Word(path.Base(o.Path))
	switch o.Kind {
	case newdata.Special:
		return "move " + name +
			" out of the data directory; for PostgreSQL's own socket, change unix_socket_directories"
	case newdata.Doubtful, newdata.Unopenable:
		return "move " + name + " out of the data directory"
	case newdata.Stuck:
		return "let " + user + " change " + name + " (see ls -ld and lsattr -d), or move it away"
	case newdata.Unreadable, newdata.ReadOnly:
	}
	return "give " + name + " to " + user + " with the right to read and write, or move it away"
}
