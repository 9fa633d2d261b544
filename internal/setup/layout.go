package setup

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/command"
	"pgsqlms/internal/parameters"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/shell"
	"pgsqlms/internal/systemd"
	"pgsqlms/metadata"
)

// layout says where an instance's programs and files are, or will be.
type layout struct {
	pg.Config
	ConfigFile string
	HBAFile    string
	Major      int // of the programs
}

const (
	configName = "postgresql.conf"
	hbaName    = "pg_hba.conf"

	debianData     = "/var/lib/postgresql" // has MAJOR/NAME
	debianPrograms = "/usr/lib/postgresql" // has MAJOR/bin
	pgdgPrograms   = "/usr/pgsql-"         // followed by MAJOR/bin
	pgdgData       = "/var/lib/pgsql"      // has MAJOR/data; and data, for the distribution's own packages
	systemPrograms = "/usr/bin"            // of Enterprise Linux's own packages

	defaultPort = 5432
)

func (l layout) port() string { return strconv.Itoa(l.Port) }

// debianName returns the name by which Debian's tools know the instance, as in 15 and main; both are empty for any other.
func (m Machine) debianName(l layout) (major, name string) {
	rest, below := strings.CutPrefix(l.ConfigFile, m.Root+systemd.DebianConfigs+"/")
	if parts := strings.Split(rest, "/"); below && len(parts) == 3 {
		return parts[0], parts[1]
	}
	return "", ""
}

func (b *builder) isDebian() bool {
	major, _ := b.debianName(b.layout)
	return major != ""
}

// plainLayout returns the layout of an instance whose configuration is in its data directory.
func plainLayout(user command.User, binDir, dataDir string) layout {
	return layout{
		Config:     pg.Config{User: user, BinDir: binDir, PGData: dataDir, DataDir: dataDir},
		ConfigFile: filepath.Join(dataDir, configName), HBAFile: filepath.Join(dataDir, hbaName),
	}
}

// debianLayout returns the layout of an instance whose configuration is in a directory of its own.
func debianLayout(user command.User, binDir, dataDir, configDir string) layout {
	l := plainLayout(user, binDir, dataDir)
	l.ConfigFile, l.HBAFile = filepath.Join(configDir, configName), filepath.Join(configDir, hbaName)
	l.StartOpts = "-c " + shell.Exact("config_file="+l.ConfigFile)
	return l
}

func parametersOf(params map[string]string) parameters.Parameters {
	return parameters.Read(func(name string) string { return params[name] })
}

// layoutOf returns the layout that a resource's parameters describe. The paths of the configuration files are still missing.
func layoutOf(user command.User, p parameters.Parameters) layout {
	return layout{Config: pg.Config{
		User: user, BinDir: p.BinDir, PGData: p.PGData, DataDir: p.DataDir, Host: p.Host, Port: p.Port, StartOpts: p.StartOpts,
	}}
}

// parameters returns the resource's parameters that describe the layout.
func (l layout) parameters() map[string]string {
	all := map[string]string{metadata.BinDir: l.BinDir, metadata.PGData: l.DataDir, metadata.PGHost: l.Host, metadata.PGPort: l.port()}
	if l.StartOpts != "" {
		all[metadata.StartOpts] = l.StartOpts
	}
	return all
}

// binDirs returns the directories of the installed servers, the newest version first.
func (m Machine) binDirs() (dirs []string) {
	for _, pattern := range []string{debianPrograms + "/*/bin", pgdgPrograms + "*/bin", susePrograms + "[0-9]*/bin", systemPrograms} {
		found, _ := filepath.Glob(m.Root + pattern + "/initdb")
		for _, program := range found {
			dirs = append(dirs, filepath.Dir(program))
		}
	}
	slices.SortStableFunc(dirs, func(a, b string) int { return cmp.Compare(majorIn(b), majorIn(a)) })
	return dirs
}

// majorIn returns the major version in the path of a directory of programs; zero if it has none.
func majorIn(binDir string) int {
	major, _ := strconv.Atoi(strings.TrimPrefix(strings.TrimPrefix(filepath.Base(filepath.Dir(binDir)), "pgsql-"), "postgresql"))
	return major
}

// usualLayout returns where the packages with these programs put their first instance.
func (m Machine) usualLayout(ctx context.Context, user command.User, binDir string) layout {
	major := strconv.Itoa(majorIn(binDir))
	if strings.HasPrefix(binDir, m.Root+debianPrograms+"/") {
		return debianLayout(user, binDir, filepath.Join(m.Root, debianData, major, "main"), filepath.Join(m.Root, systemd.DebianConfigs, major, "main"))
	}
	dataDir := filepath.Join(m.Root, pgdgData, "data")
	if major != "0" {
		dataDir = filepath.Join(m.Root, pgdgData, major, "data")
	}
	_, ofService := m.serviceOf(ctx, user, binDir)
	return plainLayout(user, binDir, cmp.Or(ofService, dataDir))
}

// serviceOf returns the service that the rpm packages with these programs have, and its data directory if that is known.
func (m Machine) serviceOf(ctx context.Context, user command.User, binDir string) (unit, dataDir string) {
	unit = "postgresql.service"
	if m.isSUSE() && !strings.HasPrefix(binDir, m.Root+pgdgPrograms) {
		return unit, m.suseDataDir(user)
	}
	if major := majorIn(binDir); major != 0 {
		unit = "postgresql-" + strconv.Itoa(major) + ".service"
	}
	return unit, m.dataDirOfUnit(ctx, unit)
}

// dataDirOfUnit returns PGDATA in a service's environment, where an administrator sets another data directory; empty if unknown.
func (m Machine) dataDirOfUnit(ctx context.Context, unit string) string {
	if !m.hasSystemd() {
		return ""
	}
	shown, err := m.systemctl().Show(ctx, []string{unit}, "Environment")
	if err != nil {
		return ""
	}
	if dir := command.Variable(shown[0].List("Environment"), "PGDATA"); dir != "" {
		return filepath.Clean(dir)
	}
	return ""
}

func (m Machine) hasSystemd() bool { return systemd.BootedBelow(m.Root) }

func (m Machine) systemctl() systemd.Systemctl { return systemd.Systemctl(m.Root) + systemd.System }

// instances returns the instances that the installed packages know of.
func (m Machine) instances(ctx context.Context, user command.User) (found []layout) {
	configs, _ := filepath.Glob(filepath.Join(m.Root, systemd.DebianConfigs, "*", "*", configName))
	for _, file := range configs {
		dir := filepath.Dir(file)
		major := filepath.Base(filepath.Dir(dir))
		binDir := filepath.Join(m.Root, debianPrograms, major, "bin")
		// A configuration that cannot be read is reported once the instance is chosen.
		s, _ := pg.New(pg.Config{User: user, BinDir: binDir, PGData: dir}).Settings(ctx, "data_directory")
		found = append(found, debianLayout(user, binDir, cmp.Or(s["data_directory"], filepath.Join(m.Root, debianData, major, filepath.Base(dir))), dir))
	}
	for _, binDir := range m.binDirs() {
		l := m.usualLayout(ctx, user, binDir)
		if l.StartOpts != "" || !exists(user, filepath.Join(l.DataDir, "PG_VERSION")) {
			continue
		}
		// Of several packages with one data directory, the instance is that of the data's version.
		major, _ := pg.New(l.Config).Version()
		if n := slices.IndexFunc(found, func(other layout) bool { return other.DataDir == l.DataDir }); n < 0 {
			found = append(found, l)
		} else if major == majorIn(binDir) {
			found[n] = l
		}
	}
	return found
}

// exists reports whether a user finds a file of any kind at path.
func exists(user command.User, path string) bool {
	return command.AsUser(user, func() error { _, err := os.Lstat(path); return err }) == nil
}

// isBelow reports whether path is inside a directory.
func isBelow(path, dir string) bool { return strings.HasPrefix(path, filepath.Clean(dir)+"/") }
