// Package standby is the monitor of a standby that answers.
//
// As a rule, a standby that streams costs no further query. For one that does not, the monitor finds out whether there
// is a primary. Only a primary hands out promotion scores, and Pacemaker promotes no node without one. So if no node
// has a score, because the whole cluster was down or an election waits for a vote, the standbys' monitors hold an
// election. Otherwise the monitor asks the primary why it does not stream, and applies a remedy or shows the reason.
//
// Step is the one pure function that decides, and Monitor.run is its driver. The package owns the counters in State.
package standby
