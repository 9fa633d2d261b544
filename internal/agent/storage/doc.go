// Package storage detects a primary whose storage hangs, and ends it without writing to that storage.
//
// Such a primary still answers the monitor, but no commit completes. Two signs together distinguish it from one that is idle, slow
// or waiting for a standby: its WAL does not grow, and the same process stays in the same wait for storage.
//
// It can be neither shut down nor restarted. So the monitor fails with a hard error, which makes Pacemaker promote another node,
// and creates the runtime file ".hung". While that file exists, later actions kill PostgreSQL instead of shutting it down.
package storage
