package diagnosis

import (
	"fmt"
	"path"

	"pgsqlms/internal/pg/rejoin"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// ObstaclesText names the first of the obstacles in a data directory, and counts the others. dir is empty for another
// node's.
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
	return "on " + source + ", " + ObstacleToDo(o, user)
}

// ObstacleToDo has no command: root's chown follows a link that the system user may have put there.
func ObstacleToDo(o rejoin.Obstacle, user string) string {
	name := shell.Word(path.Base(o.Path))
	switch o.Kind {
	case rejoin.Special:
		return "move " + name +
			" out of the data directory; for PostgreSQL's own socket, change unix_socket_directories"
	case rejoin.Doubtful, rejoin.Unopenable:
		return "move " + name + " out of the data directory"
	case rejoin.Stuck:
		return "let " + user + " change " + name + " (see ls -ld and lsattr -d), or move it away"
	case rejoin.Unreadable, rejoin.ReadOnly:
	}
	return "give " + name + " to " + user + " with the right to read and write, or move it away"
}
