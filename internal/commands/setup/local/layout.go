package local

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/resource/parameters"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/sys/systemd"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// Layout says where an instance's programs and files are, or will be.
type Layout struct {
	pg.Config
	ConfigFile string
	HBAFile    string
	Major      int // of the programs
}

const (
	ConfigName = "postgresql.conf"
	HBAName    = "pg_hba.conf"

	debianData     = "/var/lib/postgresql" // has MAJOR/NAME
	debianPrograms = "/usr/lib/postgresql" // has MAJOR/bin
	pgdgPrograms   = "/usr/pgsql-"         // followed by MAJOR/bin
	pgdgData       = "/var/lib/pgsql"      // has MAJOR/data; and data, for the distribution's own packages
	systemPrograms = "/usr/bin"            // of Enterprise Linux's own packages

	DefaultPort = 5432
)

func (l Layout) PortText() string { return strconv.Itoa(l.Port) }

// DebianName returns the name by which Debian's tools know the instance, as in 15 and main; both are empty for any
// other.
func (m Machine) DebianName(l Layout) (major, name string) {
	rest, below := strings.CutPrefix(l.ConfigFile, m.Root+systemd.DebianConfigs+"/")
	if parts := strings.Split(rest, "/"); below && len(parts) == 3 {
		return parts[0], parts[1]
	}
	return "", ""
}

// PlainLayout returns the layout of an instance whose configuration is in its data directory.
func PlainLayout(user runner.User, binDir, dataDir string) Layout {
	return Layout{
		User: user, BinDir: binDir, PGData: dataDir, DataDir: dataDir,
		ConfigFile: filepath.Join(dataDir, ConfigName), HBAFile: filepath.Join(dataDir, HBAName),
	}
}

// DebianLayout returns the layout of an instance whose configuration is in a directory of its own.
func DebianLayout(user runner.User, binDir, dataDir, configDir string) Layout {
	l := PlainLayout(user, binDir, dataDir)
	l.ConfigFile, l.HBAFile = filepath.Join(configDir, ConfigName), filepath.Join(configDir, HBAName)
	l.StartOpts = "-c " + shell.Exact("config_file="+l.ConfigFile)
	return l
}

// LayoutOf returns the layout that a resource's parameters describe. The paths of the configuration files are still
// missing.
func LayoutOf(user runner.User, p parameters.Parameters) Layout {
	return Layout{
		User: user, BinDir: p.BinDir, PGData: p.PGData, DataDir: p.DataDir, Host: p.Host, Port: p.Port,
		StartOpts: p.StartOpts, Superuser: p.Superuser,
	}
}

// Parameters returns the resource's parameters that describe the layout.
func (l Layout) Parameters() map[string]string {
	all := map[string]string{
		metadata.BinDir: l.BinDir, metadata.PGData: l.DataDir, metadata.PGHost: l.Host, metadata.PGPort: l.PortText(),
	}
	if l.StartOpts != "" {
		all[metadata.StartOpts] = l.StartOpts
	}
	if l.User.Name != metadata.Default(metadata.SystemUser) {
		all[metadata.SystemUser] = l.User.Name
	}
	if l.Superuser != "" {
		all[metadata.Superuser] = l.Superuser
	}
	return all
}

// BinDirs returns the directories of the installed servers, the newest version first.
func (m Machine) BinDirs() (dirs []string) {
	for _, pattern := range []string{
		debianPrograms + "/*/bin", pgdgPrograms + "*/bin", susePrograms + "[0-9]*/bin", systemPrograms,
	} {
		found, _ := filepath.Glob(m.Root + pattern + "/initdb")
		for _, program := range found {
			dirs = append(dirs, filepath.Dir(program))
		}
	}
	slices.SortStableFunc(dirs, func(a, b string) int { return cmp.Compare(MajorIn(b), MajorIn(a)) })
	return dirs
}

// MajorIn returns the major version in the path of a directory of programs; zero if it has none.
func MajorIn(binDir string) int {
	major, _ := strconv.Atoi(strings.TrimPrefix(strings.TrimPrefix(filepath.Base(filepath.Dir(binDir)), "pgsql-"),
		"postgresql"))
	return major
}

// UsualLayout returns where the packages with these programs put their first instance.
func (m Machine) UsualLayout(ctx context.Context, user runner.User, binDir string) Layout {
	major := strconv.Itoa(MajorIn(binDir))
	if strings.HasPrefix(binDir, m.Root+debianPrograms+"/") {
		return DebianLayout(user, binDir, filepath.Join(m.Root, debianData, major, "main"),
			filepath.Join(m.Root, systemd.DebianConfigs, major, "main"))
	}
	dataDir := filepath.Join(m.Root, pgdgData, "data")
	if major != "0" {
		dataDir = filepath.Join(m.Root, pgdgData, major, "data")
	}
	_, ofService := m.serviceOf(ctx, user, binDir)
	return PlainLayout(user, binDir, cmp.Or(ofService, dataDir))
}

// serviceOf returns the service that the rpm packages with these programs have, and its data directory if that is
// known.
func (m Machine) serviceOf(ctx context.Context, user runner.User, binDir string) (unit, dataDir string) {
	unit = "postgresql.service"
	if m.isSUSE() && !strings.HasPrefix(binDir, m.Root+pgdgPrograms) {
		return unit, m.suseDataDir(user)
	}
	if major := MajorIn(binDir); major != 0 {
		unit = "postgresql-" + strconv.Itoa(major) + ".service"
	}
	return unit, m.dataDirOfUnit(ctx, unit)
}

// dataDirOfUnit returns PGDATA in a service's environment, where an administrator sets another data directory; empty if
// unknown.
func (m Machine) dataDirOfUnit(ctx context.Context, unit string) string {
	if !m.HasSystemd() {
		return ""
	}
	shown, err := m.Systemctl().Show(ctx, []string{unit}, "Environment")
	if err != nil {
		return ""
	}
	if dir := runner.Variable(shown[0].List("Environment"), "PGDATA"); dir != "" {
		return filepath.Clean(dir)
	}
	return ""
}

func (m Machine) HasSystemd() bool { return systemd.BootedBelow(m.Root) }

func (m Machine) Systemctl() systemd.Systemctl { return systemd.Systemctl(m.Root) + systemd.System }

// Instances returns the instances that the installed packages know of.
func (m Machine) Instances(ctx context.Context, user runner.User) (found []Layout) {
	configs, _ := filepath.Glob(filepath.Join(m.Root, systemd.DebianConfigs, "*", "*", ConfigName))
	for _, file := range configs {
		dir := filepath.Dir(file)
		major := filepath.Base(filepath.Dir(dir))
		binDir := filepath.Join(m.Root, debianPrograms, major, "bin")
		// A configuration that cannot be read is reported once the instance is chosen.
		s, _ := pg.New(pg.Config{User: user, BinDir: binDir, PGData: dir}).Settings(ctx, "data_directory")
		found = append(found, DebianLayout(user, binDir,
			cmp.Or(s["data_directory"], filepath.Join(m.Root, debianData, major, filepath.Base(dir))), dir))
	}
	for _, binDir := range m.BinDirs() {
		l := m.UsualLayout(ctx, user, binDir)
		if l.StartOpts != "" || !Exists(user, filepath.Join(l.DataDir, "PG_VERSION")) {
			continue
		}
		// Of several packages with one data directory, the instance is that of the data's version.
		major, _ := pg.New(l.Config).Version()
		if n := slices.IndexFunc(found, func(other Layout) bool { return other.DataDir == l.DataDir }); n < 0 {
			found = append(found, l)
		} else if major == MajorIn(binDir) {
			found[n] = l
		}
	}
	return found
}

// Exists reports whether a user finds a file of any kind at path.
func Exists(user runner.User, path string) bool {
	return runner.AsUser(user, func() error { _, err := os.Lstat(path); return err }) == nil
}

// BootUnits returns the distribution's service for an instance, if it has one.
func (m Machine) BootUnits(ctx context.Context, l Layout) []string {
	if major, name := m.DebianName(l); major != "" {
		return []string{fmt.Sprintf("postgresql@%s-%s.service", major, name)}
	}
	if unit, dataDir := m.serviceOf(ctx, l.User, l.BinDir); dataDir == filepath.Clean(l.DataDir) {
		return []string{unit}
	}
	return nil
}

// Machine is the machine that is set up.
type Machine struct {
	Cluster *crm.Cluster
	Environ []string
	Version string // this program's
	Root    string // is put before the paths that distributions fix; empty except in tests
}
