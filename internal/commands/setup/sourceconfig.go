package setup

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/text/console"
)

const checkConfiguration = "configuration"

// sourceConfig is the primary's configuration.
type sourceConfig struct {
	roots   conftext.Roots
	files   texts
	unread  error // why files is nil: a right is missing
	running settings.Snapshot
}

// rootSettings are the settings that rootsOf needs.
var rootSettings = []string{"data_directory", "config_file", "hba_file", "ident_file"}

func rootsOf(v Values) conftext.Roots {
	return conftext.Roots{Config: v["config_file"], AutoConfig: filepath.Join(v["data_directory"], AutoConfigName),
		HBA: v["hba_file"], Ident: v["ident_file"]}
}

func readSourceConfig(ctx context.Context, conn *query.Conn, roots conftext.Roots) (c sourceConfig, err error) {
	c.roots = roots
	if c.running, err = settings.Read(ctx, conn); err != nil {
		return c, err
	}
	c.files, err = conn.ConfigurationFiles(ctx)
	if len(conftext.Variables(c.files[c.environmentFile()])) == 0 { // as Debian's package has written it
		delete(c.files, c.environmentFile())
	}
	return c, err
}

func (c sourceConfig) environmentFile() string { return environmentBeside(c.roots) }

func environmentBeside(roots conftext.Roots) string {
	return filepath.Join(filepath.Dir(roots.Config), datadir.EnvironmentName)
}

// hba returns the text of pg_hba.conf; empty if that cannot be read.
func (c sourceConfig) hba() string { return c.files[c.roots.HBA] }

// load reads the files, and returns an error unless they are complete. The server also sends each file from which it
// has a setting or a rule, so one that nothing includes shows that another is missing.
func (c sourceConfig) load() (conftext.Configuration, error) {
	loaded, err := conftext.Load(c.files, c.roots)
	for _, path := range c.files.paths() {
		if err == nil && !slices.Contains(loaded.Files, path) && path != c.environmentFile() {
			err = fmt.Errorf("the file that includes %q is missing", path)
		}
	}
	return loaded, err
}

// checkSourceConfig checks that the primary has sent its whole configuration, and that this suits a new node.
func (p *joinPlanner) checkSourceConfig(context.Context) error {
	s := &p.source
	if s.config.files == nil {
		p.checkSourceCommit("")
		p.Checks.Warn(checkConfiguration, "", "only the regular files in the data directory of "+s.node+
			" are copied, and nothing is compared: "+console.FirstLine(s.config.unread),
			"the right to read its configuration files", p.connectionToDo(s.config.unread))
		return nil
	}
	loaded, err := s.config.load()
	if err != nil {
		todo := "correct that on " + s.node
		if p.usesOwnRole() {
			todo += "; if the file exists there, install this version of pgsqlms there and run pgsqlms init, which " +
				"updates the function that sends the files"
		}
		p.Checks.Fail(checkConfiguration, "", "in what "+s.node+" has sent, "+console.FirstLine(err),
			"every file that its configuration names", todo)
		return nil
	}
	s.directories = loaded.Directories
	p.checkPaths(slices.Concat(loaded.Files, loaded.Directories)...)
	p.checkSourceContents(loaded)
	return nil
}

// checkSourceContents checks that a node could run with the primary's files, which the primary may not have read yet.
func (p *joinPlanner) checkSourceContents(loaded conftext.Configuration) {
	s := p.source
	if rules, err := s.config.running.Rules.Get(); err != nil {
		if !query.IsNoPrivilege(err) { // without the right to this view, the standby's start tells
			p.Checks.Warn(checkConfiguration, "", s.config.roots.HBA+" on "+s.node+" is not checked for errors: "+
				console.FirstLine(err), "an answer from pg_hba_file_rules", "there: "+settings.ShowRuleErrors)
		}
	} else if slices.ContainsFunc(rules, settings.Rule.SpoilsFile) {
		p.Checks.Fail(checkConfiguration, "", s.config.roots.HBA+" on "+s.node+" has an error",
			"rules with which PostgreSQL starts", "there: "+settings.ShowRuleErrors)
	}
	if p.usesOwnRole() && loaded.Settings[ConninfoSetting].Value == "" {
		p.Checks.Fail(checkConfiguration, "", s.config.roots.Config+" on "+s.node+" has no "+ConninfoSetting,
			"the block that init has written", "pgsqlms init, on "+s.node)
	}
	all := s.config.running.Settings
	if allowed, inFile := all[alterSystemSetting], loaded.Settings[alterSystemSetting].Value; allowed.Is("off") ||
		inFile != "" && !allowed.Is(inFile) {
		p.reportAlterSystem(p.Checks.Fail, s.node)
	}
	p.checkSourceCommit(loaded.Settings[query.CommitSetting].Value)
	if pending := slices.DeleteFunc(slices.Sorted(maps.Keys(all)),
		func(name string) bool { return !all[name].Pending }); len(pending) > 0 {
		p.Checks.Warn(checkConfiguration, "",
			s.node+" runs with other values than its files have for "+strings.Join(pending, ", "),
			"no pending restart, since join goes by the files", "pgsqlms restart --pending")
	}
}
