// Package plan holds the findings and steps of a change to this machine, and makes steps of programs, edits of files
// and changes to the CIB.
package plan
