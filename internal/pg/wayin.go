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
)

// Detour is the way by which an instance was asked that does not listen where Host and Port of
// Config lead. It is the server's own word, from postmaster.pid.
type Detour struct {
	Host string // directory of the Unix socket, or a host for TCP
	Port int
}

// String returns the path of the socket, or host and port.
func (d Detour) String() string { return addressOf(d.Host, d.Port) }

// byDetour tries the addresses at which the running server itself says that it listens, after the
// configured one led to nobody, or to somebody else. It returns first, the error of that, where no
// other way leads in. That the server is there and takes nobody for the time being is worth more.
func (i *Instance) byDetour(ctx context.Context, more map[string]string, first error) (*Conn, error) {
	for _, d := range i.listens() {
		other := i.cfg
		other.Host, other.Port = d.Host, d.Port
		c, err := New(other).connectTo(ctx, more)
		switch {
		case err == nil:
			c.detour = &d
			return c, nil
		case IsStartingUp(err), IsTooManyConnections(err), IsTimeout(err):
			return nil, err
		}
	}
	return nil, first
}

// listens returns the addresses of the running server but the configured one, its socket first.
func (i *Instance) listens() (ways []Detour) {
	file, err := i.ReadPidFile()
	if err != nil || file.PID == 0 || file.Port == 0 {
		return nil
	}
	if ours, err := i.Owns(file.PID); err != nil || !ours {
		return nil
	}
	for _, host := range []string{i.socketDir(file), localHost(file.Listen)} {
		if host != "" && (file.Port != i.cfg.Port || !samePlace(host, i.cfg.Host)) {
			ways = append(ways, Detour{host, file.Port})
		}
	}
	return ways
}

// socketDir is absolute. If a socket has no file, its name begins with an @, and no directory is told.
func (i *Instance) socketDir(file process.PidFile) string {
	switch dir := file.SocketDir; {
	case dir == "", strings.HasPrefix(dir, "@"):
		return ""
	case filepath.IsAbs(dir):
		return dir
	default:
		return i.path(dir)
	}
}

// samePlace takes two names of a directory for one, as /run and /var/run are.
func samePlace(one, other string) bool {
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

// errNobody means that no answer came from a host that is to be this one.
var errNobody = errors.New("nothing answers there")

// reachWait is what a connection over TCP gets to come about, and a name to be looked up: the kernel
// itself answers for a server on this machine. An address that leads nowhere would else
// use up all the time there is, and the server pass for one that hangs.
const reachWait = 500 * time.Millisecond

func dialLocal(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: reachWait}).DialContext(ctx, network, address)
	return conn, withoutAnswer(ctx, err)
}

func lookUpLocal(ctx context.Context, host string) ([]string, error) {
	bounded, cancel := context.WithTimeout(ctx, reachWait)
	defer cancel()
	found, err := net.DefaultResolver.LookupHost(bounded, host)
	return found, withoutAnswer(ctx, err)
}

// withoutAnswer tells the end of reachWait from that of ctx.
func withoutAnswer(ctx context.Context, err error) error {
	if err != nil && IsTimeout(err) && ctx.Err() == nil {
		return fmt.Errorf("%w within %s", errNobody, reachWait)
	}
	return err
}

// wasReached reports whether the error is the answer of a server, or the end of ctx.
func wasReached(err error) bool {
	var server *pgconn.PgError
	return errors.As(err, &server) || IsTimeout(err)
}
