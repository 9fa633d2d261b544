// Package commandtest has what the tests of the commands share: surveys of typical situations, fake tools, and golden
// files.
package commandtest
