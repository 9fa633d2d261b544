// Package datadir reads and changes a data directory without a connection: pg_control, histories, WAL, archive marks,
// signal files, and the settings that a start would use.
//
// Everything below the data directory belongs to the system user, who may have put a link, a FIFO or a huge file there.
// It is opened as that user, never as root, and read only if it is a regular file of a sensible size.
package datadir
