// Package background names the processes in which this program runs beside an action or a command, and starts them.
// Their table is in package agent.
package background
