package lab

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// hostTree is a Debian tree that boots systemd. Its name in the cache has a hash of its script and that of its base.
type hostTree struct {
	name   string
	base   *hostTree // what it begins as a copy of; nil for debootstrap
	script string    // runs in the tree, where no package starts a service
}

// serverTree is a server as the installer leaves it. What an administrator may install is in apt's cache, because a
// host has no way out of the lab. The masked units would look after the machine's hardware or the network.
var serverTree = &hostTree{name: "server", script: `
echo force-unsafe-io >/etc/dpkg/dpkg.cfg.d/lab
echo 'man-db man-db/auto-update boolean false' | debconf-set-selections
echo LANG=C.UTF-8 >/etc/default/locale
apt-get -q update
apt-get -q -y --no-install-recommends install dbus libpam-systemd openssh-server sudo bash-completion \
	man-db locales python3 psmisc curl jq
apt-get -q clean
for packages in 'pacemaker pcs sbd postgresql' 'pacemaker pcs sbd fence-agents postgresql ipmitool' 'pacemaker crmsh' \
	needrestart ansible-core pgbackrest 'corosync-qdevice corosync-qnetd'; do
	apt-get -q -y --download-only install $packages
done
apt-get -q -y --download-only --no-install-recommends install ` + clientPackages + `
systemctl mask e2scrub_all.timer e2scrub_reap.service fstrim.timer apt-daily.timer apt-daily-upgrade.timer \
	man-db.timer console-getty.service getty-static.service sys-fs-fuse-connections.mount dev-hugepages.mount \
	sys-kernel-config.mount sys-kernel-debug.mount sys-kernel-tracing.mount
`}

// installedTree is a server after the installation of Debian's packages. PostgreSQL's instance is left to the first
// boot, so that each node has a system identifier of its own.
var installedTree = &hostTree{name: "installed", base: serverTree, script: `
apt-get -q -y --no-download install pacemaker pcs sbd fence-agents postgresql ipmitool
pg_dropcluster "$(ls /usr/lib/postgresql)" main
`}

// clientTree is that of the client and of the BMCs. Its compiler makes the watchdog's library.
var clientTree = &hostTree{name: "client", base: serverTree, script: `
apt-get -q -y --no-download --no-install-recommends install ` + clientPackages + `
systemctl mask openipmi.service ipmievd.service
`}

// equippedTree adds the backup tools, and has Debian 13's PostgreSQL 17 in apt's cache, in place of the PGDG's. The
// libraries that this package needs are installed.
var equippedTree = &hostTree{name: "equipped", base: installedTree, script: `
apt-get -q update
apt-get -q -y --no-install-recommends install pgbackrest barman-cli
awk '$1 == "deb" { print $1, $2, "trixie main"; exit }' /etc/apt/sources.list >/etc/apt/sources.list.d/trixie.list
apt-get -q update
apt-get -q -y remove postgresql
apt-get -q -y --no-install-recommends -o Dpkg::Options::=--force-confold install postgresql-17
apt-get -q -y purge postgresql-17
rm -rf /etc/postgresql/17 /var/lib/postgresql/17
apt-get -q clean
apt-get -q -y --download-only install postgresql-17
`}

// migratingTree adds Patroni and etcd, which do not start, and has PAF's package in root's home directory.
var migratingTree = &hostTree{name: "migrating", base: installedTree, script: `
apt-get -q update
apt-get -q -y --no-install-recommends install etcd-server patroni python3-etcd
systemctl disable etcd patroni
cd /root
apt-get -q download resource-agents-paf
`}

// vaultTree is that of a client which is also the backup machine, the proxy and the monitoring server.
var vaultTree = &hostTree{name: "vault", base: clientTree, script: `
apt-get -q update
apt-get -q -y --no-install-recommends install pgbackrest barman haproxy pgbouncer prometheus
systemctl disable haproxy pgbouncer prometheus
apt-get -q clean
`}

const clientPackages = "postgresql-client ansible-core ipmitool openipmi gcc libc6-dev"

// hostTreeScript is given the tree and a script to run in it. Afterwards the tree has nothing that tells one machine
// from another, but for the keys of sshd.
const hostTreeScript = `
set -e
mount -t proc proc "$1/proc"
printf '#!/bin/sh\nexit 101\n' >"$1/usr/sbin/policy-rc.d"
chmod +x "$1/usr/sbin/policy-rc.d"
cp /etc/resolv.conf "$1/etc/resolv.conf" || true
chroot "$1" sh -ec "$2"
rm -f "$1/usr/sbin/policy-rc.d" "$1/var/lib/dbus/machine-id"
: >"$1/etc/machine-id"
: >"$1/etc/resolv.conf"
`

func (t *hostTree) recipe() string {
	if t.base == nil {
		return hostTreeScript + t.script
	}
	return t.base.recipe() + t.script
}

func (t *hostTree) dir(suite string) string {
	sum := sha256.Sum256([]byte(t.recipe()))
	return filepath.Join(cacheRoot(), fmt.Sprintf("%s-%s-%x", suite, t.name, sum[:5]))
}

// get returns the tree's directory, and makes it first when it is not in the cache.
func (t *hostTree) get(ctx context.Context, suite string, progress func(string)) (string, error) {
	b := &treeBuild{suite: suite, say: quiet(progress)}
	return b.once(ctx, t.dir(suite), func(ctx context.Context) error {
		start := time.Now()
		b.say(fmt.Sprintf("making the %s tree of %s once, in %s", t.name, suite, cacheRoot()))
		apt := hostAPT(ctx)
		if err := t.begin(ctx, b, apt); err != nil {
			return err
		}
		secrets, err := b.lend(apt, map[string]string{})
		if err != nil {
			return err
		}
		env := append(apt.env(), "DEBIAN_FRONTEND=noninteractive", "LC_ALL=C.UTF-8", nodeEnv()[0])
		err = b.step(ctx, env, "/bin/sh", "-c", hostTreeScript, "sh", b.dir, t.script)
		for _, f := range secrets {
			err = errors.Join(err, os.Remove(f))
		}
		if err == nil {
			b.say(fmt.Sprintf("%s tree of %s made in %.0f s", t.name, suite, time.Since(start).Seconds()))
		}
		return err
	})
}

// begin makes what the script runs in.
func (t *hostTree) begin(ctx context.Context, b *treeBuild, apt aptSettings) error {
	if t.base != nil {
		base, err := t.base.get(ctx, b.suite, b.say)
		if err != nil {
			return err
		}
		return b.step(ctx, nil, "cp", "--archive", "--reflink=auto", base, b.dir)
	}
	args := []string{b.suite, b.dir}
	if apt.mirror != "" {
		args = append(args, apt.mirror)
	}
	return b.step(ctx, apt.env(), "debootstrap", args...)
}

// HostTrees makes the trees of the hosts that boot systemd, unless they are in the cache, and returns their
// directories.
func HostTrees(ctx context.Context, suite string, progress func(string)) ([]string, error) {
	if !suiteRule.MatchString(suite) {
		return nil, fmt.Errorf("suite %q: expected the name of a Debian release, such as %s", suite, DefaultSuite())
	}
	var dirs []string
	for _, t := range []*hostTree{serverTree, clientTree, installedTree} {
		dir, err := t.get(ctx, suite, progress)
		if err != nil {
			return nil, err
		}
		dirs = append(dirs, dir)
	}
	return dirs, nil
}
