// Package score is the only writer of promotion scores. Pacemaker promotes the node with the highest one, and never a
// node with a negative one.
//
// While there is a primary, its monitors write the scores that election.Scores computes from pg_stat_replication. Every
// other change is an Event, and For says which score it leads to. Each change makes Pacemaker abort its transition and
// compute a new one, so scores are written as seldom as possible.
package score
