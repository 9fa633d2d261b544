package pg

import (
	"cmp"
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

// exitReason returns why the server exited, from its output in LogPath; empty if it finds no reason. After its first
// steps, a server with logging_collector writes to a file of its own.
func (l *Launched) exitReason() string {
	output := l.instance.logEnd(l.instance.cfg.LogPath, l.offset)
	if fatal := serverlog.FatalIn(output); fatal != "" || !strings.Contains(output, "redirecting log output") {
		return fatal
	}
	complete := l.awaitCollector()
	path := l.instance.collectorFile()
	if path == "" || !complete && !l.wroteTo(path) { // it would end with an earlier start
		return ""
	}
	return serverlog.FatalIn(l.instance.logEnd(path, 0))
}

// CrashReason returns the error that has ended the replay in the server's last run; empty if there is none, or the log
// does not tell.
func (i *Instance) CrashReason() string {
	return serverlog.CrashIn(i.logEnd(cmp.Or(i.collectorFile(), i.cfg.LogPath), 0))
}

// awaitCollector reports whether the logging collector exits in time. The postmaster does not wait for it, so until
// then its file may lack the error. All of the server's processes count: until the collector has set its title, it
// looks like a postmaster.
func (l *Launched) awaitCollector() bool {
	for began := time.Now(); time.Since(began) < l.logWait; time.Sleep(5 * time.Millisecond) {
		if processes, err := l.instance.Processes(); err == nil && !processes.Running() {
			return true
		}
	}
	return false
}

// collectorFile returns the path of the logging collector's file in plain text, or "".
func (i *Instance) collectorFile() string {
	current, _ := i.ReadFile("current_logfiles", safefile.MaxSmall)
	for line := range strings.Lines(string(current)) {
		if path, found := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "stderr "); found {
			if filepath.IsAbs(path) {
				return path
			}
			return i.Path(path)
		}
	}
	return ""
}

// wroteTo reports whether a file was modified since the launch. It asks as the system user.
func (l *Launched) wroteTo(path string) (modified bool) {
	_ = l.instance.AsUser(func() error {
		info, err := os.Stat(path)
		modified = err == nil && info.ModTime().After(l.began)
		return err
	})
	return modified
}

// logEnd reads the end of a log file, from offset at the earliest, as the system user. It returns "" if the file cannot
// be read.
func (i *Instance) logEnd(path string, offset int64) string {
	var text []byte
	_ = i.AsUser(func() error {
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
