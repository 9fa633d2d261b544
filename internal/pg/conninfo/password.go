package conninfo

import (
	"context"
	"path/filepath"

	"github.com/jackc/pgx/v5/pgconn"
)

// LocalPassword looks the role's password up in the system user's ~/.pgpass, as
// that user. No file, no entry, or a file that libpq would ignore because the
// group or others may read it: no password, which peer authentication and a
// trusted address do not need.
func (cl Client) LocalPassword(host string, port int) (string, error) {
	client := cl.libpqClient(context.Background())
	to := &pgconn.Config{Host: host, Port: uint16(port), Database: Database, User: cl.Runner.Name}
	password, err := client.Password(nil, to)
	if password == "" && err == nil && filepath.IsAbs(host) { // no other server is behind a socket of this machine
		to.Host = "localhost"
		return client.Password(nil, to)
	}
	return password, err
}
