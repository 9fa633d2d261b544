// Package tiers holds quick.txt, the choice of the slow tests that "make test" runs, and checks that this list
// names only tests that exist.
package tiers
