// Package claim decides which process handles a dead postmaster: the watcher or an action.
//
// The watcher may restart a killed primary in place, and no other node may be promoted while that server can still come
// up. So exactly one process handles a death: the first to create the death file. If that is the watcher, it may start
// the server, and every action waits until it has. If it is an action, the watcher starts nothing. machine.go has the
// states and transitions.
//
// The package owns three files in the runtime directory: .death holds the state, .restart is the temporary file from
// which the watcher creates it, and .watch is locked as long as the watcher lives.
package claim
