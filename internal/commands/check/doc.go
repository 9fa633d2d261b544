// Package check implements pgsqlms check. The files facts*.go query what a survey lacks, conditions.go lists what only
// this command checks, and check.go has the view.
package check
