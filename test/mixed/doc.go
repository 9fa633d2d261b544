// Package mixed tests clusters whose nodes do not all have the same software: in a migration from PAF and back, in the
// upgrade of the agent from 0.5.0, and in an upgrade of Pacemaker.
//
// One test has another PostgreSQL than the lab's instead.
//
// "make lab-test" tries the upgrade of the agent, "make matrix" the others.
package mixed
