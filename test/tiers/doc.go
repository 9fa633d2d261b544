// Package tiers tells a test whether it runs in "make test-full". It also tests the runner of that command,
// tools/test-full.sh.
package tiers
