// Package newdata replaces the data of an instance that can no longer follow its primary: by pg_rewind, by
// pg_basebackup, or from a backup. It works beside the data directory, or in place. It keeps the node's own files, and
// each step can be interrupted. Which way to take is the caller's decision.
//
// A SIGKILL leaves the following behind:
//   - pg_rewind on a copy of the data: the old data, untouched.
//   - pg_rewind with --discard-old, which moves the data into the work directory: no data directory.
//   - pg_basebackup: the old data; none if it had to be removed first for disk space.
//   - Either with --in-place: half-changed data, with the node's own files and its diverged WAL in the work directory.
//
// The next rejoin takes over the constraint and the work directory. It never continues with data in which pg_rewind was
// interrupted.
package newdata
