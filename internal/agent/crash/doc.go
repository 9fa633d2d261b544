// Package crash handles a postmaster that was killed: by a restart in place, a takeover by a standby, or a report to Pacemaker.
package crash
