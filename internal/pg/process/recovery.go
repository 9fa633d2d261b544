package process

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"pgsqlms/internal/pg/textparse"
)

// Recovery is what /proc shows of a server's recovery. That needs no connection.
type Recovery struct {
	Startup int // the startup process; zero if there is none
	// Waits is set if that waits for events: for more WAL, or for the end of recovery_min_apply_delay.
	Waits bool
	// Receiver is set if a WAL receiver runs, which is started only at the end of the local WAL. Streams is set if that
	// has been sent WAL, and has not come to the end of the timeline.
	Receiver, Streams bool
	ReceiverAge       time.Duration
	// BytesRead is how much the startup process has read, of WAL and of data files; zero if the kernel does not say.
	BytesRead uint64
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
		r.Streams, r.ReceiverAge = t.streams(found.receiver), t.RunsFor(found.receiver)
	}
	_ = t.inspect(func() bool { r.BytesRead = bytesRead(base); return r.BytesRead > 0 })
	return r, nil
}

// bytesRead returns rchar of /proc/PID/io, see proc(5).
func bytesRead(base string) uint64 {
	text, _ := os.ReadFile(filepath.Join(base, "io"))
	n, _ := strconv.ParseUint(strings.TrimSpace(strings.Join(textparse.Labelled(string(text))["rchar"], "")), 10, 64)
	return n
}

// streams reports whether a WAL receiver streams. Its title says so only after it has flushed new WAL, and it has no
// file open at the end of a segment (XLogWalRcvFlush and XLogWalRcvClose in walreceiver.c).
func (t *Table) streams(receiver int) bool {
	if _, doing := parseTitle(t.title(receiver)); strings.HasPrefix(doing, "streaming") {
		return true
	}
	var file string
	_ = t.inspect(func() bool { file = t.openSegment(receiver); return file != "" })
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
