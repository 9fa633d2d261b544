package secret

import (
	"encoding/json"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// Filter hides the secrets in other programs' logs and files. It has two layers: the values that it has learned, and
// the patterns of secretFrom. The zero Filter knows no value yet.
type Filter struct {
	known [][]string // each as its words, since a message may break it into lines

	harmless string // names that are never guessed to be secrets
}

// shortest is the length of the shortest value that is looked for. A shorter one would be found in every text.
const shortest = 4

var (
	// placeholders are replaced in PostgreSQL's commands, so a log has only the pieces between them.
	placeholders = strings.NewReplacer("%p", "\x00", "%f", "\x00", "%r", "\x00", "%%", "\x00")

	unquoted = strings.NewReplacer(`\\`, `\`, `\`, "")
	inXML    = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", `"`, "&quot;", "'", "&apos;")
)

// Learn adds a secret, or a command or connection string that may hold one.
func (f *Filter) Learn(value string) {
	f.add(value)
	for piece := range strings.SplitSeq(placeholders.Replace(value), "\x00") {
		f.add(piece)
	}
	for begin, end := range passwords(value) {
		f.add(unquoted.Replace(strings.Trim(value[begin:end], `'"`)))
		if decoded, err := url.PathUnescape(value[begin:end]); err == nil {
			f.add(decoded)
		}
	}
	f.Suspect(value)
}

// Allow notes a name, such as a node's, that later calls must not guess to be a secret.
func (f *Filter) Allow(name string) { f.harmless += name + "\n" }

// Suspect adds those words of a value that stand where a password would, or look like one. Other texts need the rest.
func (f *Filter) Suspect(value string) {
	before := ""
	for _, word := range split(value, blanks+`'";&|=()`) {
		switch {
		case before == "echo" && word[0] == '-':
			continue
		case Named(before) && !strings.Contains(before, "/"), before == "echo",
			before == "-p" && strings.Contains(value, "sshpass"):
			f.add(word)
		default:
			f.add(passwordOfLogin(word, before))
		}
		for _, part := range split(word, ":@,") {
			if looksRandom(part) && !strings.Contains(f.harmless, part) && !slices.Contains(plainKeywords, before) {
				f.add(part)
			}
		}
		before = word
	}
}

// passwordOfLogin returns the password in user:password@host, or in user:password after curl's option; else "".
func passwordOfLogin(word, before string) string {
	end := strings.IndexAny(word, ":/")
	password := word[end+1:]
	if end <= 0 || strings.HasPrefix(word[end:], "://") {
		return ""
	} else if before == "-u" || before == "--user" {
		return password
	}
	return password[:max(0, strings.LastIndexByte(password, '@'))]
}

// plainKeywords are those of a connection string whose value is a name.
var plainKeywords = []string{"host", "user", "dbname", "application_name"}

func split(text, separators string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(separators, r) })
}

// looksRandom reports whether a word is long, mixes letters and digits, and is no path, option or number with a unit.
func looksRandom(word string) bool {
	const digits, long, longestUnit = "0123456789", 7, 3
	return len(word) >= long && word[0] != '/' && !strings.HasPrefix(word, "--") && strings.ContainsAny(word, digits) &&
		strings.ContainsFunc(word, unicode.IsLetter) && len(strings.TrimLeft(word, digits)) > longestUnit
}

// add adds a value as it is, and as SQL, CSV, Go, JSON, XML and a URI spell it.
func (f *Filter) add(value string) {
	if value = strings.TrimSpace(value); len(value) < shortest || value == "true" || value == "false" {
		return
	}
	quoted := strconv.Quote(value)
	inJSON, _ := json.Marshal(value) // marshalling a string cannot fail
	for _, spelled := range []string{
		value, strings.ReplaceAll(value, "'", "''"), quoted[1 : len(quoted)-1], inXML.Replace(value),
		url.QueryEscape(value), strings.ReplaceAll(value, `"`, `""`), string(inJSON[1 : len(inJSON)-1]),
	} {
		words := strings.Fields(spelled)
		if !slices.ContainsFunc(f.known, func(other []string) bool { return slices.Equal(other, words) }) {
			f.known = append(f.known, words)
		}
	}
}

// Hide replaces the secrets in one message. A pattern hides all the rest of it, also its further lines.
func (f *Filter) Hide(message string) string {
	text := strings.TrimSuffix(message, "\n")
	// Both layers look at the original text, because a mask of one could keep the other from matching.
	return masked(text, append(announcedIn(text, 0), f.knownIn(text)...)) + message[len(text):]
}

// HideLines is Hide for a text in which a pattern hides only the rest of its line.
func (f *Filter) HideLines(text string) string {
	spans, offset := f.knownIn(text), 0
	for line := range strings.SplitSeq(text, "\n") {
		spans = append(spans, announcedIn(line, offset)...)
		offset += len(line) + 1
	}
	return masked(text, spans)
}

// span is a range of a text's bytes.
type span struct{ begin, end int }

// announcedIn returns where the patterns find secrets in a message that begins at offset.
func announcedIn(message string, offset int) []span {
	found := []span{{offset + secretFrom(message), offset + len(message)}}
	for begin, end := range passwords(message) {
		found = append(found, span{offset + begin, offset + end})
	}
	return found
}

// knownIn returns where a text has the values that were learned.
func (f *Filter) knownIn(text string) (found []span) {
	for _, words := range f.known {
		for at := 0; ; at++ {
			distance := strings.Index(text[at:], words[0])
			if distance < 0 {
				break
			}
			at += distance
			found = append(found, span{at, at + lengthOfWords(text[at:], words)})
		}
	}
	return found
}

// masked replaces the spans, which may overlap.
func masked(text string, spans []span) string {
	slices.SortFunc(spans, func(a, b span) int { return a.begin - b.begin })
	var out strings.Builder
	copied := 0
	for _, s := range spans {
		if s.begin == s.end {
			continue
		}
		if s.begin > copied || out.Len() == 0 {
			out.WriteString(text[copied:s.begin] + Mask)
		}
		copied = max(copied, s.end)
	}
	return out.String() + text[copied:]
}

// lengthOfWords returns how much of the text's beginning is these words with any white space between them, or zero.
func lengthOfWords(text string, words []string) int {
	rest := text
	for _, word := range words {
		var found bool
		if rest, found = strings.CutPrefix(strings.TrimLeftFunc(rest, unicode.IsSpace), word); !found {
			return 0
		}
	}
	return len(text) - len(rest)
}
