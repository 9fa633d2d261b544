package wording

import (
	"slices"
	"strings"

	"pgsqlms/internal/text/pattern"
	"pgsqlms/internal/text/secret"
)

// labels begin the parts of a message: its level, and then its additions (elog.c).
var (
	additions = []string{"DETAIL", "HINT", "QUERY", "CONTEXT", "LOCATION", "STATEMENT", "BACKTRACE"}
	labels    = append([]string{"DEBUG", "LOG", "INFO", "NOTICE", "WARNING", "ERROR", "FATAL", "PANIC"}, additions...)
)

const labelEnd = ":  "

var (
	sqlState = pattern.New(`^[0-9][0-9A-Z]{4}: |^(F0|HV|P0|XX)[0-9A-Z]{3}: `) // with log_error_verbosity=verbose
	position = pattern.New(` at character \d+$`)
	raise    = pattern.New(`PL/pgSQL.* RAISE\b`) // in a CONTEXT of any language
	location = pattern.New(`^(\w+, )?\w+\.[cly]:\d+$`)
)

// Cut splits a line at its first label, whatever log_line_prefix puts before it. Without one, all is text.
func (c *Catalog) Cut(line string) (prefix, label, text string) {
	for end := 0; label == ""; {
		distance := strings.Index(line[end:], labelEnd)
		if distance < 0 {
			return "", "", line
		}
		end += distance + len(labelEnd)
		for spelled := range c.labels {
			if strings.HasSuffix(line[:end], spelled) && len(spelled) > len(label) {
				prefix, label, text = line[:end-len(spelled)], spelled, line[end:]
			}
		}
	}
	return prefix, label, text
}

// For returns the catalog for the first of a log's entries, whose additions may be the next ones. An application may
// use the server's wording, so the catalog for a message of RAISE has no formats.
func (c *Catalog) For(entries []string) *Catalog {
	for n, entry := range entries {
		if n > 0 {
			if _, label, _ := c.Cut(entry); !slices.Contains(additions, c.labels[label]) {
				break
			}
		}
		if strings.Contains(entry, "RAISE") && raise.MatchString(entry) {
			return &Catalog{labels: c.labels}
		}
	}
	return c
}

// Own returns a part of a message without what may be a client's. The label is one of Cut's, or empty.
func (c *Catalog) Own(label, text string) string {
	var kept []string
	for line := range strings.Lines(text) {
		own, whole := c.ownLine(c.labels[label], strings.TrimSpace(line))
		if kept = append(kept, own); !whole { // the further lines may be the rest of a value
			break
		}
	}
	return label + strings.Join(kept, "\n\t")
}

// ownLine returns what is the server's own in a line, and whether that is all.
func (c *Catalog) ownLine(label, line string) (own string, whole bool) {
	switch {
	case line == "", label == "LOCATION" && location.MatchString(line):
		return line, true
	case label == "STATEMENT", label == "QUERY":
		return secret.Mask, false
	}
	state := ""
	if found := sqlState.FindStringSubmatch(line); found != nil {
		state, line = found[0], line[len(found[0]):]
	}
	if strings.Contains(line, " at character ") {
		line = position.ReplaceAllString(line, "")
	}
	f := c.find(line)
	switch {
	case f == nil:
		return state + secret.Mask, false
	case !f.keepsArguments(label):
		return state + f.masked(), false
	}
	if before, inner, text := c.Cut(line); inner != "" { // another server's message
		own, whole = c.ownLine(c.labels[inner], text)
		return state + before + inner + own, whole
	} else if before, _, found := strings.Cut(line, labelEnd); found { // the same in an unknown language
		return state + before + labelEnd + secret.Mask, false
	}
	return state + line, true
}
