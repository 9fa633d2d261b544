// Package primary is the monitor's work on a primary that answers.
package primary
