package pages

import (
	"context"
	"fmt"
	"path/filepath"
	"runtime"
	"strings"

	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/metadata"
	"pgsqlms/test/lab"
)

// packageOnPages is what the pages call the built package.
const packageOnPages = "pgsqlms_VERSION_amd64.deb"

const quickStartPage, fencingPage = "quickstart.md", "fencing.md"

// Package returns the path of the package that was built in a source tree.
func Package(root string) (string, error) {
	pattern := filepath.Join(root, "dist", "pgsqlms_*_"+runtime.GOARCH+".deb")
	found, _ := filepath.Glob(pattern) // a malformed pattern finds none
	if len(found) != 1 {
		return "", fmt.Errorf(`found %d files %s, expected one: run "make packages"`, len(found), pattern)
	}
	return filepath.Abs(found[0])
}

// OnHosts returns a reader of a source tree's pages at three hosts that boot systemd. The first of the lab's files is
// the Package.
func OnHosts(ctx context.Context, l *lab.Lab, root string, log func(string)) *Reader {
	return &Reader{
		Lab: l, ctx: ctx, root: root, log: log,
		here: strings.NewReplacer(packageOnPages, filepath.Base(l.Config().Files[0])),
	}
}

const installPackage = "dpkg --install " + packageOnPages + "; echo hacluster:" + password + " | chpasswd"

// InstallPackage does what step 1 of the quick start leaves to do on hosts that have Debian's packages.
func (r *Reader) InstallPackage() error { return r.onAll(installPackage) }

func (r *Reader) onAll(script string) error {
	return r.run(step{words: []string{"n1", "n2", "n3"}, together: true, script: script})
}

// Install installs a package of apt's cache on all nodes.
func (r *Reader) Install(name string) error {
	return r.onAll("apt-get -q -y --no-download --no-install-recommends install " + name)
}

// Configure changes settings on all nodes, with the restart that they need.
func (r *Reader) Configure(settings map[string]string) error {
	set := []string{metadata.Name, "config", "set", "--yes"}
	for name, value := range settings {
		set = append(set, name+"="+value)
	}
	for _, argv := range [][]string{set, {metadata.Name, "restart", "--pending", "--yes"}} {
		if _, err := r.Run(r.ctx, "n1", argv...); err != nil {
			return err
		}
	}
	return nil
}

// onPhysicalMachines turns the quick start's commands into the variant that the page describes for those.
var onPhysicalMachines = strings.NewReplacer("init --nodes", "init --machines physical --nodes")

// QuickStart types the quick start for physical machines, from its second step on, and without the drill.
func (r *Reader) QuickStart() error {
	steps, err := r.steps(quickStartPage, setsUp)
	for i := range steps {
		steps[i].script = onPhysicalMachines.Replace(steps[i].script)
	}
	if err == nil {
		_, err = r.doAll(quickStartPage, steps)
	}
	return err
}

// QuickStartForVirtualMachines does the same with the commands as they stand on the page.
func (r *Reader) QuickStartForVirtualMachines() error { return r.follow(quickStartPage, setsUp) }

func setsUp(heading string) bool { return heading != "1. Packages" && heading != "Run a drill" }

// AddIPMI makes IPMI the first fencing level of a cluster with watchdogs.
func (r *Reader) AddIPMI() error {
	if err := r.fencingTask("IPMI"); err != nil {
		return err
	}
	return r.fencingTask("The watchdog as the second level")
}

// AfterPowerLoss types what is to be done when a BMC has power again.
func (r *Reader) AfterPowerLoss() error { return r.fencingTask("After a power loss") }

// AwaitLease waits until check finds that the primary holds its lease.
func (r *Reader) AwaitLease(primary string) error {
	return lab.Await(r.ctx, stateBound, lookEvery, func(ctx context.Context) error {
		_, err := r.Run(ctx, primary, "sh", "-c", "pgsqlms check --verbose | grep 'holds a lease of'")
		return err
	})
}

func (r *Reader) fencingTask(task string) error { return r.followForth(fencingPage, task) }

// followForth types a task without its way back.
func (r *Reader) followForth(page, task string) error {
	steps, err := r.steps(page, func(heading string) bool { return heading == task })
	if err == nil {
		forth, _ := aroundSafetyCopy(steps)
		_, err = r.doAll(page, forth)
	}
	return err
}

func clientLogin() writer.Config {
	return writer.Config{User: "app", Password: password, NodeSQL: `rtrim(pg_read_file('/etc/hostname'), E'\n')`}
}

// AdmitClient lets an application into a cluster that is ready, as an administrator would, and returns how it logs in.
// Its role is a superuser, to read the name of the node that answers.
func (r *Reader) AdmitClient() (writer.Config, error) {
	login := clientLogin()
	primary, err := r.Primary(r.ctx)
	if err != nil {
		return login, err
	}
	if _, err := r.SQL(r.ctx, primary, "create role app superuser login password '"+password+"'"); err != nil {
		return login, err
	}
	return login, r.admit("client")
}

// admit lets the application in from an address of pg_hba.conf.
func (r *Reader) admit(address string) error {
	return r.onAll("echo 'host postgres app " + address + " scram-sha-256' >>" + r.PGConf() + "/pg_hba.conf; " +
		`su - postgres -c "psql -c 'select pg_reload_conf()'"`)
}
