package report

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/resource/parameters"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/runner"
)

// source reads one log into an excerpt.
type source struct {
	name string // for people
	read func(context.Context, *excerpt) error
}

// reducedBy returns the source with only what reduce leaves of each message; with all, if reduce is nil.
func (s source) reducedBy(reduce reducer) source {
	return source{s.name, func(ctx context.Context, e *excerpt) error {
		e.reduce = reduce
		return s.read(ctx, e)
	}}
}

func syslogIdent(values map[string]string) string { return cmp.Or(values["syslog_ident"], "postgres") }

func (c *collector) addLogs(ctx context.Context, resource string, i survey.Instance, s serverFiles, corosync file) {
	dirs, ident := survey.SystemJournals(c.Environ), syslogIdent(s.values)
	var ofFile, ofSyslog reducer
	if !c.userData {
		words := c.readServerWords(ctx, i, s.values)
		ofFile, ofSyslog = words.ofFile, words.ofSyslog
	}
	if resource != "" {
		c.addLog(ctx, "agent.journal", agentJournal(dirs, resource))
	}
	pacemakerLog := survey.PacemakerLog()
	corosyncLog := "/var/log/corosync/corosync.log"
	for line := range strings.Lines(corosync.text) {
		if path, found := strings.CutPrefix(strings.TrimSpace(line), "logfile:"); found {
			corosyncLog = strings.TrimSpace(path)
		}
	}
	c.addLog(ctx, "pacemaker.log", rotated(c.root+pacemakerLog).source())
	c.addLog(ctx, "corosync.log", rotated(c.root+corosyncLog).source())
	if i.Instance != nil {
		output := rotated(filepath.Join(dirs.Dir, journal.FileName(resource)+".log"))
		output.user, output.zone = i.User, serverZone(s.values) // only root may list the directory
		c.addLog(ctx, "postgresql-output.log", output.source().reducedBy(ofFile))
		if collects, _ := parameters.Boolean(s.values["logging_collector"]); collects {
			c.addLog(ctx, "postgresql.log", collectorFiles(i, s.values).source().reducedBy(ofFile))
		}
	}
	if journalctl := c.root + "/usr/bin/journalctl"; exists(journalctl) {
		query := func(matches ...string) source { // PostgreSQL runs in Pacemaker's unit
			return program(journalctl, append(matches, "--quiet", "--all", "--output=short-iso-precise",
				"--since=@"+strconv.FormatInt(c.from.Unix(), 10), "--until=@"+strconv.FormatInt(c.to.Unix()+1, 10))...,
			).reducedBy(ofSyslog)
		}
		c.addLog(ctx, "journal.log", query("--unit=pacemaker", "--unit=corosync*", "--unit=sbd"))
		c.addLog(ctx, "kernel.log", query("_TRANSPORT=kernel")) // unlike --dmesg, also from before a reset
		if strings.Contains(strings.ToLower(s.values["log_destination"]), "syslog") {
			c.addLog(ctx, "postgresql-journal.log", query("--identifier="+ident))
		}
	} else {
		c.addLog(ctx, "kernel.log", program(c.root+"/bin/dmesg", "--time-format=iso"))
	}
	for _, name := range []string{"syslog", "messages"} { // the journal may not have survived a reset
		if syslog := rotated(c.root + "/var/log/" + name); exists(filepath.Join(syslog.dir, name)) {
			syslog.tags = []string{"pacemaker", "corosync", "sbd", "pgsqlms", "kernel:", ident + "["}
			c.addLog(ctx, name+".log", syslog.source().reducedBy(ofSyslog))
		}
	}
}

// addLog adds what can be read of a log in time.
func (c *collector) addLog(ctx context.Context, name string, from source) {
	w := c.window
	e, err := within(ctx, logWait, from.name, func(ctx context.Context) (*excerpt, error) {
		e := &excerpt{window: w}
		err := from.read(ctx, e)
		if ctx.Err() != nil {
			err = errors.New("gave up after its timeout, which --query-timeout extends")
		}
		return e, err
	})
	name = "logs/" + name
	if c.miss(name, err) && (e == nil || e.size == 0) {
		return
	}
	e.trim(e.most)
	e.size = 0
	var texts []string
	for _, m := range e.messages {
		texts = append(texts, m.text)
	}
	for n, text := range texts {
		if ctx.Err() != nil {
			return
		}
		if e.reduce != nil {
			text = e.reduce(texts[n:])
		}
		e.messages[n].text = c.filter.Hide(text)
		e.size += len(e.messages[n].text)
	}
	item := Item{Name: name, Source: c.filter.Hide(from.name), Cut: err != nil}
	c.parts = append(c.parts, part{Item: item, log: e})
}

func agentJournal(dirs survey.Journals, resource string) source {
	path, recent := journal.Path(dirs.Dir, resource), journal.RecentPath(dirs.Recent, resource)
	return source{path, func(_ context.Context, e *excerpt) error {
		entries, err := journal.Read(path, recent)
		for _, entry := range entries {
			line, _ := json.Marshal(entry) // it was read from JSON
			e.add(entry.Time, string(line)+"\n")
		}
		return err
	}}
}

// program returns the log that a program prints.
func program(path string, args ...string) source {
	return source{filepath.Base(path), func(ctx context.Context, e *excerpt) error {
		r, w, err := os.Pipe()
		if err != nil {
			return err
		}
		defer r.Close()
		ended := make(chan error, 1)
		go func() {
			defer w.Close()
			out, err := runner.Run(ctx, runner.Cmd{Path: path, Args: args, Stdout: w})
			if err == nil && out.Code != 0 {
				err = fmt.Errorf("%s exited with %d: %s", path, out.Code, runner.FirstLine(out.Stderr))
			}
			ended <- err
		}()
		err = e.readStream(ctx, r, clock{time.Local, time.Now()})
		_, _ = io.Copy(io.Discard, r) // so that the program can end
		return cmp.Or(err, <-ended)
	}}
}

// logFiles are the files of one log.
type logFiles struct {
	dir      string
	patterns []string
	lister   runner.User // who reads the directory
	user     runner.User // who reads the files
	zone     *time.Location
	tags     []string // of a syslog: how the names of the wanted programs begin
}

// rotated returns a log with its rotated files, which this process's user reads.
func rotated(path string) logFiles {
	me := runner.User{UID: uint32(os.Geteuid())}
	return logFiles{
		dir: filepath.Dir(path), patterns: []string{filepath.Base(path) + "*"}, lister: me, user: me, zone: time.Local,
	}
}

// collectorFiles returns the files of PostgreSQL's logging collector, in each format.
func collectorFiles(i survey.Instance, values map[string]string) logFiles {
	pieces := strings.Split(cmp.Or(values["log_filename"], "postgresql-%Y-%m-%d_%H%M%S.log"), "%")
	for n, piece := range pieces[1:] {
		pieces[n+1] = piece[min(1, len(piece)):]
	}
	name := strings.Join(pieces, "*")
	stem := strings.TrimSuffix(name, ".log")
	return logFiles{
		dir: inDataDir(i, cmp.Or(values["log_directory"], "log")), lister: i.User, user: i.User,
		patterns: []string{name + "*", stem + ".csv*", stem + ".json*"}, zone: serverZone(values),
	}
}

// serverZone returns the zone of the times in PostgreSQL's log.
func serverZone(values map[string]string) *time.Location {
	if zone, err := time.LoadLocation(values["log_timezone"]); err == nil {
		return zone
	}
	return time.Local
}

func (l logFiles) source() source {
	name := filepath.Join(l.dir, l.patterns[0])
	return source{name, func(ctx context.Context, e *excerpt) error {
		var found []os.FileInfo
		err := runner.AsUser(l.lister, func() (err error) { found, err = l.list(); return err })
		if err == nil && len(found) == 0 {
			return fmt.Errorf("there is no %s", name)
		}
		if l.tags != nil {
			e.wanted = l.hasTag
		}
		for n, info := range found {
			if e.file = -n; !info.ModTime().Before(e.from) {
				err = errors.Join(err, l.read(ctx, info, e))
			}
		}
		return err
	}}
}

// list returns the files, the newest first.
func (l logFiles) list() (found []os.FileInfo, err error) {
	names, err := safefile.ListNames(l.dir)
	for _, name := range names {
		if slices.ContainsFunc(l.patterns, func(p string) bool { is, _ := filepath.Match(p, name); return is }) {
			info, statErr := os.Lstat(filepath.Join(l.dir, name))
			if err = errors.Join(err, statErr); statErr == nil {
				found = append(found, info)
			}
		}
	}
	slices.SortFunc(found, func(a, b os.FileInfo) int {
		return cmp.Or(b.ModTime().Compare(a.ModTime()), strings.Compare(a.Name(), b.Name()))
	})
	return found, err
}

func (l logFiles) read(ctx context.Context, info os.FileInfo, e *excerpt) error {
	path := filepath.Join(l.dir, info.Name())
	if !info.Mode().IsRegular() {
		return fmt.Errorf("%s is %s, expected a regular file", path, safefile.Kind(info.Mode()))
	}
	if slices.Contains([]string{".xz", ".zst", ".bz2", ".lz4"}, filepath.Ext(path)) {
		return fmt.Errorf("%s is compressed, but not with gzip", path)
	}
	var f *os.File
	err := runner.AsUser(l.user, func() (err error) { f, err = safefile.Open(path, os.O_RDONLY, 0); return err })
	if err != nil {
		return err
	}
	defer f.Close()
	if err := e.readFile(ctx, f, info.Size(), clock{l.zone, info.ModTime()}); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// hasTag reports whether a line of a syslog is from one of the wanted programs.
func (l logFiles) hasTag(line string) bool {
	for word := range strings.FieldsSeq(line) {
		if strings.HasSuffix(word, ":") {
			return slices.ContainsFunc(l.tags, func(tag string) bool { return strings.HasPrefix(word, tag) })
		}
	}
	return false
}
