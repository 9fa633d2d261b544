package report

import (
	"cmp"
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wording"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/pattern"
	"pgsqlms/internal/text/secret"
)

// serverWords takes rows and statements out of PostgreSQL's messages, in each of its log formats.
type serverWords struct {
	catalog  *wording.Catalog
	ident    string   // its name in a syslog
	programs []string // whose errors are kept: they write to the server's standard error
}

func (c *collector) readServerWords(ctx context.Context, i survey.Instance, values map[string]string) serverWords {
	w := serverWords{ident: syslogIdent(values), programs: []string{"sh", "postgres", "pg_ctl", "pgsqlms"}}
	for name, value := range values {
		if strings.HasSuffix(name, "_command") {
			for word := range strings.FieldsSeq(value) {
				w.programs = append(w.programs, filepath.Base(word))
			}
		}
	}
	root := c.root
	catalog, err := within(ctx, logWait, i.BinDir, func(context.Context) (*wording.Catalog, error) {
		return readCatalog(root, i, values["lc_messages"])
	})
	if w.catalog = catalog; c.miss("the wording of PostgreSQL's messages, which are hidden without it", err) {
		w.catalog = wording.New(nil, nil)
	}
	return w
}

// readCatalog reads the binaries, and the translations for a locale; those for all, if the environment chooses it.
func readCatalog(root string, i survey.Instance, locale string) (catalog *wording.Catalog, err error) {
	if i.BinDir == "" {
		return nil, errors.New("the directory of its binaries is not known")
	}
	const largest = 256 << 20
	matching := func(patterns ...string) (files [][]byte) {
		for _, p := range patterns {
			paths, _ := filepath.Glob(p)
			for _, path := range paths {
				if file, err := safefile.Read(safefile.Resolve(path), largest); err == nil {
					files = append(files, file)
				}
			}
		}
		return files
	}
	language, _, _ := strings.Cut(locale, "_")
	top, translations := filepath.Dir(i.BinDir), "/share/locale/"+language+"*/LC_MESSAGES/postgres-*.mo"
	err = runner.AsUser(i.User, func() error {
		postgres, err := safefile.Read(safefile.Resolve(i.BinDir+"/postgres"), largest)
		receiver := matching(top+"/lib*/libpqwalreceiver.so", top+"/lib*/*/libpqwalreceiver.so")
		catalog = wording.New(append(receiver, postgres), matching(top+translations, root+"/usr"+translations))
		return err
	})
	return catalog, err
}

var (
	csvRecord = pattern.New(`^\d{4}-\d\d-\d\d [\d:.]+ [\w+-]+,`)
	processID = pattern.New(`\[\d+\]`)

	// syslogHeader matches the time, the host and the program of a line, and the number that PostgreSQL gives it.
	syslogHeader = pattern.New(`^(?:\S*[^\s:] +)+?([^\s\[]+)(?:\[\d+\])?: (\[\d+(-\d+)?\] )?`)

	syslogEscapes = strings.NewReplacer("#012", "\n", "#011", "\t")
)

// ofFile returns the server's own words of the first message, in one of its files.
func (w serverWords) ofFile(from []string) string {
	message := from[0]
	w.catalog = w.catalog.For(from)
	if r, is := parseRecord(message); is {
		return w.ofRecord(r)
	}
	var b strings.Builder
	for _, part := range partsOf(message) {
		program, _, _ := strings.Cut(part, ": ")
		if _, label, _ := w.catalog.Cut(part); label == "" && slices.Contains(w.programs, filepath.Base(program)) {
			b.WriteString(runner.FirstLine(part) + "\n")
		} else {
			b.WriteString(w.ofPart(part))
		}
	}
	return b.String()
}

// partsOf splits a text before each line that does not begin with a tab.
func partsOf(text string) (parts []string) {
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "\t") && len(parts) > 0 {
			parts[len(parts)-1] += line
		} else {
			parts = append(parts, line)
		}
	}
	return parts
}

// ofPart returns the server's own words of a line with those that continue it. Of log_line_prefix, which may quote what
// a client has set, it keeps the time and the process.
func (w serverWords) ofPart(part string) string {
	first, _, _ := strings.Cut(part, "\n")
	prefix, label, _ := w.catalog.Cut(first)
	if strings.HasPrefix(part, "\t") {
		return "\t" + secret.Mask + "\n"
	}
	head := ""
	if stamp := datedStamp.FindStringSubmatch(prefix); stamp != nil {
		head = stamp[1] + stamp[2] + " "
	}
	if pid := processID.FindStringSubmatch(prefix); pid != nil {
		head += pid[0] + " "
	}
	return head + w.catalog.Own(label, part[len(prefix)+len(label):]) + "\n"
}

// ofSyslog returns the first message of a log that programs share, with only its own words in PostgreSQL's lines.
// PostgreSQL sends each line of a message by itself, and splits long ones (write_syslog in elog.c).
func (w serverWords) ofSyslog(from []string) string {
	w.catalog = w.catalog.For(from)
	var b strings.Builder
	ofServer := false
	for line := range strings.Lines(from[0]) {
		header := ""
		if found := syslogHeader.FindStringSubmatch(line); found != nil {
			header, ofServer = found[0], found[1] == w.ident || found[3] != ""
		}
		if !ofServer {
			b.WriteString(line)
			continue
		}
		for _, part := range partsOf(syslogEscapes.Replace(line[len(header):])) {
			if _, label, _ := w.catalog.Cut(part); label != "" {
				b.WriteString(header + w.ofPart(part))
			} else {
				b.WriteString(header + secret.Mask + "\n")
			}
		}
	}
	return b.String()
}

// record has the fields of jsonlog and csvlog that may be the server's own.
type record struct {
	Time     string      `json:"timestamp"`
	PID      json.Number `json:"pid"`
	Severity string      `json:"error_severity"`
	State    string      `json:"state_code"`
	Message  string      `json:"message"`
	Detail   string      `json:"detail"`
	Hint     string      `json:"hint"`
	Context  string      `json:"context"`
}

// parseRecord reads a message of jsonlog or csvlog. One that was cut has fewer fields.
func parseRecord(message string) (r record, is bool) {
	if strings.HasPrefix(message, `{"timestamp":`) {
		_ = json.Unmarshal([]byte(message), &r)
		return r, true
	} else if !csvRecord.MatchString(message) {
		return r, false
	}
	reader := csv.NewReader(strings.NewReader(message))
	reader.LazyQuotes = true
	f, _ := reader.Read()
	const untilMessage, untilContext = 14, 19
	if len(f) < untilMessage {
		return r, false
	}
	f = append(f, make([]string, untilContext)...)
	return record{f[0], json.Number(f[3]), f[11], f[12], f[13], f[14], f[15], f[18]}, true
}

// ofRecord returns the server's own words of a record, as its plain log would have them.
func (w serverWords) ofRecord(r record) string {
	if _, label, _ := w.catalog.Cut(r.Severity + ":  "); label == "" {
		return secret.Mask + "\n"
	}
	var b strings.Builder
	for _, part := range [][2]string{
		{r.Severity, cmp.Or(r.State, "00000") + ": " + r.Message},
		{"DETAIL", r.Detail}, {"HINT", r.Hint}, {"CONTEXT", r.Context},
	} {
		if part[1] != "" {
			b.WriteString(w.ofPart(r.Time + " [" + r.PID.String() + "] " + part[0] + ":  " + part[1]))
		}
	}
	return b.String()
}
