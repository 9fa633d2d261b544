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
// first steps, a server with logging_collector writes to a file of its own.
func (i *Instance) exitReasonSince(offset int64) string {
	output := i.logEnd(i.cfg.LogPath, offset)
	if fatal := serverlog.FatalIn(output); fatal != "" || !strings.Contains(output, "redirecting log output") {
		return fatal
	}
	i.awaitCollector()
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

// awaitCollector waits until the logging collector has exited, which it does as the last of the server's processes. The
// postmaster does not wait for it, so its file may still lack the error, or end with that of an earlier start.
func (i *Instance) awaitCollector() {
	for began := time.Now(); time.Since(began) < collectorWait; time.Sleep(5 * time.Millisecond) {
		if processes, err := i.Processes(); err != nil || len(processes.Orphans) == 0 {
			return
		}
	}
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
