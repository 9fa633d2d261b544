// Package ballot publishes and reads votes. It owns the attributes lsn_location, ballot, shutdown_lsn, request and witness.
package ballot
