// Package diagnosis defines each condition once: how it is found in a survey, its message, its remedy, its severity, and
// what it blocks. The commands are views of that list (condition.go), and a new condition is one more entry in it. The
// package does no I/O, and has no clock.
package diagnosis
