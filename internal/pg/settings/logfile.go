package settings

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

var logSettings = []string{"logging_collector", "log_directory", "log_filename", "log_destination"}

// checkLogFiles checks that the logging collector can open its files (SysLogger_Start in syslogger.c). A real one would
// write the trial's end into the running server's log.
func (s trialServer) checkLogFiles(values List) error {
	if values["logging_collector"] != "on" {
		return nil
	}
	dir := cmp.Or(values["log_directory"], "/")
	if !filepath.IsAbs(dir) {
		dir = s.DataDir + "/" + dir
	}
	name := withTime(values["log_filename"], time.Now())
	names := []string{name}
	for _, format := range []string{"csv", "json"} {
		if strings.Contains(strings.ToLower(values["log_destination"]), format+"log") {
			names = append(names, strings.TrimSuffix(name, ".log")+"."+format)
		}
	}
	for _, name := range names {
		if err := s.mayLogTo(dir, name); err != nil {
			return rejected([]string{fmt.Sprintf("%s cannot open the log file (%v): log_filename %q is appended to "+
				"log_directory %q, so it should be a name without a directory",
				s.User.Name, cmp.Or(errors.Unwrap(err), err), name, dir)})
		}
	}
	return nil
}

// mayLogTo checks that a file could be opened for appending, and creates nothing there. PostgreSQL creates dir, but
// neither its parents nor a directory in name.
func (s trialServer) mayLogTo(dir, name string) error {
	if _, err := os.Lstat(dir); errors.Is(err, fs.ErrNotExist) {
		parent, _ := filepath.Split(dir)
		if err := unix.Faccessat(unix.AT_FDCWD, parent, unix.W_OK, unix.AT_EACCESS); err != nil {
			return err
		}
		if dir, err = os.MkdirTemp(s.dir, trialPrefix); err != nil { // stands in for the new directory
			return err
		}
	}
	path := dir + "/" + name
	switch info, err := os.Stat(path); {
	case errors.Is(err, fs.ErrNotExist):
		path, _ = filepath.Split(path)
	case err != nil:
		return err
	case info.IsDir():
		return unix.EISDIR
	}
	return unix.Faccessat(unix.AT_FDCWD, path, unix.W_OK, unix.AT_EACCESS)
}

// timeLayouts are the usual escapes of log_filename, and all that yield a slash (strftime.c), as Go writes them.
var timeLayouts = map[string]string{
	"%%": "%", "%Y": "2006", "%y": "06", "%m": "01", "%b": "Jan", "%B": "January", "%d": "02", "%j": "002", "%a": "Mon",
	"%A": "Monday",
	"%H": "15", "%M": "04", "%S": "05", "%F": time.DateOnly, "%T": time.TimeOnly, "%D": "01/02/06", "%x": "01/02/06",
}

// withTime replaces those escapes in a file name.
func withTime(pattern string, t time.Time) string {
	var pairs []string
	for escape, layout := range timeLayouts {
		pairs = append(pairs, escape, t.Format(layout))
	}
	return strings.NewReplacer(pairs...).Replace(pattern)
}
