package wording

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"iter"
	"maps"
	"slices"
	"strings"
)

// Catalog has the messages of one installation.
type Catalog struct {
	formats map[string][]*format // by their key; the most exact comes first
	labels  map[string]string    // such as "FEHLER:  ", with the English name
}

// shortest is how many bytes of its own a format needs to say anything.
const shortest = 8

// others are messages that the server puts together, takes from libpq, or has only as the end of a longer string.
var others = []string{
	"shutting down",
	"starting PostgreSQL %s", "connection to server at %s failed: %s", "connection to server on socket %s failed: %s",
}

// New returns the catalog of these binaries and of gettext's translations for them.
func New(binaries, translations [][]byte) *Catalog {
	c := &Catalog{formats: map[string][]*format{}, labels: map[string]string{}}
	originals := map[string]string{}
	for _, label := range labels {
		c.labels[label+labelEnd] = label
	}
	for _, file := range translations {
		for english, translated := range translationsIn(file) {
			if label := strings.TrimSuffix(english, labelEnd); slices.Contains(labels, label) {
				c.labels[strings.TrimSuffix(translated, labelEnd)+labelEnd] = label
			}
			addLines(originals, translated, english)
		}
	}
	for _, file := range binaries {
		for _, text := range stringsIn(file) {
			addLines(originals, text, text)
		}
	}
	for _, text := range others {
		originals[text] = text
	}
	for _, text := range slices.Sorted(maps.Keys(originals)) {
		if f := newFormat(text, originals[text]); f.letters >= shortest {
			c.formats[key(f.literals[0])] = append(c.formats[key(f.literals[0])], f)
		}
	}
	for _, same := range c.formats {
		slices.SortStableFunc(same, func(a, b *format) int {
			return cmp.Or(len(b.literals[0])-len(a.literals[0]), b.letters-a.letters)
		})
	}
	return c
}

// stringsIn returns the C strings of a binary. If one follows other data, whose last bytes may look like text, it also
// returns the string without each of those.
func stringsIn(file []byte) (all []string) {
	const stray = 3
	for piece := range bytes.SplitSeq(file, []byte{0}) {
		begin := len(piece)
		for begin > 0 && isText(piece[begin-1]) {
			begin--
		}
		text := piece[begin:]
		for n := 0; len(text) >= n+shortest && (n == 0 || begin > 0 && n <= stray); n++ {
			all = append(all, string(text[n:]))
		}
	}
	return all
}

func isText(c byte) bool { return ' ' <= c && c <= '~' || c == '\n' || c == '\t' }

// addLines notes the English message for each line of a format string.
func addLines(originals map[string]string, text, english string) {
	for line := range strings.Lines(text) {
		if strings.Contains(english, " ") { // a single word may as well be a client's
			originals[strings.TrimSpace(line)] = english
		}
	}
}

// key returns the first bytes of a text, or "" if it is too short.
func key(text string) string {
	const length = 4
	if len(text) < length {
		return ""
	}
	return text[:length]
}

// find returns the format of a line, or nil.
func (c *Catalog) find(line string) *format {
	for _, k := range slices.Compact([]string{key(line), ""}) {
		if n := slices.IndexFunc(c.formats[k], func(f *format) bool { return f.matches(line) }); n >= 0 {
			return c.formats[k][n]
		}
	}
	return nil
}

// translationsIn returns the messages of a .mo file with their translations, as far as the file is intact. See "The
// Format of GNU MO Files" in gettext's manual.
func translationsIn(file []byte) iter.Seq2[string, string] {
	const count, originals, translations, entry = 8, 12, 16, 8
	var order binary.ByteOrder = binary.LittleEndian
	if bytes.HasPrefix(file, []byte{0x95, 0x04, 0x12, 0xde}) {
		order = binary.BigEndian
	}
	number := func(at int) int {
		if at+4 > len(file) {
			return 0
		}
		return min(int(order.Uint32(file[at:])), len(file))
	}
	forms := func(table, n int) []string { // singular and plurals
		length, at := number(number(table)+n*entry), number(number(table)+n*entry+4)
		return strings.Split(string(file[at:min(at+length, len(file))]), "\x00")
	}
	return func(yield func(string, string) bool) {
		for n := range min(number(count), len(file)/entry) {
			english := forms(originals, n)[0]
			for _, translated := range forms(translations, n) {
				if translated != "" && !yield(english, translated) {
					return
				}
			}
		}
	}
}
