// Package claim settles which process handles a dead postmaster: the watcher or an action. It owns the files .death, .restart
// and .watch.
package claim
