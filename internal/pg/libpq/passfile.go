package libpq

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// Password returns the password in the values, or else the one in passfile or ~/.pgpass for the connection's host,
// port, database and user. A file that group or others can read is ignored.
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

// socketDirs are the default socket directories of PostgreSQL's packages, two names for one directory. Debian uses the
// first, the RPMs either.
var socketDirs = []string{"/var/run/postgresql", "/run/postgresql"}

// passwordHost returns the name under which libpq looks a host up in a password file: localhost for the default socket
// directory, otherwise the host or path itself.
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

// PassEntry is a line of a password file.
type PassEntry struct{ Host, Port, Database, User, Password string }

// ParsePassEntry reads a line of a password file. It reports whether that has an entry.
func ParsePassEntry(line string) (e PassEntry, found bool) {
	if line = strings.TrimRight(line, "\r\n"); strings.HasPrefix(line, "#") {
		return PassEntry{}, false
	}
	for _, to := range []*string{&e.Host, &e.Port, &e.Database, &e.User, &e.Password} {
		var field string
		if field, line, found = cutField(line); !found && to != &e.Password {
			return PassEntry{}, false
		}
		*to = unescape(field)
	}
	return e, true
}

// Line returns the entry as the file spells it. It refuses a line break, for which that has no escape.
func (e PassEntry) Line() (string, error) {
	fields := []string{e.Host, e.Port, e.Database, e.User, e.Password}
	for n, field := range fields {
		if strings.ContainsAny(field, "\r\n\x00") {
			return "",
				errors.New("the role's name or password has a line break, expected one that a password file can hold")
		}
		fields[n] = strings.NewReplacer(`\`, `\\`, ":", `\:`).Replace(field)
	}
	return strings.Join(fields, ":"), nil
}

// cutField splits at the first unescaped colon.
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
