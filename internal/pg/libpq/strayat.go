package libpq

import (
	"errors"
	"maps"
	"strings"
)

// errStrayAt rejects a URI whose password may contain @ or /. libpq ends the password at the first of these and takes
// the rest for host, port and database, which appear in messages. So everything between the user's colon and the last @
// counts as secret and is not used to connect.

var errStrayAt = errors.New("connection URI: found an @ in the host or after it, so part of a password may be taken " +
	"for the host; expected %40 for @ and %2F for / in a password or a database's name")

// hasStrayAt reports whether a URI may have a password that goes on beyond where libpq ends it. The values are those of
// the URI. An @ in the value of one of libpq's keywords, as in ?user=a@b, is fine.
func hasStrayAt(text string, values Values) bool {
	rest, isURI := cutScheme(text)
	end := strings.IndexAny(rest, "@/")
	if !isURI || end < 0 || strings.HasPrefix(rest, "[") || !strings.Contains(rest[:end], ":") {
		return false
	}
	for name, value := range values {
		if _, known := keywords[name]; !known && strings.Contains(value, "@") {
			return true
		}
	}
	beforeQuery, _, _ := strings.Cut(rest[end+1:], "?")
	return strings.Contains(beforeQuery, "@")
}

// withoutPasswordParts removes the values that may be part of the password. The error is ErrRefused only if libpq's
// would be.
func withoutPasswordParts(values Values, err error) (Values, error) {
	maps.DeleteFunc(values, func(name, _ string) bool {
		_, known := keywords[name]
		return !known || name == "host" || name == "port" || name == "dbname"
	})
	if errors.Is(err, ErrRefused) {
		return values, refusal{errStrayAt}
	}
	return values, errStrayAt
}
