// Package journal collects an action's journal entry, which the commands history and explain read.
package journal
