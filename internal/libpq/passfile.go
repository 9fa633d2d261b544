package libpq

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// Password returns the one among the values, or else that of passfile or ~/.pgpass for a connection's host, port, database and
// user. A file that the group or others may read is as good as none.
func (c Client) Password(v Values, to *pgconn.Config) (string, error) {
	if v["password"] != "" {
		return v["password"], nil
	}
	f, err := c.read(cmp.Or(v["passfile"], c.inHome(".pgpass")))
	if err != nil || f.err != nil || f.info.Mode().Perm()&0o077 != 0 {
		return "", err
	}
	return findPassword(string(f.text), passwordHost(to.Host), strconv.Itoa(int(to.Port)), to.Database, to.User), nil
}

// socketDirs are those that PostgreSQL's packages have as their default: Debian's has the first
// name, and the RPMs have either, of one directory.
var socketDirs = []string{"/var/run/postgresql", "/run/postgresql"}

// passwordHost returns the name under which libpq looks a host up in a password file: that of the default directory of sockets
// is localhost, and any other one's is its path.
func passwordHost(host string) string {
	if host == defaultSocketDir() || slices.Contains(socketDirs, host) {
		return "localhost"
	}
	return host
}

// findPassword looks through the lines of a password file,
// host:port:database:user:password, see "The Password File" in PostgreSQL's
// manual. The first line that fits counts; a field of * fits everything.
func findPassword(text string, wanted ...string) string {
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\r\n")
		if password, fits := passwordIn(line, wanted); fits {
			return password
		}
	}
	return ""
}

func passwordIn(line string, wanted []string) (string, bool) {
	if strings.HasPrefix(line, "#") {
		return "", false
	}
	for _, want := range wanted {
		field, rest, found := cutField(line)
		if !found || (field != "*" && unescape(field) != want) {
			return "", false
		}
		line = rest
	}
	password, _, _ := cutField(line)
	return unescape(password), true
}

// cutField splits at the first colon that no backslash goes before.
func cutField(s string) (field, rest string, found bool) {
	for n := 0; n < len(s); n++ {
		switch s[n] {
		case '\\':
			n++
		case ':':
			return s[:n], s[n+1:], true
		}
	}
	return s, "", false
}

// unescape drops the backslash before each character that has one.
func unescape(s string) string {
	var b strings.Builder
	for n := 0; n < len(s); n++ {
		if s[n] == '\\' && n+1 < len(s) {
			n++
		}
		b.WriteByte(s[n])
	}
	return b.String()
}
