package lab

import (
	"context"
	"fmt"
	"maps"
	"net"
	"strconv"
	"strings"
)

// Proxy is the machine between the client and the nodes: for Config.Proxy, and for Patroni's HAProxy.
const Proxy = "proxy"

const proxyAddr = netPrefix + "97"

// PoolPackage is what StartPool needs in Config.Packages.
const PoolPackage = "pgbouncer"

// proxy returns that machine, if the lab has it. Patroni moves no address, so its proxy has the clients' address.
func (c Config) proxy() (Node, bool) {
	if c.Agent == AgentPatroni {
		return Node{Name: Proxy, ID: 87, Addr: c.vip()}, true
	}
	return Node{Name: Proxy, ID: 87, Addr: proxyAddr}, c.Proxy
}

// haproxyConf has the checks and the timeouts of Patroni's example. That example checks every 3 s, and takes three
// results to drop a server and two to use one. These checks are quicker, so that Patroni is measured at its best.
func haproxyConf(nodes []Node) string {
	var b strings.Builder
	b.WriteString(`defaults
  mode tcp
  retries 2
  timeout client 30m
  timeout connect 4s
  timeout server 30m
  timeout check 5s
listen primary
  bind *:` + pgPort + `
  option httpchk
  http-check expect status 200
  default-server ` + haproxyChecks + "\n")
	for _, n := range nodes {
		fmt.Fprintf(&b, "  server %s %s:%s check port %s\n", n.Name, n.Addr, pgPort, patroniPort)
	}
	return b.String()
}

const haproxyChecks = "inter 1s fall 2 rise 1 on-marked-down shutdown-sessions"

// startHAProxy comes before Patroni's start, because HAProxy takes every server for the primary until its first check.
func (l *Lab) startHAProxy(ctx context.Context) error {
	const file = "/etc/haproxy/haproxy.cfg"
	if err := l.WriteFile(Proxy, file, []byte(haproxyConf(l.Nodes())), 0o644, ""); err != nil {
		return err
	}
	_, err := l.Run(ctx, Proxy, "haproxy", "-D", "-f", file)
	return err
}

// PoolAddress is where StartPool has a PgBouncer listen.
func PoolAddress(port int) string { return net.JoinHostPort(proxyAddr, strconv.Itoa(port)) }

// StartPool starts a PgBouncer on the Proxy, for the database postgres at the virtual IP. The user postgres needs no
// password, and may administer the pool. All other settings are PgBouncer's defaults, unless they are given.
func (l *Lab) StartPool(ctx context.Context, port int, settings map[string]string) error {
	base := "/var/log/postgresql/pgbouncer-" + strconv.Itoa(port)
	all := map[string]string{
		"listen_addr": "*", "listen_port": strconv.Itoa(port), "logfile": base + ".log", "pidfile": base + ".pid",
		"auth_type": "trust", "auth_file": base + ".users", "admin_users": "postgres",
	}
	maps.Copy(all, settings)
	text := "[databases]\npostgres = host=" + l.VIP() + "\n[pgbouncer]\n"
	for name, value := range all {
		text += name + " = " + value + "\n"
	}
	for file, content := range map[string]string{base + ".ini": text, base + ".users": `"postgres" ""` + "\n"} {
		if err := l.WriteFile(Proxy, file, []byte(content), 0o600, "postgres"); err != nil {
			return err
		}
	}
	_, err := l.runAs(ctx, Proxy, "postgres", "/usr/sbin/pgbouncer", "--daemon", base+".ini")
	return err
}
