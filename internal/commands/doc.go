// Package commands has the table of the commands that an administrator runs, and reads the command line. Each command
// is a package below it, with its own facts, conditions, plan, execution and view.
//
// A command surveys the cluster (package survey), has the result judged (package diagnosis), and prints its view of
// that as text or JSON. A source that does not answer is named in the view; by itself it is never an error of the
// command. The commands that change the cluster share procedure.Run.
//
// Text from the cluster and from PostgreSQL is untrusted: unprintable characters are replaced, and it never becomes
// part of a shell command, a pattern or SQL.
package commands
