// Package tiers divides the tests between "make test" and "make test-full": by quick.txt, and by Full. It also tests the
// runner of the latter, tools/test-full.sh.
package tiers
