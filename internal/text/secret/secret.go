// Package secret removes passwords from text that leaves the program: exit reasons, logs, the journal, attributes, and
// the output of the commands.
//
// No message quotes a connection string on purpose. But a typing mistake can make a password part of another value, and
// other programs quote their input. So a password is recognized by the syntax of a connection string, even if that
// string is malformed, truncated, or quoted again for a shell, SQL or Go. In doubt, too much is hidden.
package secret

import (
	"iter"
	"strconv"
	"strings"
)

// Mask replaces a secret.
const Mask = "********"

// keywords are the suffixes of names whose value is secret. The first also matches sslpassword and PGPASSWORD.
var keywords = []string{"password", "passwd", "client_secret", "scram_client_key", "scram_server_key"}

const (
	blanks = " \t\n\v\f\r"
	quotes = `'"\`

	// punctuation is what may follow a quotation in a sentence.
	punctuation = ",;:.)"
)

// Hide replaces the secrets in a text. Other text stays as it is.
func Hide(text string) string {
	if !strings.ContainsAny(text, "=%:") {
		return text
	}
	var out strings.Builder
	copied := 0
	for begin, end := range passwords(text) {
		out.WriteString(text[copied:begin] + Mask)
		copied = end
	}
	return out.String() + text[copied:]
}

// passwords yields the range of each secret that Hide replaces.
func passwords(text string) iter.Seq2[int, int] {
	return func(yield func(begin, end int) bool) {
		for at := 0; at < len(text); at++ {
			begin, end := valueAfterKeyword(text, at)
			if begin == end {
				begin, end = passwordOfURI(text, at)
			}
			if begin < end {
				if !yield(begin, end) {
					return
				}
				at = end - 1
			}
		}
	}
}

// In reports whether a text holds a secret.
func In(text string) bool { return Hide(text) != text }

// Separators returns the index of each character that Hide may take for the sign before a secret, whatever follows the
// text: an equals sign after a keyword or at the beginning, and the colon of "://".
func Separators(text string) (found []int) {
	note := func(rest string) {
		rest = trimBlanks(rest)
		if _, is := cutSpelling(rest, "="); is {
			found = append(found, len(text)-len(rest))
		}
	}
	note(text)
	for at := range len(text) {
		if strings.HasPrefix(text[at:], "://") {
			found = append(found, at)
		}
		for _, keyword := range keywords {
			if rest, is := cutSpelling(text[at:], keyword); is {
				note(rest)
			}
		}
	}
	return found
}

// valueAfterKeyword returns the range of the value if one of the keywords and an equals sign begin at index at.
// Otherwise the range is empty.
func valueAfterKeyword(text string, at int) (begin, end int) {
	for _, keyword := range keywords {
		rest, found := cutSpelling(text[at:], keyword)
		if !found {
			continue
		}
		if rest, found = cutSpelling(trimBlanks(rest), "="); found {
			rest = trimBlanks(rest)
			begin = len(text) - len(rest)
			return begin, begin + valueLength(rest, inDoubleQuotes(text[:at]))
		}
	}
	return 0, 0
}

// trimBlanks removes leading white space, including what Go's quoting has escaped.
func trimBlanks(text string) string {
	for {
		text = strings.TrimLeft(text, blanks)
		escaped := strings.TrimLeft(text, `\`)
		if escaped == text || len(escaped) < 2 || !strings.Contains("tnr", escaped[:1]) {
			return text
		}
		text = escaped[1:]
	}
}

// cutSpelling removes word from the beginning of text. It matches in any letter case, and with any characters
// percent-encoded.
func cutSpelling(text, word string) (rest string, found bool) {
	for n := range len(word) {
		if text == "" {
			return "", false
		}
		c, width := text[0], 1
		if c == '%' && len(text) >= 3 {
			if decoded, err := strconv.ParseUint(text[1:3], 16, 8); err == nil {
				c, width = byte(decoded), 3
			}
		}
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		if c != word[n] {
			return "", false
		}
		text = text[width:]
	}
	return text, true
}

// inDoubleQuotes reports whether the last line of a text has opened double quotes and not closed them.
func inDoubleQuotes(text string) (open bool) {
	for n := strings.LastIndexByte(text, '\n') + 1; n < len(text); n++ {
		switch text[n] {
		case '\\':
			n++
		case '"':
			open = !open
		}
	}
	return open
}

// valueLength returns the length of the value at the start of text. Inside a quotation the value may have lost its own
// quotes, so it extends to the end of the quotation.
func valueLength(text string, quotation bool) int {
	value := plainLength(text)
	if strings.TrimRight(text[:value], quotes+punctuation) == Mask { // already masked
		return len(Mask)
	}
	if text != "" && strings.IndexByte(quotes, text[0]) >= 0 {
		value = quotedLength(text)
	}
	if !quotation {
		return value
	}
	for n := 0; n < len(text); n++ {
		if text[n] == '\\' {
			n++
		} else if text[n] == '"' && n+len(`",`) >= value && closesQuotation(text[n+1:]) {
			return n
		}
	}
	return len(text)
}

// closesQuotation reports whether a double quote before this text looks like the end of a quotation.
func closesQuotation(after string) bool {
	after = strings.TrimLeft(after, punctuation)
	return after == "" || strings.IndexByte(blanks, after[0]) >= 0
}

// plainLength returns the length of an unquoted value: up to the first unescaped white space.
func plainLength(text string) int {
	for n := range len(text) {
		if strings.IndexByte(blanks, text[n]) >= 0 && (n == 0 || text[n-1] != '\\') {
			return n
		}
	}
	return len(text)
}

// quotedLength returns the length of a quoted value, however often it was quoted again. The value ends with a word
// whose last quotes are unescaped and of the kind that opened it. Without such a word it extends to the end.
func quotedLength(text string) int {
	opened := len(text) - len(strings.TrimLeft(text, quotes))
	kind := strings.Trim(text[:opened], `\`)
	if kind == "" {
		return plainLength(text)
	}
	for end := opened; end < len(text); end++ {
		end += plainLength(text[end:])
		word := strings.TrimRight(text[opened:end], punctuation)
		last := word[len(strings.TrimRight(word, quotes)):]
		if strings.HasPrefix(last, kind[:1]) && !strings.Contains(last, `\`) {
			return end
		}
	}
	return len(text)
}

// passwordOfURI returns the range of the password in scheme://user:password@host, if "://" begins at index at. The
// password extends to the last at sign, since people do not encode their passwords. The range is empty if there is
// none.
func passwordOfURI(text string, at int) (begin, end int) {
	rest, found := strings.CutPrefix(text[at:], "://")
	if !found {
		return 0, 0
	}
	colon := strings.IndexAny(rest, ":/["+blanks)
	if colon < 0 || rest[colon] != ':' {
		return 0, 0
	}
	begin, rest = at+len("://")+colon+1, rest[colon+1:]
	word := rest[:plainLength(rest)]
	if !isPort(word) {
		line, _, _ := strings.Cut(rest, "\n")
		if last := strings.LastIndexByte(line, '@'); last >= 0 {
			return begin, begin + last
		}
		return begin, begin + len(word) // the text was cut short
	}
	if path := strings.Index(word, "/"); path >= 0 {
		if query := strings.Index(word[path:], "?"); query >= 0 && strings.Contains(word[path+query:], "=") {
			word = word[:path+query] // an at sign after that is part of a parameter
		}
	}
	return begin, begin + max(0, strings.LastIndexByte(word, '@'))
}

// isPort reports whether text begins with a number, followed by what may follow a port in a URI.
func isPort(text string) bool {
	after := strings.TrimLeft(text, "0123456789")
	return after != text && (after == "" || strings.Contains(`/?,;.:)'"\`, after[:1]))
}
