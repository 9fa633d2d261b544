// Package state reads and writes the files in which the agent's processes on one node leave things for each other.
package state
