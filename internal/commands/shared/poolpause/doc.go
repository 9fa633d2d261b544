// Package poolpause has the clients of PgBouncer wait during a switchover or a restart, by a process that resumes them
// however the command ends.
package poolpause
