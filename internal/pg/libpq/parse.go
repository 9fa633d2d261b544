package libpq

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Values maps the keywords of a connection string to their values. An empty value differs from a missing one.
type Values map[string]string

// Read reads a connection string, and completes it; see Complete.
func (c Client) Read(text string) (Values, error) {
	const trimsSince = 18
	values, err := parse(text, uriReader{trims: c.Version >= trimsSince})
	if err != nil {
		return values, err
	}
	stray := hasStrayAt(text, values)
	if values, err = c.Complete(values); stray {
		return withoutPasswordParts(values, err)
	}
	return values, err
}

// Parse parses a libpq connection string in either of its forms, keyword = value or postgresql:// URI, by the rules of
// section "Connection Strings" of PostgreSQL's manual. A keyword given twice has the last value. No environment,
// service file or default is looked at. Its errors never quote the string, which may hold a password.
func Parse(s string) (Values, error) { return parse(s, uriReader{}) }

func parse(s string, uri uriReader) (values Values, err error) {
	if rest, isURI := cutScheme(s); isURI {
		values, err = uri.parse(rest)
	} else {
		values, err = parseKeywords(s)
	}
	if err != nil {
		return nil, refusal{err}
	}
	return values, nil
}

func cutScheme(s string) (rest string, isURI bool) {
	if rest, isURI = strings.CutPrefix(s, "postgresql://"); isURI {
		return rest, true
	}
	return strings.CutPrefix(s, "postgres://")
}

// set sets a keyword, translating requiressl to its successor sslmode.
func (v Values) set(keyword, value string) {
	switch {
	case keyword != "requiressl":
		v[keyword] = value
	case strings.HasPrefix(value, "1"):
		v["sslmode"] = "require"
	default:
		v["sslmode"] = "prefer"
	}
}

// Format returns the connection string that Parse reads as these values.
func Format(values Values) string {
	parts := make([]string, 0, len(values))
	for _, name := range slices.Sorted(maps.Keys(values)) {
		parts = append(parts,
			fmt.Sprintf("%s='%s'", name, strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(values[name])))
	}
	return strings.Join(parts, " ")
}

// Pair returns one keyword of a connection string with its value, which is quoted only if it needs that.
func Pair(keyword, value string) string {
	if value == "" || strings.ContainsFunc(value, func(r rune) bool {
		return r <= ' ' || r > '~' || r == '\'' || r == '\\'
	}) {
		return Format(Values{keyword: value})
	}
	return keyword + "=" + value
}

// parseKeywords parses "keyword = 'value' ...".
func parseKeywords(s string) (Values, error) {
	values, length := Values{}, len(s)
	for s = trimSpace(s); s != ""; s = trimSpace(s) {
		keyword, rest := cutKeyword(s)
		rest = trimSpace(rest)
		if !isKeyword(keyword) || !strings.HasPrefix(rest, "=") {
			return nil,
				fmt.Errorf("at character %d: expected a keyword of small letters, followed by =", length-len(s)+1)
		}
		value, rest, err := cutValue(trimSpace(rest[1:]))
		if err != nil {
			return nil, err
		}
		values.set(keyword, value)
		s = rest
	}
	return values, nil
}

// isKeyword reports whether s has the form of a libpq keyword. Which keywords exist depends on the version.
func isKeyword(s string) bool {
	return s != "" && strings.Trim(s, "abcdefghijklmnopqrstuvwxyz_") == ""
}

// conninfoSpace holds the characters that isspace(3) accepts in the C locale.
const conninfoSpace = " \t\n\v\f\r"

func trimSpace(s string) string { return strings.TrimLeft(s, conninfoSpace) }

func cutKeyword(s string) (keyword, rest string) {
	if n := strings.IndexAny(s, "="+conninfoSpace); n >= 0 {
		return s[:n], s[n:]
	}
	return s, ""
}

// cutValue cuts one value off s: in single quotes, or up to white space. In both forms a backslash escapes the next
// character.
func cutValue(s string) (value, rest string, err error) {
	var b strings.Builder
	quoted := strings.HasPrefix(s, "'")
	if quoted {
		s = s[1:]
	}
	for n := 0; n < len(s); n++ {
		switch c := s[n]; {
		case c == '\\':
			if n++; n < len(s) {
				b.WriteByte(s[n])
			}
		case quoted && c == '\'':
			return b.String(), s[n+1:], nil
		case !quoted && strings.IndexByte(conninfoSpace, c) >= 0:
			return b.String(), s[n:], nil
		default:
			b.WriteByte(c)
		}
	}
	if quoted {
		return "", "", errors.New("a quoted value is never closed")
	}
	return b.String(), "", nil
}
