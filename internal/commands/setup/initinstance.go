package setup

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/pg/volumes"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

func (p *initPlanner) findInstance(ctx context.Context) error {
	p.FindInstance(ctx, p.o.DataDir, p.o.BinDir)
	return nil
}

// isNew reports whether init creates the instance.
func (p *initPlanner) isNew() bool { return p.Data.IsVacant() }

// enablesChecksums reports whether init turns checksums on in an existing instance. It does not if there are user data,
// because that rewrites them all while PostgreSQL is down.
func (p *initPlanner) enablesChecksums() bool {
	return p.o.Checksums && p.Data.Contents == UnusedData && !p.Data.Control.Checksums
}

// lookAtInstance checks that the instance can be created, or can become the primary, and reads its settings.
func (p *initPlanner) lookAtInstance(ctx context.Context) (err error) {
	l := &p.Layout
	switch d := p.Data; {
	case !p.checkPaths():
	case p.isNew():
		p.placeNew()
	case d.Contents == ForeignData:
		p.Checks.Fail(DataCheck, "", l.DataDir+" is not empty: "+d.Why, "an instance, or an empty directory",
			"add --pgdata DIRECTORY; below a mount point, name a directory in it")
	case d.Standby || d.Control.State == datadir.StateShutDownRecovery ||
		d.Control.State == datadir.StateArchiveRecovery:
		p.Checks.Fail(DataCheck, "", "the instance in "+l.DataDir+" is a standby", "the primary",
			"pgsqlms init, on the primary's node; then pgsqlms join here")
	case p.ReadPlaces(ctx):
		if err = p.chooseSuperuser(ctx); err != nil {
			return err
		}
		if p.have, err = p.currentValues(ctx); err != nil {
			return err
		}
		if author, _ := settings.Authorship(ctx, p.DB, query.StandbyNamesSetting); author.Agents {
			p.have[query.StandbyNamesSetting] = "" // see notesEdit
		}
		p.describeExisting(ctx)
		p.checkCommit()
		err = p.checkAlterSystem(ctx)
	}
	if err != nil || p.Refused() {
		return err
	}
	p.checkPassFile()
	return p.checkWritable(ctx,
		slices.Compact([]string{l.DataDir, filepath.Dir(l.ConfigFile), filepath.Dir(l.HBAFile), l.User.Home})...)
}

// placeNew completes the layout of an instance that init creates.
func (p *initPlanner) placeNew() {
	l := &p.Layout
	if _, interrupted := p.interruptedFilling(); local.Exists(l.User, l.ConfigFile) && !interrupted {
		major, name := p.DebianName(*l)
		p.Checks.Fail(DataCheck, "", l.ConfigFile+" exists, and "+l.DataDir+" is empty or missing",
			"the instance's data",
			"mount or restore the data; for a new instance: "+shell.As(l.User.Name, "pg_dropcluster", major, name))
		return
	}
	l.Port, l.Host = local.DefaultPort, "/var/run/postgresql"
	if _, err := os.Stat(p.Root + l.Host); err != nil {
		l.Host = "/tmp"
	}
	p.DB, p.have = pg.New(l.Config), defaultValues(l.Major)
	p.Checks.Pass(checkInstance, "", fmt.Sprintf("none yet: PostgreSQL %d gets a new one in %s", l.Major, l.DataDir))
}

// describeExisting adds the findings about an instance that init takes.
func (p *initPlanner) describeExisting(ctx context.Context) {
	l, d := p.Layout, p.Data
	state := map[bool]string{true: "running", false: "stopped"}[d.postmaster != 0]
	holds := map[Contents]string{UnusedData: "without user data", UndecidedData: "not shut down cleanly",
		UsedData: "with user data, which stay as they are"}[d.Contents]
	p.Checks.Pass(checkInstance, "",
		fmt.Sprintf("PostgreSQL %d in %s, port %d, %s, %s", l.Major, l.DataDir, l.Port, state, holds))
	if p.o.Checksums && d.Contents != UnusedData && !d.Control.Checksums {
		p.Checks.Warn("checksums", "",
			"off, and they stay off: turning them on rewrites all data while PostgreSQL is down",
			"on, so that a broken disk is noticed",
			"if you want them, stop PostgreSQL and run pg_checksums --enable before pgsqlms init")
	}
	p.checkOwnList()
	if p.o.Sync == metadata.SyncStrict && d.Contents == UsedData {
		p.Checks.Warn("synchronous", "", "with --sync strict, no commit is acknowledged until a node has joined",
			"the default for a database that is in use", "leave out --sync; with three nodes, the default is as strict")
	}
	slots, _ := p.list(filepath.Join(l.DataDir, "pg_replslot")) // a start fails without that directory
	if p.receivers = len(slots); d.postmaster != 0 {
		p.askRunning(ctx)
	}
	p.checkEnvironment(ctx)
	if len(p.o.Clients) > 0 {
		p.warnOfMD5(ctx)
	}
	p.warnOfUnlogged(ctx)
}

// askRunning checks that the agent could connect to a running instance, and that it would start again.
func (p *initPlanner) askRunning(ctx context.Context) {
	user := p.Layout.User.Name
	err := p.WithConn(ctx, func(conn *query.Conn) error {
		if err := isSuperuser(conn); err != nil {
			return err
		}
		places, err := conn.ConfigurationErrors(ctx)
		if err != nil {
			return err
		}
		if len(places) > 0 {
			p.Checks.Fail(checkInstance, "",
				"PostgreSQL would not start again: there is an error in "+strings.Join(places, ", "), "none",
				"select * from pg_hba_file_rules where error is not null")
		}
		senders, err := conn.SendersWithoutSlot(ctx)
		if p.receivers += senders; err != nil {
			return err
		}
		slots, err := conn.SlotNames(ctx)
		if len(slots) > 0 {
			p.Checks.Warn("slots", "", "the instance has the replication slots "+strings.Join(slots, ", ")+
				", which a failover loses",
				"none, or consumers that can bear that", "keep the slot of a standby until that has joined, and then "+
					"drop it; for any other: docs/operations.md#wal-for-absent-standbys")
		}
		return err
	})
	if err != nil {
		p.Checks.Fail(checkInstance, "", "the agent cannot ask it: "+console.FirstLine(err),
			"the system user "+user+" to connect as a superuser", p.loginToDo())
	}
}

// prepareInstance appends the steps that create the instance if necessary, and write its files. None disturbs a running
// server.
func (p *initPlanner) prepareInstance(ctx context.Context) (err error) {
	p.chooseLogin(p.o.Password, false)
	p.wanted = append(p.ownListening(ctx, p.have, p.o.Clients), p.settings()...)
	wanted, l := p.wanted, p.Layout
	on := p.hba().Current()
	on.First = true
	edits := append([]plan.Edit{p.SettingsEdit(wanted)}, p.hba().AccessEdits(on, p.o.Clients)...)
	dirs := []string{l.DataDir}
	if p.isNew() {
		p.addCreation(ctx)
		for _, e := range edits {
			p.AddLateEdit(e)
		}
	} else {
		for _, s := range wanted {
			edits = append(edits, p.ResetEdit(s.Name))
		}
		edits = append(edits, p.notesEdit())
		for _, e := range edits {
			p.AddEdit(e)
		}
		p.hba().CheckRuleOrder(plan.Edited{Files: p.Disk(), Edits: edits}, true)
		if dirs, err = p.directories(); err != nil {
			return err
		}
	}
	p.AddEdit(p.passwordEdit())
	return p.Host().Prepare(ctx, dirs)
}

// directories returns the data directory, and those to which it has links.
func (p *initPlanner) directories() ([]string, error) {
	linked, err := volumes.Directories(p.Layout.User, p.Layout.PGData, p.Layout.DataDir)
	return append([]string{p.Layout.DataDir}, linked...), err
}

// notesEdit returns the edit that removes another cluster's notes, as a restored backup has them. The agent would
// otherwise delete the settings that they list, such as archive_command, because the new resource does not have those.
// The values that its agent has set, such as the list of synchronous standbys, go too.
func (p *initPlanner) notesEdit() plan.Edit {
	e := p.ResetEdit("pgsqlms.*")
	e.Text = "keep the settings of an earlier cluster's pgsqlms config, as if ALTER SYSTEM had made them"
	e.Change = func(old string) (string, error) { return settings.WithoutNotes(old), nil }
	return e
}

// settings returns what init writes to postgresql.conf, besides listen_addresses.
func (p *initPlanner) settings() []conftext.Setting {
	n := p.needs(p.created.Params, p.Data.Control.Checksums || p.enablesChecksums() || p.isNew() && p.o.Checksums)
	n.scram, n.receivers = len(p.o.Clients) > 0, p.receivers
	wanted := append(missingSettings(p.have, n), p.conninfo("", pg.Conninfo{}))
	if p.isNew() && !p.IsDebian() { // the default depends on the build
		wanted = append(wanted, conftext.Setting{
			Name: "unix_socket_directories", Value: strings.Join(slices.Compact([]string{p.Layout.Host, "/tmp"}), ", "),
		})
	}
	return wanted
}

// checksumsByDefaultMajor is the first version whose initdb turns checksums on.
const checksumsByDefaultMajor = 18

// addCreation appends the step that creates the instance: by Debian's tool where that keeps the configuration.
func (p *initPlanner) addCreation(ctx context.Context) {
	l := p.Layout
	options := []string{"--auth-local=peer", "--auth-host=scram-sha-256"}
	if p.o.Checksums {
		options = append(options, "--data-checksums")
	} else if l.Major >= checksumsByDefaultMajor {
		options = append(options, "--no-data-checksums")
	}
	locale := "--locale=" + p.utf8Locale(ctx)
	create := runner.Cmd{
		Path: l.Program("initdb"), Args: append([]string{"-D", l.DataDir, locale}, options...), User: &l.User,
	}
	var configDirs []string
	if major, name := p.DebianName(l); major != "" {
		create.Path, configDirs = p.Root+"/usr/bin/pg_createcluster", []string{filepath.Dir(l.ConfigFile)}
		create.Args = append([]string{"--datadir", l.DataDir, "--port", l.PortText(), "--start-conf", "manual", locale,
			major, name, "--"}, options...)
	}
	f := filling{DataDir: l.DataDir}
	script := []string{p.emptyByHand(f), plan.ByHand(create)}
	for _, dir := range configDirs {
		script = slices.Insert(script, 0, shell.As(l.User.Name, "rm", "-rf", dir))
	}
	if _, interrupted := p.interruptedFilling(); !interrupted { // there is nothing to remove
		script = script[len(script)-1:]
	}
	p.Add("create an instance in "+l.DataDir, strings.Join(script, "\n"), func(ctx context.Context) error {
		return p.refill(f, func() error {
			for _, dir := range configDirs { // only an interrupted creation can have left files there
				if err := p.AsUser(func() error { return removeLeftConfiguration(dir) }); err != nil {
					return err
				}
			}
			return plan.RunProgram(ctx, create)
		})
	})
}

// removeLeftConfiguration removes a directory of Debian's configuration if pg_createcluster would refuse it.
func removeLeftConfiguration(dir string) error {
	if _, err := os.Lstat(filepath.Join(dir, local.ConfigName)); err != nil {
		return nil // it accepts a directory without that file
	}
	return os.RemoveAll(dir)
}

// utf8Locale returns the administrator's locale if it is installed and its encoding is UTF-8, and otherwise one that
// every system has. ssh forwards the name of a locale that this machine may lack.
func (p *initPlanner) utf8Locale(ctx context.Context) string {
	locale := cmp.Or(runner.Variable(p.Environ, "LC_ALL"), runner.Variable(p.Environ, "LANG"))
	out, err := runner.Run(ctx, runner.Cmd{
		Path: "/usr/bin/locale", Args: []string{"charmap"}, Env: []string{"LC_ALL=" + locale},
	})
	if err != nil || strings.TrimSpace(out.Stdout) != "UTF-8" {
		return "C.UTF-8"
	}
	return locale
}

// checkOwnList says what becomes of a synchronous_standby_names that the instance has.
func (p *initPlanner) checkOwnList() {
	const reset = "alter system reset synchronous_standby_names, or empty it where it is set"
	list := p.have[query.StandbyNamesSetting]
	found := fmt.Sprintf("%s is %q", query.StandbyNamesSetting, list)
	switch p.hasUsersList = list != ""; {
	case list == "" || p.o.Sync == SyncOff:
	case p.o.Sync == "":
		p.Checks.Warn("synchronous", "",
			found+", and stays yours: commits wait for those standbys, also after a failover",
			"an empty list, which the agent manages", reset)
	default:
		p.Checks.Fail("synchronous", "", found+", which the agent would replace", "an empty list",
			reset+"; to keep your list, leave out --sync")
	}
}
