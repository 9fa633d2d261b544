// Package procedure is what the commands that change the cluster share: the sequence of plan, confirmation, recheck and
// execution (Run), and their waits.
package procedure
