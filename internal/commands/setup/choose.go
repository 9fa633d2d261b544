package setup

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/resource/parameters"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

const checkInstance = "instance"

// SystemUser looks up the owner of the data. It reports whether there is one.
func (p *Planner) SystemUser(ctx context.Context, name string) (runner.User, bool) {
	user, err := runner.LookupUser(ctx, name)
	if err == nil && user.UID == 0 && p.Root == "" {
		err = fmt.Errorf("%q is root", name)
	}
	if err != nil {
		todo := "install PostgreSQL's server package"
		if name != metadata.Default(metadata.SystemUser) {
			todo = shell.Line("useradd", "--system", "--create-home", name)
		}
		p.Checks.Fail(checkInstance, "", "no owner for the data: "+console.FirstLine(err), "the system user "+name,
			todo)
	}
	return user, err == nil
}

// ChooseInstance finds the instance that init takes, or the place for a new one. dataDir and binDir are what the
// administrator has named; either may be empty.
func (p *Planner) ChooseInstance(ctx context.Context, user runner.User, dataDir, binDir string) {
	known := p.Instances(ctx, user)
	matching := slices.DeleteFunc(slices.Clone(known), func(l local.Layout) bool {
		named := func(dir string) bool { return safefile.Resolve(dir) == safefile.Resolve(dataDir) }
		return dataDir != "" && !named(l.DataDir) && !named(filepath.Dir(l.ConfigFile))
	})
	switch len(matching) {
	case 0:
		p.chooseUnknown(ctx, user, dataDir, binDir)
	case 1:
		p.Layout = matching[0]
		p.Layout.BinDir = cmp.Or(binDir, p.Layout.BinDir)
	default:
		var dirs []string
		for _, l := range matching {
			dirs = append(dirs, l.DataDir)
		}
		p.Checks.Fail(checkInstance, "", "this node has instances in "+console.And(dirs), "one of them to be named",
			"add --pgdata DIRECTORY")
	}
}

// chooseUnknown is ChooseInstance for a directory that no package knows of, or for a node without an instance.
func (p *Planner) chooseUnknown(ctx context.Context, user runner.User, dataDir, binDir string) {
	major, err := pg.New(pg.Config{User: user, PGData: dataDir}).Version()
	hasData := dataDir != "" && err == nil
	if binDir == "" {
		dirs := slices.DeleteFunc(p.BinDirs(), func(dir string) bool {
			return hasData && local.MajorIn(dir) != 0 && local.MajorIn(dir) != major
		})
		if len(dirs) == 0 {
			p.Checks.Fail(checkInstance, "", "no suitable server of PostgreSQL is installed",
				"the packages of the distribution or of the PGDG",
				"install the server package, or add --bindir DIRECTORY")
			return
		}
		binDir = dirs[0]
	}
	if hasData {
		p.Layout = local.PlainLayout(user, binDir, dataDir)
		return
	}
	p.Layout = p.UsualLayout(ctx, user, binDir)
	if !p.IsDebian() {
		p.Layout = local.PlainLayout(user, binDir, cmp.Or(dataDir, p.Layout.DataDir))
		return
	}
	p.Layout = local.DebianLayout(user, binDir, cmp.Or(dataDir, p.Layout.DataDir), filepath.Dir(p.Layout.ConfigFile))
	if local.Exists(user, p.Layout.ConfigFile) {
		p.refuseOtherInstance()
	}
}

// refuseOtherInstance refuses a configuration that belongs to an instance with another data directory.
func (p *Planner) refuseOtherInstance() {
	todo := "move that file away"
	inUse := slices.ContainsFunc(p.CIB.Resources, func(r crm.Resource) bool { return r.Name != p.Resource })
	if major, name := p.DebianName(p.Layout); inUse {
		todo = "create the instance with pg_createcluster and a name of its own first"
	} else if major != "" {
		todo = "if you do not need that instance: " +
			shell.As(p.Layout.User.Name, "pg_dropcluster", "--stop", major, name)
	}
	p.Checks.Fail(checkInstance, "",
		p.Layout.ConfigFile+" belongs to an instance whose data is not in "+p.Layout.DataDir, "no such instance", todo)
}

// TakeResourcesInstance takes the layout from the resource's parameters.
func (p *Planner) TakeResourcesInstance(ctx context.Context) error {
	params := ParametersOf(p.Primitive.Params)
	for _, w := range params.Wrong {
		p.Checks.Fail("resource", "", fmt.Sprintf("parameter %s is %q", w.Name, w.Value), parameters.Expected(w.Name),
			diagnosis.SetParameter(p.Primitive, w.Name, "VALUE"))
	}
	if len(p.Primitive.Undecided) > 0 || !p.Primitive.Promotable() {
		p.Checks.Fail("resource", "", p.Resource+" is not a promotable clone, or a rule leaves its parameters open",
			"a working resource", "pgsqlms check, on the primary")
	}
	if user, found := p.SystemUser(ctx, params.SystemUser); found {
		p.Layout = local.LayoutOf(user, params)
	}
	return nil
}

// CheckPrograms checks that the layout's programs are installed, and finds their version.
func (p *Planner) CheckPrograms(ctx context.Context) error {
	p.DB = pg.New(p.Layout.Config)
	err := p.DB.CheckBinaries()
	if err == nil {
		p.Layout.Major, err = p.DB.ProgramVersion(ctx)
	}
	if err != nil {
		p.Checks.Fail(checkInstance, "", console.FirstLine(err), "PostgreSQL 12 or newer in "+p.Layout.BinDir,
			"install the server package of that version")
	}
	return nil
}

// ReadPlaces completes the layout from the instance's configuration. It reports whether that can be read.
func (p *Planner) ReadPlaces(ctx context.Context) bool {
	s, err := p.DB.Settings(ctx, "config_file", "hba_file", "port", "ssl", "unix_socket_directories")
	if err != nil {
		p.Checks.Fail(checkInstance, "", "its configuration cannot be read: "+console.FirstLine(err),
			"one with which PostgreSQL starts", "correct it")
		return false
	}
	l := &p.Layout
	l.ConfigFile, l.HBAFile, p.ssl = s["config_file"], s["hba_file"], s["ssl"]
	var named []string // a resource's pghost need not be a path
	if l.Port == 0 {
		l.Port, _ = strconv.Atoi(s["port"])
		first, _, _ := strings.Cut(s["unix_socket_directories"], ",")
		l.Host = strings.Trim(first, `" `)
		named = append(named, l.Host)
	}
	if l.Host == "" || l.Host[0] == '@' {
		p.Checks.Fail(checkInstance, "", fmt.Sprintf("unix_socket_directories is %q", s["unix_socket_directories"]),
			"a directory first",
			"set it to /var/run/postgresql, and restart PostgreSQL")
		return false
	}
	p.DB = pg.New(l.Config)
	return p.checkPaths(named...)
}
