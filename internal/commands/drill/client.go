package drill

import (
	"context"
	"errors"
	"net"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/sys/names"
)

// The times of the client. It notices a dead server by TCP alone, so it can be patient with a slow one.
const (
	rowInterval   = 20 * time.Millisecond
	retryInterval = 100 * time.Millisecond
	deadAfter     = time.Second // without an answer from the server's kernel
	slowestAnswer = time.Minute
)

// hostsOf returns where a client finds the primary: at the virtual IP, or else among the nodes that may be promoted.
func hostsOf(d *diagnosis.Diagnosis) []string {
	if addresses := d.VirtualIPs(); len(addresses) > 0 {
		return addresses[:1]
	}
	return d.Topology.Successors("")
}

// clientConfig returns the configuration of the client that writes the numbered rows.
func clientConfig(d *diagnosis.Diagnosis, password string, tls bool) writer.Config {
	var addresses []string
	for _, host := range hostsOf(d) {
		addresses = append(addresses, net.JoinHostPort(host, strconv.Itoa(survey.Parameters(d.Resource).Port)))
	}
	dialer := net.Dialer{
		ControlContext:  setUserTimeout,
		KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: deadAfter, Interval: deadAfter, Count: 1},
	}
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		return names.Default.Dial(ctx, &dialer, network, address)
	}
	return writer.Config{
		Name: role, Address: addresses[0], Others: addresses[1:], PrimaryOnly: true, TLS: tls, Dial: dial,
		User: role, Password: password, Database: conninfo.Database, Table: table,
		Every: rowInterval, Retry: retryInterval, Stagger: retryInterval,
		ConnectTimeout: slowestAnswer, StatementTimeout: slowestAnswer, IDs: &writer.IDs{},
	}
}

// plainDial connects without the client's timeouts.
func plainDial(ctx context.Context, network, address string) (net.Conn, error) {
	return names.Default.Dial(ctx, &net.Dialer{}, network, address)
}

// setUserTimeout does what libpq's tcp_user_timeout does. It also ends an attempt to connect.
func setUserTimeout(_ context.Context, _, _ string, conn syscall.RawConn) error {
	var refused error
	err := conn.Control(func(fd uintptr) {
		refused = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(deadAfter.Milliseconds()))
	})
	return errors.Join(err, refused)
}
