package lab

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"pgsqlms/internal/text/shell"
)

// A guest is a host that boots Debian's kernel in QEMU, which runs in the node's cgroup and the switch's network
// namespace. Its port is a tap device. The lab enters it with ssh from the client.

const qemu = "qemu-system-x86_64"

// guestSlowdown is how many times longer the lab waits for an answer if it has guests.
const guestSlowdown = 10

// guestTree has Debian's kernel, with an initrd that is quick to unpack, and systemd-networkd in place of ifupdown.
// Debian's example cluster gets a watchdog timeout that suits emulation.
var guestTree = &hostTree{name: "guest", base: installedTree, script: `
echo '/dev/vda / ext4 defaults 0 1' >/etc/fstab
mkdir -p /etc/initramfs-tools/conf.d
echo MODULES=list >/etc/initramfs-tools/conf.d/lab
apt-get -q update
apt-get -q -y --no-install-recommends install initramfs-tools
printf '%s\n' virtio_pci virtio_blk ext4 crc32c_generic >>/etc/initramfs-tools/modules
apt-get -q -y --no-install-recommends install linux-image-amd64
sed -i 's/^SBD_WATCHDOG_TIMEOUT=.*/SBD_WATCHDOG_TIMEOUT=30/' /etc/default/sbd
systemctl disable networking
systemctl enable systemd-networkd
`}

// GuestNetwork is the file from which systemd-networkd configures a guest's interface. Its last section is [Network].
const GuestNetwork = "/etc/systemd/network/lab.network"

func (p plan) isGuest(machine string) bool { return slices.Contains(p.Config.Guests, machine) }

// patience is a bound for a question to the nodes.
func (p plan) patience(bound time.Duration) time.Duration {
	if len(p.Config.Guests) > 0 {
		return bound * guestSlowdown
	}
	return bound
}

func (c Config) validateGuests() error {
	if len(c.Guests) == 0 {
		return nil
	}
	if c.Systemd != HostsInstalled {
		return fmt.Errorf("guests need hosts of the kind %s", HostsInstalled)
	}
	for _, name := range c.Guests {
		if !slices.ContainsFunc(hostsOf(c.Nodes), func(n Node) bool { return n.Name == name }) {
			return fmt.Errorf("guest %q: expected a node, n1 to n%d", name, c.Nodes)
		}
	}
	if _, err := exec.LookPath(qemu); err != nil {
		return fmt.Errorf("guests need Debian's package qemu-system-x86: %w", err)
	}
	return nil
}

func guestDisk(nodeDir string) string { return filepath.Join(nodeDir, "disk.img") }

// guestDiskScript is given the node's directory, the tree, and the disk to make of both.
const guestDiskScript = `
mkdir "$1/root"
mount -t overlay -o "ro,lowerdir=$1/upper:$2" overlay "$1/root"
mkfs.ext4 -q -d "$1/root" "$3" 8G
`

// installGuest makes a guest's disk, of its tree and of what writeToDisk has written.
func (l *Lab) installGuest(ctx context.Context, n Node) error {
	if !l.plan.isGuest(n.Name) {
		return nil
	}
	key, err := l.ReadFile(Client, authorizedKeys)
	if err != nil {
		return err
	}
	network := fmt.Sprintf("[Match]\nType=ether\n\n[Network]\nAddress=%s/%d\n", n.Addr, netBits)
	err = errors.Join(l.writeToDisk(n, authorizedKeys, key), l.writeToDisk(n, GuestNetwork, []byte(network)))
	if err != nil {
		return err
	}
	dir, build := nodeDir(l.dir, n.Name), &treeBuild{say: l.say}
	return build.step(ctx, nodeEnv(), "/bin/sh", "-ec", guestDiskScript, "sh", dir, l.plan.GuestTree, guestDisk(dir))
}

// qemuArgs has QEMU end when the guest is reset, so that the power switch boots it again, like any host.
func (m *machine) qemuArgs() []string {
	return append(accelerators(),
		"-nodefaults", "-no-user-config", "-display", "none", "-m", "1536", "-no-reboot", "-qmp", "stdio",
		"-kernel", filepath.Join(m.root.Tree, "vmlinuz"), "-initrd", filepath.Join(m.root.Tree, "initrd.img"),
		"-append", "root=/dev/vda console=ttyS0 systemd.default_timeout_start_sec=600",
		"-chardev", "file,id=console,append=on,path="+consoleLog(m.dir), "-serial", "chardev:console",
		"-drive", "if=virtio,format=raw,cache=unsafe,file="+guestDisk(m.dir),
		"-netdev", "tap,id=cable,script=no,downscript=no,ifname="+m.node.Name,
		"-device", "virtio-net-pci,romfile=,netdev=cable,mac="+hardwareAddress(10+m.node.ID),
		"-device", "virtio-rng-pci", "-device", "i6300esb", "-action", "watchdog=reset")
}

// accelerators are tried in their order. Without the processor's support, /dev/kvm may open and yet run no guest.
func accelerators() []string {
	cpus, _ := os.ReadFile("/proc/cpuinfo")
	if flags := strings.Fields(string(cpus)); slices.Contains(flags, "vmx") || slices.Contains(flags, "svm") {
		return []string{"-accel", "kvm", "-accel", "tcg"}
	}
	return []string{"-accel", "tcg"}
}

// startGuest is start for a guest.
func (m *machine) startGuest(ctx context.Context) error {
	if err := errors.Join(m.net.plugTap(ctx, m.node.Name, m.cut != "silent"), m.cgroup.create()); err != nil {
		return err
	}
	cg, err := m.cgroup.open()
	if err != nil {
		return err
	}
	defer cg.Close()
	cmd := exec.Command(qemu, m.qemuArgs()...)
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, UseCgroupFD: true, CgroupFD: int(cg.Fd())}
	commands, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := inNetns(m.net.switchNS(), cmd.Start); err != nil {
		return err
	}
	generation := m.gen
	go func() {
		by, again := guestsEnd(m.node.Name, events)
		logf("%s, end of QEMU: %s", m.node.Name, orOK(cmd.Wait()))
		m.ended(generation, by, again)
	}()
	_, err = io.WriteString(commands, `{"execute": "qmp_capabilities"}`+"\n") // or QEMU sends no events
	return err
}

// guestsEnd reads QMP's events until QEMU ends. It returns what has ended the guest, and whether that was a reset.
func guestsEnd(node string, qmp io.Reader) (by string, again bool) {
	by = node
	for messages := json.NewDecoder(qmp); ; {
		var message struct {
			Event string
			Data  struct{ Action, Reason string }
		}
		if messages.Decode(&message) != nil {
			return by, again
		}
		switch message.Event {
		case "WATCHDOG":
			by = ByWatchdog
		case "SHUTDOWN":
			again = message.Data.Reason == "guest-reset"
		default:
			continue
		}
		logf("%s, QMP event %s: %s", node, message.Event, message.Data.Action+message.Data.Reason)
	}
}

// sshFailed is ssh's own exit code.
const sshFailed = 255

// execInGuest is Exec for a guest. All commands share a connection, because a login takes seconds under emulation.
// When ctx ends, the command is left running.
func (l *Lab) execInGuest(ctx context.Context, node string, o ExecOptions, argv []string) (Result, error) {
	power, err := l.Power(ctx)
	if err != nil || !power[node].Powered {
		return Result{}, cmp.Or(err, fmt.Errorf("%s has no power", node))
	}
	remote := slices.Concat([]string{"env", "--ignore-environment", "--chdir", cmp.Or(o.Dir, "/")}, nodeEnv(), o.Env)
	if o.User != "" && o.User != "root" {
		remote = append(remote, "runuser", "--user", o.User, "--")
	}
	terminal := "-T"
	if o.Terminal {
		terminal = "-t"
	}
	o.User, o.Dir, o.Env = "", "", nil
	res, err := l.Exec(ctx, Client, o, "ssh", terminal, "-q", "-oBatchMode=yes", "-oControlMaster=auto",
		"-oControlPath=/run/ssh-%h", "-oControlPersist=yes", "-oConnectTimeout=60", "-oServerAliveInterval=10",
		"-oServerAliveCountMax=12", node, "exec "+shell.Exact(append(remote, argv...)...))
	if err == nil && res.Code == sshFailed {
		err = fmt.Errorf("exec on %s: ssh has failed, or the command's exit code is %d: %s",
			node, sshFailed, res.Stderr)
	}
	return res, err
}

// writeInGuest is WriteFile for a guest.
func (l *Lab) writeInGuest(node, path string, b []byte, mode os.FileMode, owner string) error {
	user, group, err := splitOwner(cmp.Or(owner, "root"))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), HangLimit)
	defer cancel()
	res, err := l.Exec(ctx, node, ExecOptions{Stdin: bytes.NewReader(b)}, "install", "-D", "--mode",
		strconv.FormatUint(uint64(mode.Perm()), 8), "--owner", user, "--group", group, "/dev/stdin", path)
	if err == nil && res.Code != 0 {
		err = fmt.Errorf("on %s: %s", node, res.Stderr)
	}
	return err
}

// copyGuestsLogs reads them from the disk, which lacks what the guest has not flushed.
func copyGuestsLogs(nodeDir, to string) error {
	if err := os.MkdirAll(to, 0o755); err != nil || !exists(guestDisk(nodeDir)) {
		return err
	}
	return runTool(context.Background(), nil, "debugfs", "-c", "-R", `rdump /var/log "`+to+`"`, guestDisk(nodeDir))
}
