// Package mixed tests clusters whose nodes do not all have the same agent, as in a migration from PAF or an upgrade:
// one node after the other gets the newest, and then the one from before again.
//
// One test has another PostgreSQL than the lab's instead.
//
// "make lab-test" tries one state of an upgrade, "make matrix" every state.
package mixed
