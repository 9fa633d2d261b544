package conninfo

import (
	"context"
	"path/filepath"

	"github.com/jackc/pgx/v5/pgconn"
)

// LocalPassword looks up the role's password for the local server in the system user's ~/.pgpass, as that user. It
// returns "" if there is no file, no entry, or a file that libpq would ignore because group or others can read it. Peer
// and trust authentication need no password.
func (cl Client) LocalPassword(host string, port int, role string) (string, error) {
	client := cl.libpqClient(context.Background())
	to := &pgconn.Config{Host: host, Port: uint16(port), Database: Database, User: role}
	password, err := client.Password(nil, to)
	if password == "" && err == nil && filepath.IsAbs(host) {
		// a socket is always local, so an entry for localhost applies
		to.Host = "localhost"
		return client.Password(nil, to)
	}
	return password, err
}
