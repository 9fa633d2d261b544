package pg

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/serverlog"
)

const (
	// maxLogRead is how much of a log's end is searched for the error.
	maxLogRead = 64 << 10
	// collectorWait bounds the wait for the logging collector after the postmaster's exit.
	collectorWait = time.Second
)

// exitReasonSince returns why a server exited, from its output in LogPath after offset; empty if it finds no reason. After its
// first steps, a server with logging_collector writes to a file of its own, which is read if the collector ends within wait.
func (i *Instance) exitReasonSince(offset int64, wait time.Duration) string {
	output := i.logEnd(i.cfg.LogPath, offset)
	if fatal := serverlog.FatalIn(output); fatal != "" || !strings.Contains(output, "redirecting log output") {
		return fatal
	}
	if !i.awaitCollector(wait) {
		return ""
	}
	current, _ := i.readFile("current_logfiles", safefile.MaxSmall)
	for line := range strings.Lines(string(current)) {
		if path, found := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "stderr "); found {
			if !filepath.IsAbs(path) {
				path = i.path(path)
			}
			output = i.logEnd(path, 0)
			return serverlog.FatalIn(output[max(0, strings.LastIndex(output, "starting PostgreSQL")):])
		}
	}
	return ""
}

// awaitCollector reports whether the logging collector exits within wait, which it does as the last of the server's processes.
// The postmaster does not wait for it, so until then its file may lack the error, or end with that of an earlier start.
func (i *Instance) awaitCollector(wait time.Duration) bool {
	for began := time.Now(); time.Since(began) < wait; time.Sleep(5 * time.Millisecond) {
		if processes, err := i.Processes(); err == nil && len(processes.Orphans) == 0 {
			return true
		}
	}
	return false
}

// logEnd reads the end of a log file, from offset at the earliest, as the system user. It returns "" if the file cannot be
// read.
func (i *Instance) logEnd(path string, offset int64) string {
	var text []byte
	_ = i.asUser(func() error {
		f, err := safefile.Open(path, os.O_RDONLY, 0)
		if err != nil {
			return err
		}
		defer f.Close()
		size, err := f.Seek(0, io.SeekEnd)
		if err == nil {
			text, err = io.ReadAll(io.NewSectionReader(f, max(offset, size-maxLogRead), maxLogRead))
		}
		return err
	})
	return string(text)
}
