// Package state reads and writes the files that the agent's processes on one node share. They are in the run-time
// directory of resource-agents, and do not survive a reboot.
//
// Store holds the state file, and merges the changes of concurrent processes field by field. Each package gets only its
// own Section.
package state
