// Package agent runs the actions of the resource agent and its background processes. Each action has a file, and puts
// the steps of the packages below this one in order. It keeps no state of its own.
//
// An action returns an exit code and an error. For a monitor, 7 (stopped) and 8 (running, promoted) are results and not
// errors. Any other code but success comes with an error, whose text becomes the exit reason.
package agent
