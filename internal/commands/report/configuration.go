package report

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/text/secret"
	"pgsqlms/metadata"
)

// serverFiles is what PostgreSQL's files say, with their secrets.
type serverFiles struct {
	settings  []file            // postgresql.conf, its includes and postgresql.auto.conf
	values    map[string]string // that a start would use
	rules     []conftext.Entry
	passwords string // the system user's .pgpass
	errs      []error
}

// forgiving reads files for conftext.Load, and keeps their texts. It notes an error and lets Load go on, since a broken
// configuration is a reason for a report.
type forgiving struct {
	disk safefile.Disk
	read []file
	errs []error
}

func (f *forgiving) Read(path string) (string, error) {
	text, err := f.disk.Read(path)
	if err != nil {
		f.errs = append(f.errs, err)
	}
	f.read = append(f.read, file{path, text})
	return text, nil
}

func (f *forgiving) List(dir string) ([]string, error) {
	names, err := f.disk.List(dir)
	if err != nil {
		f.errs = append(f.errs, err)
	}
	return names, nil
}

// readServerFiles reads as the system user. It does not ask postgres -C, which gives no answer if a file has an error.
func readServerFiles(i survey.Instance) serverFiles {
	files, pgdata := &forgiving{disk: safefile.Disk{User: i.User}}, i.Instance.Config().PGData
	words, optionsErr := datadir.SplitOptions(i.StartOpts)
	options := datadir.SettingsInOptions(words)
	config, configErr := conftext.Load(files, conftext.Roots{
		Config:     inDataDir(i, cmp.Or(options["config_file"], pgdata+"/postgresql.conf")),
		AutoConfig: inDataDir(i, "postgresql.auto.conf"),
	})
	s := serverFiles{settings: files.read, values: map[string]string{}}
	for name, a := range config.Settings {
		s.values[name] = a.Value
	}
	maps.Copy(s.values, options)
	hba := inDataDir(i, cmp.Or(s.values["hba_file"], pgdata+"/pg_hba.conf"))
	access, accessErr := conftext.Load(files, conftext.Roots{HBA: hba})
	s.rules, s.errs = access.Rules, append(files.errs, optionsErr, configErr, accessErr)
	var err error
	if s.passwords, err = files.disk.Read(i.User.Home + "/.pgpass"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.errs = append(s.errs, fmt.Errorf("the passwords to hide are not known: %w", err))
	}
	return s
}

// inDataDir returns a path of the server's as an absolute one.
func inDataDir(i survey.Instance, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(i.Instance.Config().DataDir, path)
}

// addConfiguration adds the CIB and the configuration files, and learns their secrets. So it comes before other parts.
func (c *collector) addConfiguration(f survey.Survey, s serverFiles, corosync, sbd file) {
	f.CIB.Export(func(name, value string, parameter bool) string {
		if parameter && plainParameter(name) || !parameter && (name == "id" || name == "uname") {
			c.filter.Allow(value)
		}
		return value
	})
	for line := range strings.Lines(s.passwords) {
		entry, _ := libpq.ParsePassEntry(strings.TrimLeft(line, "#"))
		c.filter.Learn(entry.Password)
	}
	cibSource := "Pacemaker"
	if f.FromDisk {
		cibSource = crm.CIBFile
	}
	for range 2 { // a file may quote a secret that only a later one shows to be one
		c.parts = nil
		c.add("cib.xml", cibSource, f.CIB.Export(c.attribute))
		c.add("corosync.conf", corosync.path, c.plainFile(corosync.text))
		c.add("sbd.conf", sbd.path, c.plainFile(sbd.text))
		c.add("postgresql.conf", "PostgreSQL's files, without comments", c.settingsFiles(s.settings))
		c.add("pg_hba.conf", "PostgreSQL's files, without comments and options", c.rules(s.rules))
	}
	c.miss("the live CIB", f.LiveCIBErr)
	if len(c.parts) == 0 || c.parts[0].Name != "cib.xml" {
		c.miss("cib.xml", errors.New("neither Pacemaker nor its file on disk has given the CIB"))
	}
	for _, err := range s.errs {
		c.miss("a file of PostgreSQL's", err)
	}
}

// hidden learns a secret, and returns what stands for it.
func (c *collector) hidden(value string) string {
	c.filter.Learn(value)
	return secret.Mask
}

// attribute returns a value of the CIB as it may be shown.
func (c *collector) attribute(name, value string, parameter bool) string {
	switch {
	case value == "", name == metadata.PauseRestoreCommand, parameter && name == "auth" && ipmiAuth.MatchString(value):
	case name == metadata.Settings:
		list, err := settings.Parse(value)
		if err != nil {
			return c.hidden(value)
		}
		for name, value := range list {
			list[name] = c.setting(name, value)
		}
		return list.String()
	case name == metadata.StartOpts:
		words, err := datadir.SplitOptions(value)
		shown := err == nil
		for name, value := range datadir.SettingsInOptions(words) {
			shown = c.setting(name, value) == value && shown
		}
		if !shown {
			return c.hidden(value)
		}
	case secret.Named(name), secret.In(value), strings.Contains(value, "://"): // the path of a web hook is its key
		return c.hidden(value)
	case parameter && !plainParameter(name) && !trivial.MatchString(value), slices.Contains(freeAttributes, name):
		c.filter.Learn(`value="` + value + `"`) // as Pacemaker logs it
		return secret.Mask
	}
	return c.filter.Hide(value)
}

// setting returns the value of one of PostgreSQL's settings as it may be shown.
func (c *collector) setting(name, value string) string {
	switch {
	case value == "":
	case settings.Shown(name, value) != value, secret.Named(name):
		return c.hidden(value)
	case strings.Contains(name, ".") && !trivial.MatchString(value):
		c.filter.Suspect(value) // anything may be here, but most are words such as "all", which other texts need
		return secret.Mask
	case !plainValue.MatchString(value) && !isFreeSetting(name): // perhaps a command with a mistyped name
		return c.hidden(value)
	}
	return c.filter.Hide(value)
}

// settingsFiles returns each line that sets something, behind its place.
func (c *collector) settingsFiles(files []file) string {
	var b strings.Builder
	for _, f := range files {
		quoted := false
		for n, line := range strings.Split(f.text, "\n") {
			name, value := conftext.Split(strings.TrimLeft(line, "# \t"))
			_, malformed := settings.Name(name)
			continued := quoted
			quoted = endsQuoted(line, quoted)
			switch line = strings.TrimSpace(line); {
			case line == "":
			case line[0] == '#':
				if malformed == nil && quotedSetting.MatchString(line) { // the logs may quote an earlier value
					c.setting(name, value)
				}
			case continued || malformed != nil || strings.EqualFold(line, name): // it may be the rest of a long value
				fmt.Fprintf(&b, "%s:%d: %s\n", f.path, n+1, c.hidden(line))
			default:
				shown := conftext.Setting{Name: name, Value: c.setting(name, value)}
				fmt.Fprintf(&b, "%s:%d: %s\n", f.path, n+1, shown.Line())
			}
		}
	}
	return b.String()
}

// endsQuoted reports whether a line of settings ends inside quotes. The argument says whether it begins so.
func endsQuoted(line string, quoted bool) bool {
	for n := 0; n < len(line) && (quoted || line[n] != '#'); n++ {
		switch line[n] {
		case '\\':
			n++
		case '\'':
			quoted = !quoted
		}
	}
	return quoted
}

// rules returns the rules of pg_hba.conf without their options, and learns the secrets in those.
func (c *collector) rules(all []conftext.Entry) string {
	var b strings.Builder
	for _, e := range all {
		for option := range strings.SplitSeq(conftext.MeaningOf(e.Text).Options, "\x00") {
			if name, value, assigns := strings.Cut(option, "="); !assigns { // the rest of a password with a blank
				c.filter.Learn(option)
			} else if secret.Named(name) {
				for _, one := range append(strings.Split(value, ","), value) { // radiussecrets is a list
					c.filter.Learn(strings.Trim(one, `" `))
				}
			}
		}
		brief := e.Brief()
		if !plainRule.MatchString(brief) { // it may be the rest of another line's options
			brief = c.hidden(e.Text)
		}
		b.WriteString(e.Place() + ": " + c.filter.Hide(brief) + "\n")
	}
	return b.String()
}

// plainFile returns corosync.conf or sbd's file without comments.
func (c *collector) plainFile(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		if name, value, _ := strings.Cut(line, ":"); strings.TrimSpace(name) == "key" { // it replaces the authkey
			line = name + ": " + c.hidden(value)
		}
		if line, _, _ = strings.Cut(line, "#"); strings.TrimSpace(line) != "" {
			b.WriteString(c.filter.Hide(strings.TrimRight(line, " \t\r\n")) + "\n")
		}
	}
	return b.String()
}
