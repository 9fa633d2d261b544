// Package tiers tells a test whether it may take its long form. It also tests the list of the tests' parts and their
// runner, tools/test-parts.sh and tools/run-parts.sh.
package tiers
