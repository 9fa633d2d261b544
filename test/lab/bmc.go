package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
)

// A node's BMC is a machine of its own, in which OpenIPMI's ipmi_sim speaks IPMI 2.0 and passes on to the power switch
// what is asked of the chassis.

// The account on each BMC.
const (
	BMCUser     = "admin"
	BMCPassword = "secret"
)

const bmcSuffix = "-bmc"

// BMC is the name of the machine that is a node's BMC.
func BMC(node string) string { return node + bmcSuffix }

func bmcOf(n Node) Node {
	return Node{Name: BMC(n.Name), ID: 100 + n.ID, Addr: fmt.Sprintf("%s%d", bmcPrefix, n.ID)}
}

// bmcLAN is ipmi_lan(5), bmcCommands ipmi_sim_cmd(5).
const (
	bmcLAN = `name "bmc"
set_working_mc 0x20
startlan 1
  addr 0.0.0.0 623
  priv_limit admin
  allowed_auths_callback md5
  allowed_auths_user md5
  allowed_auths_operator md5
  allowed_auths_admin md5
  guid 00112233445566778899aabbccddeeff
endlan
chassis_control "` + helperPath + " " + cmdChassis + `"
user 2 true "` + BMCUser + `" "` + BMCPassword + `" admin 10 md5
`
	bmcCommands = `mc_setbmc 0x20
mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02
mc_enable 0x20
`
)

func startBMC() error {
	const lan, commands = "/run/lan.conf", "/run/bmc.emu"
	if err := errors.Join(os.WriteFile(lan, []byte(bmcLAN), 0o600),
		os.WriteFile(commands, []byte(bmcCommands), 0o600)); err != nil {
		return err
	}
	return startService("/var/log/syslog", "", nil, "/usr/bin/ipmi_sim", "--nostdio", "--nopersist", "-c", lan,
		"-f", commands)
}

// chassisMain is ipmi_sim's chassis_control, in a BMC.
func chassisMain(args []string, out io.Writer) error {
	bmc, err := os.Hostname()
	if err != nil {
		return err
	}
	asked := strings.Join(args, " ")
	op, ok := map[string]string{"get power": "status", "set power 0": "off", "set power 1": "on",
		"set reset 1": "reboot"}[asked]
	if !ok {
		return fmt.Errorf("%q: the chassis has only its power and its reset", asked)
	}
	ctx, cancel := context.WithTimeout(context.Background(), requestBound)
	defer cancel()
	node := strings.TrimSuffix(bmc, bmcSuffix)
	rep, err := powerCall(ctx, powerDirInNode+"/switch", powerRequest{Op: op, Node: node, By: bmc})
	if err != nil || op != "status" {
		return err
	}
	power := 0
	if state := rep.Nodes[node]; state.Powered || state.Starting {
		power = 1
	}
	_, err = fmt.Fprintf(out, "power:%d\n", power)
	return err
}

// awaitBMC waits until a node's BMC answers the client.
func (l *Lab) awaitBMC(ctx context.Context, n Node) error {
	return Await(ctx, l.plan.Config.ReadyTimeout, 200*time.Millisecond, func(ctx context.Context) error {
		_, err := l.Run(ctx, Client, "ipmitool", "-I", "lanplus", "-C", "3", "-H", bmcOf(n).Addr, "-U", BMCUser, "-P",
			BMCPassword, "power", "status")
		return err
	})
}
