// Package pgbouncer pauses and resumes PgBouncer through its admin console.
//
// A paused pool has closed its connections to PostgreSQL. Its clients stay connected, and their queries wait. After a
// resume they go to whichever server is at the configured address then.
package pgbouncer

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

const (
	// console is the name of the virtual database that is PgBouncer's admin console.
	console = "pgbouncer"

	// answerWait bounds a login, and each answer that does not wait for clients.
	answerWait = 5 * time.Second

	// retryWait is the pause between two attempts to resume a pool.
	retryWait = 300 * time.Millisecond
)

// A Pool is a PgBouncer, or one of its databases.
type Pool struct {
	Conninfo string // as it was given

	config   *pgconn.Config
	database string // empty for all of them
	address  string

	held     *session // from Open until Resume or Close
	settings settings // as the console has last shown them
}

// String names what is paused.
func (p *Pool) String() string {
	if p.database == "" {
		return "PgBouncer at " + p.address
	}
	return fmt.Sprintf("database %s of PgBouncer at %s", p.database, p.address)
}

// User returns the user that runs the commands, who must be in admin_users.
func (p *Pool) User() string { return p.config.User }

// IsAt reports whether the pool's host resolves to one of these IP addresses.
func (p *Pool) IsAt(ctx context.Context, addresses []string) bool {
	return slices.ContainsFunc(lookUp(ctx, p.config), func(ip string) bool { return slices.Contains(addresses, ip) })
}

// IsLocal reports whether the pool is reached over a Unix socket or the loopback interface.
func (p *Pool) IsLocal(ctx context.Context) bool {
	isLoopback := func(ip string) bool { return net.ParseIP(ip).IsLoopback() }
	return p.overSocket() || slices.ContainsFunc(lookUp(ctx, p.config), isLoopback)
}

func (p *Pool) command(verb string) string {
	if p.database == "" {
		return verb
	}
	return verb + ` "` + strings.ReplaceAll(p.database, `"`, `""`) + `"`
}

// covers reports whether a database is among those to pause.
func (p *Pool) covers(database string) bool { return p.database == "" || p.database == database }

// overSocket reports whether the pool is reached over a Unix socket, which belongs to one process.
func (p *Pool) overSocket() bool {
	network, _ := pgconn.NetworkAddress(p.config.Host, p.config.Port)
	return network == "unix"
}
