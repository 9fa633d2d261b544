// Package cli is one call of a command: its arguments, its exit code, its output as text or JSON, and the constraint
// that it must remove however it ends.
package cli
