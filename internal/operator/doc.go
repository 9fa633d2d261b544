// Package operator implements the commands that an administrator runs, in the same binary as the resource agent. Each
// command is in the files that begin with its name.
//
// A command surveys the cluster (package survey), has the result judged (package diagnosis), and prints its view of that as
// text or JSON. A source that does not answer is named in the view; by itself it is never an error of the command. The
// commands that change the cluster share runProcedure.
//
// Text from the cluster and from PostgreSQL is untrusted: unprintable characters are replaced, and it never becomes part of
// a shell command, a pattern or SQL.
package operator
