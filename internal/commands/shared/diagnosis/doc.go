// Package diagnosis defines each condition that several commands share: how it is found in a survey, its message, its
// remedy, its severity, and what it blocks. The commands are views of that list (condition.go), to which each can add
// its Own. The package does no I/O, and has no clock.
package diagnosis
