package pg

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/pg/process"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/names"
)

// connectActualAddress tries the addresses in postmaster.pid after the configured one led to no server or to another
// one. If none works it returns first, the original error, unless the server was reached and is only temporarily
// unavailable.
func (i *Instance) connectActualAddress(ctx context.Context, more map[string]string, first error) (*query.Conn, error) {
	for _, d := range i.listenAddresses() {
		other := i.cfg
		other.Host, other.Port = d.Host, d.Port
		c, err := New(other).connectTo(ctx, more)
		switch {
		case err == nil:
			c.ActualAddress = &d
			return c, nil
		case query.IsStartingUp(err), query.IsTooManyConnections(err), query.IsTimeout(err):
			return nil, err
		}
	}
	return nil, first
}

// listenAddresses returns the running server's addresses other than the configured one, its socket first.
func (i *Instance) listenAddresses() (ways []query.ActualAddress) {
	file, err := i.ReadPidFile()
	if err != nil || file.PID == 0 || file.Port == 0 {
		return nil
	}
	if ours, err := i.Owns(file.PID); err != nil || !ours {
		return nil
	}
	for _, host := range []string{i.socketDir(file), localHost(file.Listen)} {
		if host != "" && (file.Port != i.cfg.Port || !sameHost(host, i.cfg.Host)) {
			ways = append(ways, query.ActualAddress{Host: host, Port: file.Port})
		}
	}
	return ways
}

// socketDir returns the absolute socket directory; empty for none, or for an abstract socket, whose name starts with @.
func (i *Instance) socketDir(file process.PidFile) string {
	switch dir := file.SocketDir; {
	case dir == "", strings.HasPrefix(dir, "@"):
		return ""
	case filepath.IsAbs(dir):
		return dir
	default:
		return i.Path(dir)
	}
}

// sameHost reports whether two hosts are equal or are the same directory, like /run and /var/run.
func sameHost(one, other string) bool {
	if one == other || !filepath.IsAbs(one) || !filepath.IsAbs(other) {
		return one == other
	}
	a, err := os.Stat(one)
	b, otherErr := os.Stat(other)
	return err == nil && otherErr == nil && os.SameFile(a, b)
}

// localHost returns where this machine reaches a server with that entry of listen_addresses.
func localHost(listen string) string {
	switch listen {
	case "*", "0.0.0.0":
		return "127.0.0.1"
	case "::":
		return "::1"
	}
	return listen
}

// localDialTimeout limits a local TCP connect and a name lookup. The kernel itself answers for a local server, so an
// address that leads nowhere would otherwise use up all the time and make the server appear hung.
const localDialTimeout = 500 * time.Millisecond

func dialLocal(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: localDialTimeout}).DialContext(ctx, network, address)
	return conn, markNoResponse(ctx, err)
}

func lookUpLocal(ctx context.Context, host string) ([]string, error) {
	bounded, cancel := context.WithTimeout(ctx, localDialTimeout)
	defer cancel()
	found, err := names.Default.LookupHost(bounded, host)
	return found, markNoResponse(ctx, err)
}

// markNoResponse turns the expiry of localDialTimeout into ErrNoResponse, to distinguish it from the end of ctx.
func markNoResponse(ctx context.Context, err error) error {
	if err != nil && query.IsTimeout(err) && ctx.Err() == nil {
		return fmt.Errorf("%w within %s", query.ErrNoResponse, localDialTimeout)
	}
	return err
}

// wasReached reports whether err is a server's answer or a timeout.
func wasReached(err error) bool {
	var server *pgconn.PgError
	return errors.As(err, &server) || query.IsTimeout(err)
}
