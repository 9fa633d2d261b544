package conninfo

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pgsqlms/internal/pg/libpq"
)

// Conninfo is a parsed primary_conninfo, merged with its service's values. It may hold a password, so it never prints
// its contents.
type Conninfo struct {
	values    libpq.Values
	major     int    // the version that its servers are expected to have at least; 0 if unknown
	virtualIP string // set by At: the original single host, an address that moves with the primary
	onlyTLS   bool   // set by RequiringTLS
}

// String returns a fixed text, to hide the contents.
func (c Conninfo) String() string { return "primary_conninfo" }

// GoString hides the contents from %#v.
func (c Conninfo) GoString() string { return c.String() }

// Empty reports whether no keyword is set.
func (c Conninfo) Empty() bool { return len(c.values) == 0 }

// Host returns the host or list of hosts in it; empty for the local socket.
func (c Conninfo) Host() string {
	if host := c.values["hostaddr"]; host != "" {
		return host
	}
	return c.values["host"]
}

// ApplicationName returns the name by which a primary knows this standby.
func (c Conninfo) ApplicationName() string { return c.values["application_name"] }

// TargetSessionAttrs returns target_session_attrs, which selects among several hosts; empty for any.
func (c Conninfo) TargetSessionAttrs() string { return c.values["target_session_attrs"] }

// Database returns dbname, which only slot synchronization needs.
func (c Conninfo) Database() string { return c.values["dbname"] }

// At returns the same settings for another host: same user, port and TLS options. It forbids cleartext password
// authentication unless require_auth is set, because the administrator named the primary's address and not this one.
func (c Conninfo) At(host string) Conninfo {
	values := maps.Clone(c.values)
	values["host"] = host
	delete(values, "hostaddr")
	delete(values, "target_session_attrs")
	values["port"], _, _ = strings.Cut(values["port"], ",")
	if values["require_auth"] == "" {
		values["require_auth"] = "!password"
	}
	at := Conninfo{values: values, major: c.major}
	if before := c.Host(); !strings.Contains(before, ",") && !strings.HasPrefix(before, "/") {
		at.virtualIP = before
	}
	return at
}

// ErrWithheld means that a connection string has a secret that PostgreSQL's programs accept only as an argument, where
// every user of the machine could read it.
var ErrWithheld = errors.New("pg_rewind and pg_basebackup take it in their arguments only, where everybody can read it")

// Withheld returns an error wrapping ErrWithheld if c has such a secret. libpq has an environment variable for a role's
// password, but none for the passphrase of a client key (PQconninfoOptions in fe-connect.c).
func (c Conninfo) Withheld() error {
	if c.values["sslpassword"] != "" {
		return fmt.Errorf("sslpassword in primary_conninfo: %w", ErrWithheld)
	}
	if name := c.values.Misplaced(); name != "" {
		return fmt.Errorf("a password within %s in primary_conninfo: %w", name, ErrWithheld)
	}
	return nil
}

// ErrConninfo means that primary_conninfo cannot be used from here, though PostgreSQL itself may be able to.
var ErrConninfo = errors.New("primary_conninfo cannot be used to ask the primary")

// IsConninfoRefused reports whether libpq refuses primary_conninfo. Other errors leave open whether PostgreSQL can use
// it.
func IsConninfoRefused(err error) bool { return errors.Is(err, libpq.ErrRefused) }

// conninfoError marks an error as ErrConninfo.
type conninfoError struct{ error }

func (e conninfoError) Is(target error) bool { return target == ErrConninfo }

func (e conninfoError) Unwrap() error { return e.error }

func (e conninfoError) Error() string {
	if IsConninfoRefused(e.error) {
		return "libpq refuses primary_conninfo: " + e.error.Error()
	}
	return ErrConninfo.Error() + ": " + e.error.Error()
}

// New returns a Conninfo with these keywords and values.
func New(values libpq.Values) Conninfo { return Conninfo{values: values} }

// ForMajor returns the same settings for servers of that major version.
func (c Conninfo) ForMajor(major int) Conninfo {
	c.major = major
	return c
}

// WithPassword returns the same settings with another password. c must not be empty.
func (c Conninfo) WithPassword(password string) Conninfo {
	c.values = maps.Clone(c.values)
	c.values["password"] = password
	return c
}

// AvoidsTLS reports whether the administrator has chosen to connect without TLS.
func (c Conninfo) AvoidsTLS() bool {
	return c.values["sslmode"] == "disable" || c.values["sslmode"] == "allow" || c.values["gssencmode"] == "require"
}

// RequiringTLS returns the same settings without the fallback from TLS to an unencrypted connection. That holds for
// Client.Configs only.
func (c Conninfo) RequiringTLS() Conninfo {
	c.onlyTLS = !c.AvoidsTLS()
	return c
}

// Value returns the value of a keyword, which may be a secret.
func (c Conninfo) Value(keyword string) string { return c.values[keyword] }

// Unusable marks an error of Client.Read as ErrConninfo.
func Unusable(err error) error { return conninfoError{err} }

// ofOneNode are the keywords that say who connects, and to which server.
var ofOneNode = []string{
	"host", "hostaddr", "port", "target_session_attrs", "user", "passfile", "service", "application_name",
	"fallback_application_name", "replication",
}

// Shared returns the values that suit another node too, such as those for encryption. It leaves out secrets.
func (c Conninfo) Shared() libpq.Values {
	shared := libpq.Values{}
	for keyword, value := range c.values {
		if one := (libpq.Values{keyword: value}); !slices.Contains(ofOneNode, keyword) && one.Secret() == "" &&
			one.Misplaced() == "" {
			shared[keyword] = value
		}
	}
	return shared
}
