// Package standby is the monitor's work on a standby that answers.
package standby
