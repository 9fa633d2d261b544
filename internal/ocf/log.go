package ocf

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/secret"
)

// Logger writes the agent's messages where resource-agents' ocf_log would. On a terminal they go only to standard
// error. Otherwise they go to syslog if HA_LOGFACILITY names a facility, and to the file HA_LOGFILE. If there is
// neither, or the file cannot be written in time, they go to standard error, which Pacemaker logs. Debug lines are
// written only with the debug setting: see Debugging.
//
// A log that cannot be written never fails or delays an action, even on hung storage: Pacemaker's log is on a disk, and
// an agent that is blocked on it cannot be killed. Call Close when done.
type Logger struct {
	stderr   io.Writer
	writing  sync.Mutex // for stderr: the steps of an action run side by side
	source   string     // the agent and its resource, as in pgsqlms(pgsqld)
	tag      string     // the same with the process ID
	terminal bool
	facility int              // syslog's number, -1 for none
	file     *runner.Appender // nil for none
	debug    bool
	echo     bool // a person waits for the debug output, so standard error gets each line, too
}

const ReasonPrefix = "ocf-exit-reason:"

// logWait limits the wait for a syslog daemon that does not read its socket, for a full pipe to the file's writer, and
// for that writer's exit.
const logWait = 100 * time.Millisecond

// NewLogger returns a Logger whose destinations come from environ. terminal says whether stderr is a terminal.
func NewLogger(agent, instance string, environ []string, stderr io.Writer, terminal bool) *Logger {
	env := environment(environ)
	l := &Logger{
		stderr:   stderr,
		source:   agent + "(" + instance + ")",
		tag:      fmt.Sprintf("%s(%s)[%d]", agent, instance, os.Getpid()),
		terminal: terminal,
		facility: syslogFacility(env["HA_LOGFACILITY"]),
		debug: env["HA_debug"] != "" && env["HA_debug"] != "0" ||
			IsTrue(cmp.Or(env["OCF_TRACE_RA"], env["OCF_RESKEY_trace_ra"])),
	}
	l.echo = l.debug && env["OCF_TRACE_FILE"] == "/dev/stderr"
	if path := env["HA_LOGFILE"]; path != "" {
		l.file = runner.NewAppender(path, logWait)
	}
	return l
}

// Close waits at most logWait until the logged lines are in the file.
func (l *Logger) Close() {
	if l.file != nil {
		l.file.Close()
	}
}

// ReleaseFile releases the log file until the next line is written.
func (l *Logger) ReleaseFile() {
	if l.file != nil {
		l.file.Release()
	}
}

// The severities of syslog (RFC 5424, 6.2.1) that resource-agents uses.
const (
	severityErr     = 3
	severityWarning = 4
	severityInfo    = 6
	severityDebug   = 7
)

// Errorf logs what made an action fail.
func (l *Logger) Errorf(format string, args ...any) { l.write(severityErr, "ERROR", format, args) }

// Warnf logs what an administrator should look at.
func (l *Logger) Warnf(format string, args ...any) {
	l.write(severityWarning, "WARNING", format, args)
}

// Infof logs a step of an action.
func (l *Logger) Infof(format string, args ...any) { l.write(severityInfo, "INFO", format, args) }

// Debugging reports whether debug lines are wanted: by HA_debug, or by the variable or the parameter that has a shell
// agent traced. crm_resource --force-* sets HA_debug=1 for -V, OCF_TRACE_RA=1 for -VV, and always
// OCF_TRACE_FILE=/dev/stderr (set_agent_environment in crm_resource_runtime.c). pcs passes -VV for --full.
func (l *Logger) Debugging() bool { return l.debug }

// Result logs, as a debug line, why an action returns an exit code.
func (l *Logger) Result(r Request, code ExitCode, why string) {
	l.Debugf("%s returns %d (%s): %s", r.Action, int(code), code, why)
}

// Debugf logs a detail, if Debugging.
func (l *Logger) Debugf(format string, args ...any) {
	if l.debug {
		l.write(severityDebug, "DEBUG", format, args)
	}
}

// ExitReason tells Pacemaker, and so crm_mon, why the action failed, and logs it as an error. Pacemaker uses the last
// such line.
func (l *Logger) ExitReason(reason string) {
	reason = oneLine(reason)
	l.Errorf("%s", reason)
	l.toStderr(ReasonPrefix + reason)
}

// Degraded tells Pacemaker what is wrong with an instance that still runs. Each monitor repeats that, so it is not
// logged here.
func (l *Logger) Degraded(reason string) {
	l.toStderr(ReasonPrefix + oneLine(reason))
}

func (l *Logger) toStderr(line string) {
	l.writing.Lock()
	defer l.writing.Unlock()
	fmt.Fprintln(l.stderr, line)
}

func (l *Logger) write(severity int, level, format string, args []any) {
	text := level + ": " + oneLine(fmt.Sprintf(format, args...))
	if l.terminal {
		l.toStderr(text)
		return
	}
	logged := l.facility >= 0
	if logged {
		l.toSyslog(severity, text)
	}
	if l.file != nil {
		err := l.file.Write(fmt.Sprintf("%s:\t%s %s\n", l.tag, time.Now().Format("Jan 02 15:04:05"), text))
		logged = logged || err == nil
	}
	if !logged || l.echo {
		l.toStderr(l.tag + ": " + text)
	}
}

func (l *Logger) toSyslog(severity int, text string) {
	conn, err := net.DialTimeout("unixgram", "/dev/log", logWait)
	if err != nil {
		return
	}
	defer conn.Close()
	_ = conn.SetWriteDeadline(time.Now().Add(logWait))
	fmt.Fprint(conn, l.syslogLine(severity, text))
}

// syslogLine has the same identifier for all agents and resources, because journalctl -t compares it whole.
func (l *Logger) syslogLine(severity int, text string) string {
	return fmt.Sprintf("<%d>%s pgsqlms[%d]: %s: %s", l.facility<<3|severity, time.Now().Format(time.Stamp), os.Getpid(),
		l.source, text)
}

// syslogFacility returns the number of a facility (RFC 5424, 6.2.1), or -1 for an unknown name.
func syslogFacility(name string) int {
	names := []string{"kern", "user", "mail", "daemon", "auth", "syslog", "lpr", "news", "uucp",
		"cron", "authpriv", "ftp"}
	for i, known := range names {
		if name == known {
			return i
		}
	}
	if n, ok := strings.CutPrefix(name, "local"); ok && len(n) == 1 && n[0] >= '0' && n[0] <= '7' {
		return 16 + int(n[0]-'0')
	}
	return -1
}

// oneLine makes arbitrary text safe for a log line, a terminal and the cluster's XML. A newline becomes a semicolon,
// and anything unprintable or not UTF-8 a question mark. PostgreSQL's owner controls its messages, and could otherwise
// write to root's terminal. Passwords are hidden.
func oneLine(s string) string {
	lines := strings.FieldsFunc(s, func(r rune) bool { return r == '\n' || r == '\r' })
	return strings.Map(func(r rune) rune {
		if r == utf8.RuneError || !unicode.IsPrint(r) {
			return '?'
		}
		return r
	}, secret.Hide(strings.Join(lines, "; ")))
}
