// Package assembly builds the parts of the agent and composes their state file. Only package agent and tests import it.
package assembly
