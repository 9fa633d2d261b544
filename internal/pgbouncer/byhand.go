package pgbouncer

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/text/shell"
)

// ownUser is the user that the console admits without a password, over the Unix socket and from PgBouncer's own Unix
// user.
const ownUser = "pgbouncer"

// ByHand returns the psql command line that sends a command to the admin console, with the given login.
func (p *Pool) ByHand(command string) string {
	values, _ := libpq.Parse(p.Conninfo) // New has validated it
	plain := []string{"host", "port", "user", "dbname"}
	if !slices.ContainsFunc(slices.Collect(maps.Keys(values)), func(name string) bool {
		return !slices.Contains(plain, name)
	}) {
		return shell.Line("psql", "-h", p.config.Host, "-p", p.port(), "-U", p.config.User, console, "-c", command)
	}
	values["dbname"], values["port"] = console, p.port()
	return shell.Line("psql", readable(values), "-c", command)
}

// readable formats a connection string with quotes only where needed, because shell quotes are added around it.
func readable(values libpq.Values) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		parts = append(parts, libpq.Pair(name, values[name]))
	}
	return strings.Join(parts, " ")
}

func (p *Pool) port() string { return strconv.Itoa(int(p.config.Port)) }

// ResumeByHand returns instructions for resuming the pool manually, in a way that works while it is paused.
func (p *Pool) ResumeByHand() string {
	if !p.settings.authQuery && !p.isAmbiguous() {
		return p.ByHand(p.command(resumeVerb))
	}
	return p.ResumeAtSocket()
}

// isAmbiguous reports whether the given address may reach any of several processes.
func (p *Pool) isAmbiguous() bool { return p.settings.sharePort && !p.overSocket() }

// ResumeAtSocket returns instructions for resuming the pool without a login that needs PostgreSQL.
func (p *Pool) ResumeAtSocket() string {
	dir, port := p.settings.socketDir, cmp.Or(p.settings.port, p.port())
	if p.settings.port == "" && p.overSocket() {
		dir = p.config.Host
	}
	psql := func(dir string) string {
		return shell.Line("psql", "-h", dir, "-p", port, "-U", ownUser, console, "-c", p.command(resumeVerb))
	}
	switch {
	case p.isAmbiguous():
		return "on PgBouncer's host, as its Unix user, with the unix_socket_dir of each process: " + psql("DIRECTORY")
	case filepath.IsAbs(dir):
		socket := filepath.Join(dir, ".s.PGSQL."+port)
		asOwner := `runuser -u "$(stat -c %U ` + shell.Word(socket) + `)" -- `
		return "on PgBouncer's host: " + asOwner + psql(dir)
	case dir == "" && p.settings.port != "":
		return "restart PgBouncer: it has no Unix socket, and a login that auth_query checks waits while it is paused"
	}
	return "on PgBouncer's host, as its Unix user, with its unix_socket_dir: " + psql(cmp.Or(dir, "DIRECTORY"))
}
