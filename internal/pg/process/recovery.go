package process

import (
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// Recovery is what /proc shows of a server's recovery. That needs no connection.
type Recovery struct {
	Startup int // the startup process; zero if there is none
	// Waits is set if that waits for events: for more WAL, or for the end of recovery_min_apply_delay.
	Waits bool
	// Receiver is set if a WAL receiver runs, which is started only at the end of the local WAL. Streams is set if that has been
	// sent WAL, and has not come to the end of the timeline.
	Receiver, Streams bool
}

// Recovery returns what the startup process and the WAL receiver are doing at this moment.
func (t *Table) Recovery() (Recovery, error) {
	found, err := t.recoveryProcesses()
	if err != nil || found.startup == 0 {
		return Recovery{}, err
	}
	r := Recovery{Startup: found.startup, Receiver: found.receiver != 0}
	base := filepath.Join(t.proc, strconv.Itoa(found.startup))
	if status, err := readStatus(base); err == nil {
		r.Waits = (status.state == 'S' || status.stopped()) && waitsForEvents(base)
	}
	if r.Receiver {
		r.Streams = t.streams(found.receiver)
	}
	return r, nil
}

// streams reports whether a WAL receiver streams. Its title says so only after it has flushed new WAL, and it has no file open at the
// end of a segment (XLogWalRcvFlush and XLogWalRcvClose in walreceiver.c).
func (t *Table) streams(receiver int) bool {
	if _, doing := parseTitle(t.title(receiver)); strings.HasPrefix(doing, "streaming") {
		return true
	}
	file := t.openSegment(receiver)
	if file == "" { // where root may not look, as in a container
		_ = t.asRunner(func() error { file = t.openSegment(receiver); return nil })
	}
	return file != ""
}

// EndReceiver terminates the WAL receiver, if one runs, and reports whether it did.
func (t *Table) EndReceiver() (bool, error) {
	r, err := t.recoveryProcesses()
	if err != nil || r.receiver == 0 {
		return false, err
	}
	return true, t.Signal(syscall.SIGTERM, r.receiver)
}
