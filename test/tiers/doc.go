// Package tiers holds quick.txt, the choice of the slow tests that "make test" runs, and checks that this list and test/guards.md
// name only tests that exist.
package tiers
