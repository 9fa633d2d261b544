package host

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"pgsqlms/internal/commands/setup/network"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/sys/systemd"
)

// debianService starts all instances that have "auto" in their start.conf.
const debianService = "postgresql.service"

// GiveToService appends the steps after which systemd runs the instance in a unit, with these addresses, also after a
// reboot.
func (h Editor) GiveToService(ctx context.Context, unit string, addresses []network.Assignment) error {
	shown, err := h.Systemctl().Show(ctx, []string{unit, debianService}, "UnitFileState")
	if err != nil {
		return err
	}
	systemctl, units := string(h.Systemctl()), []string{unit}
	if len(addresses) > 0 {
		name := "pgsqlms-" + h.Resource + "-ip.service"
		h.AddEdit(h.addressEdit(name, unit, addresses))
		h.AddProgram("enable "+name, nil, systemctl, "enable", "--no-reload", name)
		units = append(units, name)
	}
	if shown[0]["UnitFileState"] == "masked" {
		h.AddProgram("unmask "+unit, nil, systemctl, "unmask", "--no-reload", unit)
	}
	if h.IsDebian() {
		h.AddEdit(h.UserFileEdit("have Debian's service start the instance", h.ManualStartEdit().Path, "auto\n"))
	}
	if !h.IsDebian() || shown[1]["UnitFileState"] != "enabled" {
		h.AddProgram("enable "+unit, nil, systemctl, "enable", "--no-reload", unit)
	}
	h.addDaemonReload()
	h.AddProgram("start "+unit, nil, systemctl, append([]string{"start"}, units...)...)
	h.Steps[len(h.Steps)-1].Timeout = plan.ShutdownWait // it may have to recover from a crash
	return nil
}

// addressEdit returns the edit that writes a unit which adds addresses before a service starts. The unit does not need
// this program.
func (h Editor) addressEdit(name, service string, addresses []network.Assignment) plan.Edit {
	text := "[Unit]\nDescription=Virtual IP of " +
		"PostgreSQL\nWants=network-online.target\nAfter=network-online.target\nBefore=" + service +
		"\n\n[Install]\nWantedBy=multi-user.target\n\n[Service]\nType=oneshot\nRemainAfterExit=yes\n"
	purpose := "keep the virtual IP on this server"
	for _, a := range addresses {
		device, err := systemd.Command("dev", a.Interface)
		if err != nil {
			h.Checks.Fail("systemd", "", err.Error(), "a plain name for the interface of the virtual IP",
				"rename the interface")
		}
		words := a.Address.String() + " " + device
		text += "ExecStart=/sbin/ip address replace " + words + "\nExecStop=-/sbin/ip address delete " + words + "\n"
		purpose += ", as " + a.Address.String() + " on " + a.Interface
	}
	return plan.FileEdit(purpose, filepath.Join(h.Root, "/etc/systemd/system", name), text)
}

// IsPrepared reports whether init or join has written a drop-in for the resource.
func (h Editor) IsPrepared() bool { return !isMissing(h.dropIn(systemd.Pacemaker)) }

func isMissing(path string) bool {
	_, err := os.Lstat(path)
	return os.IsNotExist(err)
}

// Release appends the steps that undo Prepare. If the host is shared with another resource, what that needs too stays.
// The holds on a node that was set up by hand are the administrator's.
func (h Editor) Release(ctx context.Context, shared bool) (err error) {
	files := []string{h.dropIn(debianService), h.dropIn(systemd.Pacemaker), h.bindingFile("ipv4"),
		h.bindingFile("ipv6")}
	if !shared {
		files = append(files, h.corosyncDropIn())
	}
	if files = slices.DeleteFunc(files, isMissing); len(files) == 0 {
		return nil
	}
	if !shared && h.IsPrepared() {
		err = h.markPackages(ctx, unhold,
			"release the holds that stop security updates, even if you had set them before")
	}
	h.AddRemoval("the drop-ins of init and join", files...)
	h.addDaemonReload()
	return err
}

// EndCluster appends the steps that stop the cluster's services on this node for good. sbd lets the watchdog reset a
// node that loses its quorum, even without any resource. It disarms the watchdog when it stops together with Corosync.
func (h Editor) EndCluster(ctx context.Context) error {
	const qdevice = "corosync-qdevice.service" // it would start Corosync, and with that sbd
	units := []string{systemd.Pacemaker, systemd.Corosync, qdevice}
	shown, err := h.Systemctl().Show(ctx, units, "UnitFileState")
	systemctl, disable := string(h.Systemctl()), []string{"disable"}
	for n, unit := range shown {
		if unit["UnitFileState"] == "enabled" {
			disable = append(disable, units[n])
		}
	}
	if len(disable) > 1 {
		h.AddProgram("keep the cluster's services from starting at boot", nil, systemctl, disable...)
	}
	h.AddProgram("stop the cluster's services on this server, which ends its watchdog", nil, systemctl, "stop",
		systemd.Pacemaker, systemd.Corosync)
	return err
}
