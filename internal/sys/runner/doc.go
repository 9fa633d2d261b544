// Package runner runs programs, and work of this process, as a given user. It is the only place from which the agent
// starts a program.
//
// Every program gets a clean environment, no input, and limits on its output and run time. Everything that belongs to
// the PostgreSQL system user is accessed with that user's credentials, never with root's.
package runner
